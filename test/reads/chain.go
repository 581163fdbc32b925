package main

import (
	"cmp"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	cmtcrypto "github.com/cometbft/cometbft/crypto"
	"github.com/cometbft/cometbft/libs/log"
	"github.com/cometbft/cometbft/mempool"
	"github.com/cometbft/cometbft/privval"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/proxy"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/layout"
)

// block is a generated block.
type block struct {
	txs    [][]byte
	own    []byte // in a block of transfers, the one that the first customer sends
	height int64  // set when it is committed, like hash
	hash   crypto.Hash
}

// chain lists the generated blocks, in order.
type chain struct {
	mixed  []*block // many kinds of operations, including refused and invalid ones
	empty  []*block // enough to evict every other block from a cache
	large  []*block // every customer sends one transfer and receives one
	small  []*block // three transfers each; more blocks than a node caches
	assets []crypto.Address
}

func (c *chain) top() int64 { return c.small[len(c.small)-1].height }

// createChain creates a network of one validator in the node's home, and lets the node index its blocks.
func createChain(ctx context.Context, n *node, o options) (*chain, error) {
	g, err := createNetwork(n)
	if err != nil {
		return nil, err
	}
	if err := n.start(ctx, 1); err != nil {
		return nil, err
	}
	n.stop()
	c := generate(g, o)
	if err := appendBlocks(ctx, n.home, slices.Concat(c.mixed, c.empty, c.large, c.small)); err != nil {
		return nil, err
	}
	defer n.stop()
	return c, n.start(ctx, c.top())
}

func createNetwork(n *node) (*ledger.GenesisState, error) {
	network := layout.Network{Dir: filepath.Dir(n.home), Validators: 1, Protocol: 4}
	if err := network.Complete(); err != nil {
		return nil, err
	}
	files, err := layout.Open(&network)
	if err != nil {
		return nil, err
	}
	defer files.Unlock()
	// The builds can have different settings, so the file names none.
	if err := os.WriteFile(files.Home(0).ConfigFile(), []byte("# the defaults\n"), 0o600); err != nil {
		return nil, err
	}
	if err := n.writeKeys(); err != nil {
		return nil, err
	}
	document, err := genesis.Read(files.Home(0).GenesisFile())
	if err != nil {
		return nil, err
	}
	return document.Ledger.Build()
}

// appendBlocks commits blocks in a stopped validator's home. Consensus would not give them exact sizes.
func appendBlocks(ctx context.Context, home string, blocks []*block) error {
	databases := &chaindb.Databases{Dir: filepath.Join(home, "data")}
	defer databases.Close()
	stored, err := databases.Chain()
	if err != nil {
		return err
	}
	state, err := store.Open(filepath.Join(databases.Dir, "ledger"), store.Options{})
	if err != nil {
		return err
	}
	defer state.Close()
	application, err := app.New(state, app.Options{Logger: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry()})
	if err != nil {
		return err
	}
	defer application.Close()
	abci, err := application.NewABCIClient()
	if err != nil {
		return err
	}
	executor := sm.NewBlockExecutor(stored.States, log.NewNopLogger(), proxy.NewAppConnConsensus(abci, proxy.NopMetrics()),
		&mempool.NopMempool{}, sm.EmptyEvidencePool{}, stored.BlockStore)
	key := privval.LoadFilePVEmptyState(filepath.Join(home, "keys", "priv_validator_key.json"), "").Key.PrivKey
	for _, b := range blocks {
		if err := cmp.Or(ctx.Err(), b.commit(stored, executor, key)); err != nil {
			return err
		}
	}
	return nil
}

func (b *block) commit(stored chaindb.Chain, executor *sm.BlockExecutor, key cmtcrypto.PrivKey) error {
	s, err := stored.States.Load()
	if err != nil {
		return err
	}
	validator := key.PubKey().Address()
	next, err := s.MakeBlock(s.LastBlockHeight+1, types.ToTxs(b.txs), stored.LoadSeenCommit(s.LastBlockHeight), nil, validator)
	if err != nil {
		return err
	}
	parts, err := next.MakePartSet(types.BlockPartSizeBytes)
	if err != nil {
		return err
	}
	b.height, b.hash = next.Height, crypto.Hash(next.Hash())
	id := types.BlockID{Hash: next.Hash(), PartSetHeader: parts.Header()}
	vote := &types.Vote{Type: cmtproto.PrecommitType, Height: b.height, BlockID: id, Timestamp: time.Now().UTC(), ValidatorAddress: validator}
	if vote.Signature, err = key.Sign(types.VoteSignBytes(s.ChainID, vote.ToProto())); err != nil {
		return err
	}
	stored.SaveBlock(next, parts, &types.Commit{Height: b.height, BlockID: id, Signatures: []types.CommitSig{vote.CommitSig()}})
	_, err = executor.ApplyVerifiedBlock(s, id, next)
	return err
}
