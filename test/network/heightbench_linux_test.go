//go:build long

package network

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	cometlog "github.com/cometbft/cometbft/libs/log"
	"github.com/cometbft/cometbft/mempool"
	"github.com/cometbft/cometbft/privval"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/proxy"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/card"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/rpc/wire"
)

// BenchmarkBlockAtHeight compares the CPU time for a block with one payment at heights 1, 95,000 and 101,000. CometBFT stores
// the whole validator set every 100,000 blocks. The three copies of the chain take turns, and each has one running validator
// with nearly all the power of four.
//
//	go test -tags long ./test/network -run '^$' -bench BlockAtHeight -benchtime 1000x -timeout 1h -older FILE
func BenchmarkBlockAtHeight(b *testing.B) {
	n := New(b, 4, Options{
		Power: func(i int) uint64 { return card.DefaultPower * []uint64{1000, 1, 1, 1}[i] },
		Config: func(_ int, c *config.Config) {
			c.P2P.Peers, c.Snapshot.Interval, c.Metrics.Pprof = nil, 0, true
		},
	})
	heights, copies := []int64{1, 95_000, 101_000}, []int{0}
	for k, height := range heights {
		if k > 0 {
			copies = append(copies, n.Twin(copies[k-1]))
			n.Connect(copies[k])
			n.appendEmptyBlocks(copies[k], height)
		}
		n.Start(copies[k])
		n.WaitHeight(copies[k], uint64(height)+1) // the receipt index catches up
		n.Stop(copies[k])
	}
	var nonce ledger.Nonce
	measure := func(b *testing.B) {
		usage := func(i int) (seconds, blocks float64) {
			blocks = float64(n.WaitHeight(i, 1).Height)
			return n.sumOfSamples(i, "process_cpu_seconds_total "), blocks
		}
		for k, i := range copies {
			n.Start(i)
			n.WaitCaughtUp(i)
			secondsBefore, blocksBefore := usage(i)
			defer func() {
				seconds, blocks := usage(i)
				b.ReportMetric(1000*(seconds-secondsBefore)/(blocks-blocksBefore), fmt.Sprintf("ms/block@%d", heights[k]))
				n.Stop(i)
			}()
		}
		for ; b.Loop(); nonce++ {
			for _, i := range copies {
				n.Answers(i, Ask("ledger_sendRawTransactionSync", wire.Bytes(n.Transfer(loadAccounts, nonce, 1, 0)), 30_000))
			}
		}
	}
	b.Run("current", measure)
	if *olderBinary != "" {
		for _, i := range copies {
			n.Replace(i, *olderBinary, "start")
		}
		b.Run("older", measure)
	}
}

// quickStates spares appendEmptyBlocks the rotations of the proposer.
type quickStates struct{ sm.Store }

func (s quickStates) LoadValidators(height int64) (*types.ValidatorSet, error) {
	return chaindb.LoadValidatorsFast(s.Store, height)
}

// appendEmptyBlocks extends the chain of stopped node i without consensus. Its validator must be able to commit alone.
func (n *Network) appendEmptyBlocks(i int, top int64) {
	home := n.Home(i)
	databases := &chaindb.Databases{Dir: home.DataDir()}
	defer databases.Close()
	chain, err := databases.Chain()
	n.must(err)
	committed, err := store.Open(filepath.Join(home.DataDir(), "ledger"), store.Options{})
	n.must(err)
	defer committed.Close()
	application, err := app.New(committed, app.Options{Logger: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry()})
	n.must(err)
	defer application.Close()
	client, err := application.NewABCIClient()
	n.must(err)
	executor := sm.NewBlockExecutor(quickStates{chain.States}, cometlog.NewNopLogger(), proxy.NewAppConnConsensus(client, proxy.NopMetrics()),
		&mempool.NopMempool{}, sm.EmptyEvidencePool{}, chain.BlockStore)
	state, err := chain.States.Load()
	n.must(err)
	key, err := nodehome.ReadValidatorKey(home)
	n.must(err)
	var signer types.PrivValidator = types.NewMockPVWithParams(key.PrivKey, false, false)
	for commit := chain.LoadSeenCommit(state.LastBlockHeight); state.LastBlockHeight < top; {
		block, err := state.MakeBlock(state.LastBlockHeight+1, nil, commit, nil, key.Address)
		n.must(err)
		parts, err := block.MakePartSet(types.BlockPartSizeBytes)
		n.must(err)
		if block.Height == top { // this signer updates the last-sign state
			signer = privval.NewFilePV(key.PrivKey, "", home.ValidatorStateFile())
		}
		id := types.BlockID{Hash: block.Hash(), PartSetHeader: parts.Header()}
		vote, err := types.MakeVote(signer, state.ChainID, 0, block.Height, 0, cmtproto.PrecommitType, id, time.Now().UTC())
		n.must(err)
		commit = &types.Commit{Height: block.Height, BlockID: id, Signatures: []types.CommitSig{vote.CommitSig()}}
		for range state.Validators.Size() - 1 {
			commit.Signatures = append(commit.Signatures, types.NewCommitSigAbsent())
		}
		chain.SaveBlock(block, parts, commit)
		state, err = executor.ApplyVerifiedBlock(state, id, block)
		n.must(err)
	}
}
