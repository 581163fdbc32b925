// Package index is the node's receipt index: receipts, transactions by hash and by (sender, nonce),
// the history of every account, asset and reference, and balances at past heights. It is derived
// from the blocks and their results, and is not covered by the AppHash. Results are retained only
// here, so rebuilding the index replays the blocks.
//
// One goroutine, Run, follows the chain. Each block is written in one batch that also updates the cursor (the
// record of the last indexed height), from which the index resumes after a crash. Batches are not synced;
// blocks lost in a power failure are indexed again. The index reads the block store rather than the event bus,
// because the bus skips blocks that are recovered after a crash.
//
// The node serves queries up to the index's Height, so a block's receipts, history and state become
// visible together.
//
// Reads at past heights have no proof and rely on this node's own computation. record.go lists
// every key.
package index

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	dbm "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Source is the chain as the node has stored it.
type Source interface {
	// Base returns the first height that Block can return; 1 on an unpruned node.
	Base() ledger.Height
	// Block returns the block at height with its results, or nil while it is
	// not committed. It may be called again for any height from Base.
	Block(height ledger.Height) (*ledger.ExecutedBlock, error)
	// RawTxs returns the encoded transactions of a committed block.
	RawTxs(height ledger.Height) ([][]byte, error)
}

// Options configure the index.
type Options struct {
	Network *ledger.Network
	Genesis []ledger.Event // the events of height 0, from ledger.GenesisState
	Logger  *slog.Logger   // nil disables logging
	// Successor replaces Genesis on a successor network, and is nil on other networks.
	Successor *Successor
	// Start returns the starting point of a new or rebuilt index on a node that lacks early blocks. If Start is
	// nil, the index starts at the genesis.
	Start func() (*Start, error)
	// Lost is optional, and reports whether the node's chain ends before this block, or has another block at its
	// height. An index whose last block is lost is kept in a subdirectory, and rebuilt. An error prevents that.
	Lost func(BlockInfo) (bool, error)
	// StateAt is optional, and speeds up indexing. It returns the ledger's state after a block, or nil if that
	// state is not available.
	StateAt func(ledger.Height) ledger.Reader
	// BufferBytes is the size of the database's write buffer; 0 selects the default.
	BufferBytes int64
	// The optional Failed callback is called, from any goroutine, when a read fails or the database fails in the
	// background. It must not block or use the index.
	Failed func(error)
}

// Index is the receipt index. Only one goroutine may call Run; the other methods are safe for
// concurrent use.
type Index struct {
	*shared
	fit func(storedBytes int) error // or nil; see Metered
}

// shared is what an Index has in common with its metered views.
type shared struct {
	db  dbm.DB
	dir string
	net *ledger.Network
	log *slog.Logger

	failed  func(error)                       // or nil
	stateAt func(ledger.Height) ledger.Reader // or nil

	genesis    []ledger.Event
	openingLen int // see OpeningLen; set by Open

	base    atomic.Uint64 // see Base
	height  atomic.Uint64
	synced  atomic.Uint64 // see SyncTo
	pruneTo atomic.Uint64 // the height up to which pruning is requested
	nudge   chan struct{} // capacity 1: there may be a new block

	backfilled atomic.Bool // the supplement covers every indexed block

	mu       sync.Mutex
	waiting  map[crypto.Hash][]*watcher // owned by mu
	advanced chan struct{}              // closed at the next change; owned by mu

	current *currentState // this and the following fields are owned by Run's goroutine
	counts  keyCounts
	unspent uint64      // transactions that spent no nonce
	writes  sortedBatch // of the current block

	supplement     supplementCursor
	backfillLogged time.Time
}

// Open opens or creates the index in dir. It rejects an index of another network or a newer format, and
// migrates format 2 (see rekey). If the index is damaged or in format 1, Open empties it so that Run rebuilds
// it. Open may read the whole index.
func Open(dir string, o Options) (*Index, error) {
	x := &Index{shared: &shared{
		dir: dir, net: o.Network, log: o.Logger, failed: o.Failed, stateAt: o.StateAt, genesis: o.Genesis,
		nudge:    make(chan struct{}, 1),
		waiting:  map[crypto.Hash][]*watcher{},
		advanced: make(chan struct{}),
	}}
	x.log = cmp.Or(x.log, slog.New(slog.DiscardHandler))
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

// Height returns the highest fully indexed block.
func (x *Index) Height() ledger.Height { return ledger.Height(x.height.Load()) }

// SyncTo makes the indexed blocks durable, unless those up to the given height already are. It must be called before the data
// from which they were indexed is deleted.
func (x *Index) SyncTo(height ledger.Height) error {
	if uint64(height) <= x.synced.Load() {
		return nil
	}
	indexed := x.height.Load()
	if err := x.db.(interface{ Sync() error }).Sync(); err != nil {
		return fmt.Errorf("receipt index: sync: %w", err)
	}
	x.synced.Store(indexed)
	return nil
}

// Base returns the height at which the index starts, or 0 if the index covers the whole chain. The index has
// the state at that height and all later history.
func (x *Index) Base() ledger.Height { return ledger.Height(x.base.Load()) }

// Notify signals that there may be a new block. It never blocks.
func (x *Index) Notify() {
	select {
	case x.nudge <- struct{}{}:
	default:
	}
}

// Run indexes the blocks from src as they arrive. It returns nil when ctx ends, or an error if a block cannot
// be read or written.
func (x *Index) Run(ctx context.Context, src Source) error {
	if next := x.Height() + 1; src.Base() > next {
		return fmt.Errorf("receipt index: block %d is needed, but the oldest retained block is %d; %s", next, src.Base(), x.remedy())
	}
	for {
		if err := x.catchUp(ctx, src); err != nil {
			return fmt.Errorf("receipt index: %w", err)
		}
		more, err := x.prune()
		if err != nil {
			return fmt.Errorf("receipt index: %w", err)
		}
		if err := x.backfill(src); err != nil {
			return fmt.Errorf("receipt index: backfill: %w", err)
		}
		if (more || !x.backfilled.Load()) && ctx.Err() == nil {
			continue
		}
		select {
		case <-ctx.Done():
			return nil
		case <-x.nudge:
		}
	}
}

// remedy is the advice for an index that is behind the oldest retained block, as after damage to its newest log.
func (x *Index) remedy() string {
	return "check the disk, then move " + x.dir + " aside and start the node, which rebuilds it from a snapshot"
}

// catchUp indexes every block that src has.
func (x *Index) catchUp(ctx context.Context, src Source) error {
	for ctx.Err() == nil {
		next := x.Height() + 1
		b, err := src.Block(next)
		if err != nil && next > 1 && next == src.Base() { // a replay of this block would need the pruned state before it
			return fmt.Errorf("read block %d: %w; %s", next, err, x.remedy())
		}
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
			x.log.Info("indexing receipts", "height", next)
		}
	}
	return nil
}
