package app

import (
	"slices"
	"sync"

	"github.com/tallystick/tallystick/ledger"
)

// sizeOf returns the total size of a block's raw transactions, in bytes.
func sizeOf(b *ledger.ExecutedBlock) (n int) {
	for _, tx := range b.Txs {
		n += len(tx.Raw)
	}
	return n
}

// Limits on the cache of recent blocks.
const (
	recentBlocks = 8
	recentBytes  = 64 << 20 // total size of their raw transactions
)

// recentTable caches the most recently committed blocks, so that readers at the head of
// the chain do not have to decode them again.
type recentTable struct {
	mu     sync.Mutex
	blocks []ledger.ExecutedBlock // consecutive heights, ascending; guarded by mu
	bytes  int                    // their total size; guarded by mu
}

// add caches b and evicts the oldest blocks while the cache exceeds its limits.
func (r *recentTable) add(b ledger.ExecutedBlock) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.blocks, r.bytes = append(r.blocks, b), r.bytes+sizeOf(&b)
	for len(r.blocks) > recentBlocks || r.bytes > recentBytes {
		r.bytes -= sizeOf(&r.blocks[0])
		r.blocks = slices.Delete(r.blocks, 0, 1)
	}
}

// get finds the block at height.
func (r *recentTable) get(height ledger.Height) (ledger.ExecutedBlock, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.blocks) == 0 || height < r.blocks[0].Height || height-r.blocks[0].Height >= ledger.Height(len(r.blocks)) {
		return ledger.ExecutedBlock{}, false
	}
	return r.blocks[height-r.blocks[0].Height], true
}

// Executed returns the committed block at height with its results, if this process executed the block and
// still caches it. The cache holds the last eight blocks, or fewer if they exceed 64 MiB. A block is
// available before Options.Committed is called for it.
func (a *Application) Executed(height ledger.Height) (ledger.ExecutedBlock, bool) {
	return a.recent.get(height)
}

// executed returns e as a committed block.
func (e *execution) executed() ledger.ExecutedBlock {
	b := ledger.ExecutedBlock{
		Height: e.block.Height, Time: e.block.Time, Root: e.staged.Root(),
		Txs: e.block.Txs, Results: e.results, Events: e.events,
	}
	copy(b.Hash[:], e.block.hash)
	return b
}
