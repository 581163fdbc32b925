package datadir

import (
	"sync/atomic"

	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/comet/chaindb"
)

// Batch lets consecutive blocks share their disk syncs. Each block otherwise waits for the disk four times.
//
// A crash can lose the blocks of an open batch, so nothing may be signed or recorded on their basis. On disk, the ledger never
// gets ahead of the results in CometBFT's state, nor that state ahead of the blocks, so the next start only has to execute
// blocks again.
//
// Only the goroutine that executes blocks may call Begin and End.
type Batch struct {
	chain  chaindb.Chain
	ledger *store.Store
	open   atomic.Bool
}

// Begin opens a batch, unless one is open. The caller must end it after at most chaindb.BatchBlocks blocks.
func (b *Batch) Begin() {
	b.open.Store(true)
	b.ledger.DeferSyncs(b.chain.DeferSyncs())
}

// Open reports whether the latest blocks may not be durable.
func (b *Batch) Open() bool { return b.open.Load() }

// End makes the blocks of the open batch durable, if there is one.
func (b *Batch) End() error {
	if !b.Open() {
		return nil
	}
	if err := b.chain.ResumeSyncs(); err != nil {
		return err
	}
	if err := b.ledger.ResumeSyncs(); err != nil {
		return err
	}
	b.open.Store(false)
	return nil
}
