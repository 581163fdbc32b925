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
// Only the goroutine that executes blocks may call Add and End.
type Batch struct {
	Ended func() // called when the blocks of a batch have become durable; optional

	chain  chaindb.Chain
	ledger *store.Store
	blocks atomic.Int64 // in the open batch
}

// Add includes the next block in the open batch. If that batch is full, or there is none, it begins a new one.
func (b *Batch) Add() error {
	if b.blocks.Load() == chaindb.BatchBlocks {
		if err := b.End(); err != nil {
			return err
		}
	}
	if b.blocks.Add(1) == 1 {
		b.ledger.DeferSyncs(b.chain.DeferSyncs())
	}
	return nil
}

// Open reports whether the latest blocks may not be durable.
func (b *Batch) Open() bool { return b.blocks.Load() > 0 }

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
	b.blocks.Store(0)
	if b.Ended != nil {
		b.Ended()
	}
	return nil
}
