package chaindb

import (
	"bytes"

	sm "github.com/cometbft/cometbft/state"

	"github.com/tallystick/tallystick/ledger/store/pebbledb"
)

// BatchBlocks is the greatest number of blocks that share their disk syncs while a node catches up. A crash can therefore leave
// the block store this far ahead of CometBFT's state. Outside a batch, it is at most one block ahead.
const BatchBlocks = 64

// DeferSyncs makes the writes that store and execute a block return without waiting for the disk, until ResumeSyncs. On disk,
// the state never gets ahead of the blocks. DeferSyncs returns the state database, for the ledger to follow in turn.
func (c Chain) DeferSyncs() *pebbledb.DB {
	c.BlockDB.db.DeferSyncs(nil)
	c.StateDB.db.DeferSyncs(c.BlockDB.db)
	return c.StateDB.db
}

// ResumeSyncs ends DeferSyncs, and makes the blocks and the state durable.
func (c Chain) ResumeSyncs() error {
	if err := c.BlockDB.write(c.BlockDB.db.ResumeSyncs); err != nil {
		return err
	}
	return c.StateDB.write(c.StateDB.db.ResumeSyncs)
}

// isPerBlock reports whether a key identifies one of the three synced writes that CometBFT makes for each block. Only those are
// deferred, because pruning and SaveHeaders rely on their syncs to order their writes to the two databases.
func isPerBlock(key []byte) bool {
	return bytes.HasPrefix(key, []byte(seenCommitPrefix)) || bytes.Equal(key, lastResultsKey()) || bytes.Equal(key, stateKey())
}

// InterruptedBatch reports whether the stored blocks beyond a state, and a ledger at the height `committed`, are what a crash
// during a batch leaves. A greater gap is damage, and so is a ledger that is more than one block ahead of the state.
func (c Chain) InterruptedBatch(state sm.State, committed int64) bool {
	unexecuted := c.Height() - state.LastBlockHeight
	return !state.IsEmpty() && unexecuted > 1 && unexecuted <= BatchBlocks && committed <= state.LastBlockHeight+1
}

// UpTo returns a view of the chain whose Height is the result of a function.
func (c Chain) UpTo(height func() int64) Chain {
	c.BlockStore = blocksUpTo{c.BlockStore, height}
	return c
}

type blocksUpTo struct {
	sm.BlockStore
	height func() int64
}

func (b blocksUpTo) Height() int64 { return b.height() }
