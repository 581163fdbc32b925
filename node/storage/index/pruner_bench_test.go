//go:build unix

package index

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	abci "github.com/cometbft/cometbft/abci/types"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/storage/prune"
)

// BenchmarkSustainedPruning measures the payment rate that the node's pruner sustains, including its rests. It removes
// blocks, headers, states, results and receipts from disk. The index retains 300,000 transfers, and
// indexes a new block for each that is pruned. All of that indexing delays the pruner, whereas a node does some during the rests.
func BenchmarkSustainedPruning(b *testing.B) {
	for _, load := range pruneLoads {
		accounts, retained, blocks := load.accounts, 300_000/load.size, min(300_000/load.size, 10_000)
		if testing.Short() {
			accounts, retained, blocks = 100, 10, 10
		}
		b.Run(fmt.Sprintf("accounts=%d/block=%d", load.accounts, load.size), func(b *testing.B) {
			var took time.Duration
			for b.Loop() {
				took += timePruning(b, &steady{payers: newPayers(accounts), size: load.size, retained: ledger.Height(retained)}, blocks)
			}
			b.ReportMetric(float64(b.N*blocks*load.size)/took.Seconds(), "payments/s")
			b.ReportMetric(0, "ns/op")
		})
	}
}

// steady is a source that stays a fixed number of blocks ahead of the index's base.
type steady struct {
	*payers
	index    *Index
	size     int
	retained ledger.Height
}

func (*steady) Base() ledger.Height                    { return 1 }
func (*steady) RawTxs(ledger.Height) ([][]byte, error) { return nil, nil }

func (s *steady) Block(height ledger.Height) (*ledger.ExecutedBlock, error) {
	if height > s.index.Base()+s.retained {
		return nil, nil
	}
	return withCachedState(s.index, s.block(height, s.size)), nil
}

// timePruning returns the time from the pruner's start until it has removed the blocks and rested.
func timePruning(b *testing.B, s *steady, blocks int) time.Duration {
	dir := b.TempDir()
	storeBlocks(b, &chaindb.Databases{Dir: dir}, s, int64(blocks)+2)
	databases := &chaindb.Databases{Dir: dir}
	chain := checked(databases.Chain())(b)
	s.index = checked(Open(b.TempDir(), Options{Network: newChain(b, 1).genesis.Network, Genesis: s.genesis()}))(b)
	ctx, cancel := context.WithCancel(b.Context())
	defer cancel()
	check(b, s.index.catchUp(ctx, s))
	cpuWhenIdle(b)
	stopped := make(chan error)
	go func() { stopped <- s.index.Run(ctx, s) }()
	began := time.Now()
	prune.New(prune.Options{
		Keep: config.Keep{Blocks: 1}, Blocks: chain.BlockStore, States: chain.States, BlockDB: chain.BlockDB, StateDB: chain.StateDB, Index: s.index,
		Readers: func() map[string]prune.Reader { return nil }, Log: slog.Default(),
		Snapshots: func() []ledger.Height { // called once in each step
			if chain.Base() >= int64(blocks) {
				cancel()
			}
			return []ledger.Height{ledger.Height(blocks), ledger.Height(blocks) + 1}
		},
	}).Run(ctx)
	took := time.Since(began)
	check(b, errors.Join(<-stopped, s.index.Close(), databases.Close()))
	return took
}

// storeBlocks stores unsigned blocks of four validators, whose evidence has expired. It closes the databases, so that
// they are next read from tables.
func storeBlocks(b *testing.B, databases *chaindb.Databases, s *steady, blocks int64) {
	const txBytes, outcomeBytes = 160, 128
	random := func(n int) []byte {
		out := make([]byte, n)
		_, _ = s.bytes.Read(out) // never fails
		return out
	}
	chain := checked(databases.Chain())(b)
	validators, _ := types.RandValidatorSet(4, 10)
	state := sm.State{ChainID: "pruned", InitialHeight: 1, Validators: validators, NextValidators: validators, LastValidators: validators,
		LastHeightValidatorsChanged: 1, LastHeightConsensusParamsChanged: 1, ConsensusParams: *types.DefaultConsensusParams(), LastBlockTime: time.Now()}
	state.ConsensusParams.Evidence.MaxAgeNumBlocks = 1
	check(b, chain.States.Save(state))
	commit := &types.Commit{}
	for height := int64(1); height <= blocks; height++ {
		var txs []types.Tx
		results := &abci.ResponseFinalizeBlock{AppHash: random(32)}
		for range s.size {
			txs, results.TxResults = append(txs, random(txBytes)), append(results.TxResults, &abci.ExecTxResult{Data: random(outcomeBytes)})
		}
		block := types.MakeBlock(height, txs, commit, nil)
		block.Populate(sm.InitStateVersion.Consensus, state.ChainID, time.Unix(height, 0), commit.BlockID,
			validators.Hash(), validators.Hash(), random(32), random(32), random(32), validators.Proposer.Address)
		parts := checked(block.MakePartSet(types.BlockPartSizeBytes))(b)
		commit = &types.Commit{Height: height, BlockID: types.BlockID{Hash: block.Hash(), PartSetHeader: parts.Header()}}
		for _, v := range validators.Validators {
			commit.Signatures = append(commit.Signatures,
				types.CommitSig{BlockIDFlag: types.BlockIDFlagCommit, ValidatorAddress: v.Address, Timestamp: block.Time, Signature: random(64)})
		}
		chain.SaveBlock(block, parts, commit)
		check(b, chain.States.SaveFinalizeBlockResponse(height, results))
		state.LastBlockHeight = height
		check(b, chain.States.Save(state))
	}
	check(b, databases.Close())
}
