package blocksync

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	cometdb "github.com/cometbft/cometbft-db"
	abcicli "github.com/cometbft/cometbft/abci/client"
	abci "github.com/cometbft/cometbft/abci/types"
	cometsync "github.com/cometbft/cometbft/blocksync"
	"github.com/cometbft/cometbft/libs/log"
	"github.com/cometbft/cometbft/mempool"
	"github.com/cometbft/cometbft/p2p"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/proxy"
	sm "github.com/cometbft/cometbft/state"
	cometstore "github.com/cometbft/cometbft/store"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
)

// batchingNode is the application, the Batch and the Consensus of a node that syncs a chaintest chain.
type batchingNode struct {
	abci.BaseApplication
	o       Options
	open    bool
	current int   // the number of blocks in the open batch
	batches []int // the number of blocks in each finished batch
	ended   chan struct{}

	upgradesAfter int64         // the height at which the application announces an upgrade, or 0
	executed      time.Time     // when it executed the latest block
	waited        time.Duration // from the last block of the latest batch until its end
}

func (n *batchingNode) FinalizeBlock(_ context.Context, r *abci.RequestFinalizeBlock) (*abci.ResponseFinalizeBlock, error) {
	if n.open {
		n.current++
	}
	n.executed = time.Now()
	response := &abci.ResponseFinalizeBlock{AppHash: fmt.Appendf(nil, "after %d", r.Height), TxResults: []*abci.ExecTxResult{{}}}
	if r.Height == n.upgradesAfter {
		response.ConsensusParamUpdates = &cmtproto.ConsensusParams{Version: &cmtproto.VersionParams{App: 2}}
	}
	return response, nil
}

func (n *batchingNode) Add() error {
	n.open = true
	return nil
}

func (n *batchingNode) End() error {
	if n.open {
		n.batches, n.waited = append(n.batches, n.current), time.Since(n.executed)
		if n.upgradesAfter > 0 {
			close(n.ended)
		}
	}
	n.open, n.current = false, 0
	return nil
}

func (n *batchingNode) State() sm.State {
	state, _ := n.o.Executor.Store().Load()
	return state
}

func (n *batchingNode) Outdated() bool       { return false }
func (n *batchingNode) Invalid(int64, error) {}

func (n *batchingNode) Ingest(state sm.State, block *types.Block, parts *types.PartSet, commit *types.Commit) error {
	n.o.Blocks.SaveBlock(block, parts, commit)
	_, err := n.o.Executor.ApplyVerifiedBlock(state, commit.BlockID, block)
	if block.Height == followedTo {
		close(n.ended)
	}
	return err
}

// The first sync ends at syncedTo, and the node then follows the chain.
const syncedTo, followedTo = 150, 155

// scriptedPeer is a peer whose tasks the test runs.
type scriptedPeer struct {
	simulatedPeer
	tasks chan task
}

func (p *scriptedPeer) Get(string) any { return p.tasks }

// sync syncs from a peer that claims a height, and returns the sizes of the batches.
func (n *batchingNode) sync(t *testing.T, source *chaintest.Chain, claimed int64) []int {
	n.ended = make(chan struct{})
	states := sm.NewStore(cometdb.NewMemDB(), sm.StoreOptions{})
	if err := states.Save(source.After[0]); err != nil {
		t.Fatal(err)
	}
	blocks, connection := cometstore.NewBlockStore(cometdb.NewMemDB()), proxy.NewAppConnConsensus(abcicli.NewLocalClient(nil, n), proxy.NopMetrics())
	var following atomic.Bool
	n.o = Options{
		Blocks: blocks, State: source.After[0], Batch: n, Consensus: n, Metrics: cometsync.NopMetrics(), Log: slog.New(slog.DiscardHandler),
		Executor:     sm.NewBlockExecutor(states, log.NewNopLogger(), connection, &mempool.NopMempool{}, sm.EmptyEvidencePool{}, blocks),
		MaxBlockSize: func() int64 { return testMaxSize },
		HaveThird:    func([]p2p.ID) bool { return false },
		Ends: func(state sm.State, _ bool, _ time.Duration) bool {
			if n.open {
				t.Error("the node decides whether to start consensus while a batch is open")
			}
			return state.LastBlockHeight == syncedTo
		},
		Done: func(sm.State, bool) { following.Store(true) },
		Fail: func(err error) { t.Error(err) },
	}
	r, server := New(n.o), &Reactor{o: Options{Blocks: source.BlockStore}}
	peer := &scriptedPeer{simulatedPeer{id: "peer"}, make(chan task, queuedTasks)}
	r.syncing.Go(func() { r.sync(true) })
	defer r.StopFetching()
	for statuses := time.Tick(reviewInterval / 3); ; {
		var err error
		select {
		case <-n.ended:
			if r.StopFetching(); n.open {
				t.Error("a batch is open while consensus runs")
			}
			return n.batches
		case <-statuses:
			err = r.receive(peer, &bcproto.StatusResponse{Base: 1, Height: claimed})
		case next := <-peer.tasks:
			switch request, is := next().(*bcproto.BlockRequest); {
			case !is:
			case request.Height > followedTo+1 || request.Height > syncedTo+1 && !following.Load():
				err = r.receive(peer, &bcproto.NoBlockResponse{Height: request.Height})
			default:
				err = r.receive(peer, server.block(request.Height))
			}
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestOnlyAFirstSyncThatIsFarBehindUsesBatches(t *testing.T) {
	source := chaintest.NewPlanned(t, rand.New(rand.NewPCG(1, 1)), followedTo+1, map[int64]int64{})
	for name, c := range map[string]struct {
		claimed int64
		want    []int
	}{
		"an ordinary restart":         {farBehind, nil},
		"far behind at first":         {farBehind + 10, []int{9}},
		"far behind, also afterwards": {1e9, []int{syncedTo}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if got := new(batchingNode).sync(t, source, c.claimed); !slices.Equal(got, c.want) {
					t.Errorf("the batches have %v blocks, want %v", got, c.want)
				}
			})
		})
	}
}

// An outdated release never returns from the first block of an upgrade, but still serves the earlier blocks.
func TestBatchEndsAtOnceBeforeAnUpgrade(t *testing.T) {
	source := chaintest.NewPlanned(t, rand.New(rand.NewPCG(1, 1)), followedTo+1, map[int64]int64{})
	synctest.Test(t, func(t *testing.T) {
		n := &batchingNode{upgradesAfter: 40}
		if got := n.sync(t, source, 1e9); !slices.Equal(got, []int{40}) || n.waited != 0 {
			t.Errorf("the batches have %v blocks, and the last one ended %s after its last block", got, n.waited)
		}
	})
}
