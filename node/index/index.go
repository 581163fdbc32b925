// Package index is the node's receipt index: receipts, transactions by hash
// and by (sender, nonce), the history of every account, asset and reference, and
// balances at any past height. It is derived data outside the AppHash, rebuilt from the blocks
// and their results alone. It keeps those itself: the node runs blocks again for a new index.
//
// One goroutine, Run, follows the chain. Each block becomes one batch that
// also moves the cursor, so that a crash between blocks or within one costs
// nothing: the next start goes on from the cursor. The batch is not synced;
// what a power loss takes is derived again. The index reads the block store
// and never the event bus, which skips blocks that are recovered after a
// crash.
//
// Height is the height that the whole node answers for: a block's receipts,
// its history and its state become visible together when the index has it.
//
// What is read at past heights comes without proof; it is as good as this
// node's own computation. record.go lists every key.
package index

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	dbm "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Source is the chain as the node has stored it.
type Source interface {
	// Base is the first height that Block still has; 1 on an unpruned node.
	Base() ledger.Height
	// Block returns the block at height with its results, or nil while it is
	// not committed. It may be called again for any height from Base.
	Block(height ledger.Height) (*ledger.ExecutedBlock, error)
}

// Options are what the index needs to know of its network.
type Options struct {
	Network *ledger.Network
	Genesis []ledger.Event // of ledger.GenesisState: what height 0 holds
	Logger  *slog.Logger   // nil: none
	// Start says where an index begins that there is not yet, or that has to be made anew. nil:
	// with the genesis, since all blocks are kept.
	Start func() (*Start, error)
	// BufferBytes is what the database collects in memory before it writes a file; 0 is
	// the usual.
	BufferBytes int64
	// Failed, if not nil, is called from any goroutine when a read fails or the database
	// fails in the background. It must not block or use the index.
	Failed func(error)
}

// Index is the receipt index. All methods may be called from many goroutines;
// Run by one alone.
type Index struct {
	db  dbm.DB
	dir string
	net *ledger.Network
	log *slog.Logger

	failed func(error) // or nil

	genesis []ledger.Event

	base    atomic.Uint64 // where the index begins
	height  atomic.Uint64
	pruneTo atomic.Uint64 // where it may begin
	nudge   chan struct{} // capacity 1: there may be a new block

	mu       sync.Mutex
	waiting  map[crypto.Hash][]chan *wire.Receipt // owned by mu
	advanced chan struct{}                        // closed at the next change; owned by mu

	current *currentState // this and the rest: owned by the goroutine of Run
	counts  keyCounts
	unspent uint64      // transactions that spent no nonce
	writes  sortedBatch // of the block at hand
}

// Open opens or creates the index in dir. An index of another network, or of a
// later format, is refused. One of format 2 is brought forward (rekey). One that is not
// whole, or of format 1, is emptied, for Run to fill it again. Cost: it reads the whole index.
func Open(dir string, o Options) (*Index, error) {
	x := &Index{
		dir: dir, net: o.Network, log: o.Logger, failed: o.Failed, genesis: o.Genesis,
		nudge:    make(chan struct{}, 1),
		waiting:  map[crypto.Hash][]chan *wire.Receipt{},
		advanced: make(chan struct{}),
	}
	if x.log == nil {
		x.log = slog.New(slog.DiscardHandler)
	}
	err := x.open(dir, o)
	if err != nil {
		err = x.rebuild(dir, o, err)
	}
	if err != nil {
		return nil, fmt.Errorf("receipt index in %s: %w", dir, err)
	}
	return x, nil
}

// Close closes the database. Run must have returned.
func (x *Index) Close() error { return x.db.Close() }

// Height is the highest block that is indexed whole.
func (x *Index) Height() ledger.Height { return ledger.Height(x.height.Load()) }

// Base is the height after which the index has everything, and at which it has the state: 0
// where it has the whole chain.
func (x *Index) Base() ledger.Height { return ledger.Height(x.base.Load()) }

// Notify says that there may be a new block. It never blocks.
func (x *Index) Notify() {
	select {
	case x.nudge <- struct{}{}:
	default:
	}
}

