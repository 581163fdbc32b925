package comet

import (
	"cmp"
	"context"
	"fmt"

	"github.com/cometbft/cometbft/consensus"
	"github.com/cometbft/cometbft/mempool"
	"github.com/cometbft/cometbft/proxy"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet/chaindb"
)

// finishInterruptedBatch executes the stored blocks that a crash during a batch has left beyond CometBFT's state. CometBFT's
// handshake accepts only one such block. Deleting the others would be simpler, but could destroy the only copy of a
// block if the state has been damaged instead. It also executes a single block if the handshake would reject its last commit.
func finishInterruptedBatch(o Options) error {
	chain, err := o.Databases.Chain()
	if err != nil {
		return err
	}
	state, err := chain.States.Load()
	if err != nil {
		return err
	}
	info, err := o.App.Info(context.Background(), proxy.RequestInfo)
	if err != nil {
		return err
	}
	committed := info.LastBlockHeight
	if !chain.InterruptedBatch(state, committed) && !interruptedAtFaultyBlock(chain, state, committed) {
		return nil // the handshake reports any damage
	}
	o.Log.Log.Info("executing the blocks that were stored before the node was interrupted", "from", state.LastBlockHeight+1, "to", chain.Height())

	conns := proxy.NewAppConns(o.App.ClientCreator(), proxy.NopMetrics())
	if err := conns.Start(); err != nil {
		return err
	}
	defer conns.Stop() // the connections are local
	if state, err = handshakeUpTo(max(state.LastBlockHeight, committed), chain, state, conns, o); err != nil {
		return err
	}
	executor := sm.NewBlockExecutor(withoutPriorities{chain.States}, o.Log, conns.Consensus(), &mempool.NopMempool{}, sm.EmptyEvidencePool{}, chain.BlockStore)
	for height := state.LastBlockHeight + 1; height <= chain.Height(); height++ {
		if state, err = executeStored(executor, chain, state, height); err != nil {
			return fmt.Errorf("execute stored block %d: %w", height, err)
		}
	}
	return nil
}

// interruptedAtFaultyBlock reports whether the only stored block beyond a state misstates the commit of its parent.
func interruptedAtFaultyBlock(chain chaindb.Chain, s sm.State, committed int64) bool {
	parent := s.LastBlockHeight
	if parent == 0 || chain.Height() != parent+1 || committed > parent+1 {
		return false
	}
	commit := chain.LoadBlockCommit(parent)
	return commit != nil && s.LastValidators.VerifyCommit(s.ChainID, s.LastBlockID, parent, commit) != nil
}

// correctedBlocks lets the handshake execute the block after a state although its last commit is misstated. The correction does not
// change the block's hash.
type correctedBlocks struct {
	sm.BlockStore
	state sm.State
	o     Options
}

func (c correctedBlocks) LoadBlock(height int64) *types.Block {
	block, s := c.BlockStore.LoadBlock(height), c.state
	if block != nil && height == s.LastBlockHeight+1 && height > s.InitialHeight {
		block.LastCommit = cmp.Or(c.o.CommitFor(s.ChainID, s.LastValidators, s.LastBlockID, height-1, block.LastCommit), block.LastCommit)
	}
	return block
}

// handshakeUpTo brings the ledger and CometBFT's state to a height, and returns that state.
func handshakeUpTo(height int64, chain chaindb.Chain, state sm.State, conns proxy.AppConns, o Options) (sm.State, error) {
	genesis, err := chaindb.StoredGenesis(chain.StateDB) // as in CometBFT, a replaced genesis document has no effect
	if err != nil {
		return state, err
	}
	blocks := correctedBlocks{chain.UpTo(func() int64 { return height }), state, o}
	if err := consensus.NewHandshaker(chain.States, state, blocks, genesis).Handshake(conns); err != nil {
		return state, err
	}
	return chain.States.Load()
}

// executeStored applies the checks of block sync. The handshake would also verify the block's last commit, and so reject a
// faulty block that the network has committed.
func executeStored(executor *sm.BlockExecutor, chain chaindb.Chain, state sm.State, height int64) (sm.State, error) {
	meta, block, err := chaindb.LoadBlock(chain, ledger.Height(height))
	if err != nil {
		return state, err
	}
	if err := executor.ValidateBlockSkipLastCommit(state, block); err != nil {
		return state, err
	}
	return executor.ApplyVerifiedBlock(state, meta.BlockID, block)
}