// Run follows src until ctx ends (nil) or a block cannot be read or written.
func (x *Index) Run(ctx context.Context, src Source) error {
	if next := x.Height() + 1; src.Base() > next {
		return fmt.Errorf("receipt index: block %d is needed and the oldest block kept is %d", next, src.Base())
	}
	for {
		if err := x.catchUp(ctx, src); err != nil {
			return fmt.Errorf("receipt index: %w", err)
		}
		more, err := x.prune()
		if err != nil {
			return fmt.Errorf("receipt index: %w", err)
		}
		if more && ctx.Err() == nil {
			continue
		}
		select {
		case <-ctx.Done():
			return nil
		case <-x.nudge:
		}
	}
}

// catchUp indexes every block that src has.
func (x *Index) catchUp(ctx context.Context, src Source) error {
	for ctx.Err() == nil {
		next := x.Height() + 1
		b, err := src.Block(next)
		if err != nil {
			return fmt.Errorf("read block %d: %w", next, err)
		}
		if b == nil {
			return nil
		}
		if len(b.Txs) != len(b.Results) {
			return fmt.Errorf("block %d has %d transactions and %d results", next, len(b.Txs), len(b.Results))
		}
		if err := x.write(b); err != nil {
			return fmt.Errorf("write block %d: %w", next, err)
		}
		if next%10_000 == 0 {
			x.log.Info("receipt index", "height", next)
		}
	}
	return nil
}

// WaitHeight waits until height is indexed, or for ctx.
func (x *Index) WaitHeight(ctx context.Context, height ledger.Height) error {
	return x.wait(ctx, func() bool { return x.Height() >= height })
}

// wait waits for what a block changes, that is added or removed, or for ctx.
func (x *Index) wait(ctx context.Context, so func() bool) error {
	for {
		x.mu.Lock()
		advanced := x.advanced
		x.mu.Unlock()
		if so() {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-advanced:
		}
	}
}

// WaitReceipt waits for the receipt of hash, or for ctx. Where pending says
// that the transaction still waits for its block, the database is not asked: a
// block that is indexed later finds the waiter. So pending must be false for
// everything in a block that Source.Block has handed out. Pending may be nil.
func (x *Index) WaitReceipt(ctx context.Context, hash crypto.Hash, pending func() bool) (*wire.Receipt, error) {
	ready := make(chan *wire.Receipt, 1)
	x.mu.Lock()
	x.waiting[hash] = append(x.waiting[hash], ready)
	x.mu.Unlock()
	defer x.forget(hash, ready)
	if pending == nil || !pending() {
		if r, err := x.Receipt(hash); r != nil || err != nil {
			return r, err
		}
	}
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case r := <-ready:
		return r, nil
	}
}

func (x *Index) forget(hash crypto.Hash, ready chan *wire.Receipt) {
	x.mu.Lock()
	defer x.mu.Unlock()
	left := x.waiting[hash][:0]
	for _, c := range x.waiting[hash] {
		if c != ready {
			left = append(left, c)
		}
	}
	if len(left) == 0 {
		delete(x.waiting, hash)
		return
	}
	x.waiting[hash] = left
}

// wake lets those look again who wait. Needs mu.
func (x *Index) wake() {
	close(x.advanced)
	x.advanced = make(chan struct{})
}

// publish makes b visible and wakes who waits for it.
func (x *Index) publish(b *ledger.ExecutedBlock) error {
	x.height.Store(uint64(b.Height))
	x.mu.Lock()
	defer x.mu.Unlock()
	x.wake()
	for i, tx := range b.Txs {
		waiters := x.waiting[tx.Hash]
		if len(waiters) == 0 {
			continue
		}
		r, err := newReceipt(recordOf(tx, &b.Results[i]), ledger.Place{Height: b.Height, Index: uint32(i)}, b.Hash, b.Time)
		if err != nil {
			return err
		}
		for _, c := range waiters {
			select {
			case c <- r:
			default: // a transaction stands in the chain once; the first receipt is the receipt
			}
		}
	}
	return nil
}
