package chaindb

import (
	"errors"
	"fmt"
	"runtime/debug"
	"strings"
	"sync"

	cometdb "github.com/cometbft/cometbft-db"
	cosmosdb "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/ledger/store/pebbledb"
)

// DB lets CometBFT use the same pebble build as the ledger. In that build, synced writes reach the disk
// before they return, except as Chain.DeferSyncs describes. If a power failure could lose a block that the
// application had committed, the application would be ahead of the block store, and CometBFT cannot recover from that.
//
// CometBFT's gossip routines outlive its stores by a few seconds, and pebble panics if it is used
// after Close. A closed DB therefore behaves as if it were empty, and its writes fail.
//
// DB stores block results under different keys than CometBFT does; see outcomesKey.
type DB struct {
	name string
	db   *pebbledb.DB

	mu     sync.RWMutex // guards closed
	closed bool
	users  sync.WaitGroup // calls and iterators that are using db
}

var _ cometdb.DB = (*DB)(nil)

var errDatabaseClosed = errors.New("database is closed")

func NewDB(name string, db *pebbledb.DB) *DB { return &DB{name: name, db: db} }

// enter keeps the database open until d.leave is called. It returns false if the database is closed.
func (d *DB) enter() bool {
	d.mu.RLock()
	defer d.mu.RUnlock()
	if !d.closed {
		d.users.Add(1)
	}
	return !d.closed
}

func (d *DB) leave() { d.users.Done() }

func (d *DB) errClosed() error { return fmt.Errorf("%s: %w", d.name, errDatabaseClosed) }

// write runs f unless the database is closed.
func (d *DB) write(f func() error) error {
	if !d.enter() {
		return d.errClosed()
	}
	defer d.leave()
	return f()
}

// gossipCreator appears in the stack traces of CometBFT's gossip routines.
const gossipCreator = "created by github.com/cometbft/cometbft/consensus.(*Reactor).AddPeer"

// Get returns the value of a key, or nil. CometBFT's stores panic on an error, and nothing can recover from that in its
// gossip routines. For those routines only, an unreadable record is therefore missing, and they send nothing. If the
// database is corrupt, it has already told the node to stop.
func (d *DB) Get(key []byte) ([]byte, error) {
	if !d.enter() {
		return nil, nil
	}
	defer d.leave()
	value, err := d.db.Get(key)
	if moved := outcomesKey(key); moved != nil && value == nil && err == nil {
		return d.db.Get(moved)
	}
	if err != nil && strings.Contains(string(debug.Stack()), gossipCreator) {
		return nil, nil
	}
	return value, err
}

func (d *DB) Has(key []byte) (bool, error) {
	value, err := d.Get(key)
	return value != nil, err
}

func (d *DB) Set(key, value []byte) error {
	return d.writeOne(func(b cometdb.Batch) error { return b.Set(key, value) }, cometdb.Batch.Write)
}

func (d *DB) SetSync(key, value []byte) error {
	return d.writeOne(func(b cometdb.Batch) error { return b.Set(key, value) }, cometdb.Batch.WriteSync)
}

func (d *DB) Delete(key []byte) error {
	return d.writeOne(func(b cometdb.Batch) error { return b.Delete(key) }, cometdb.Batch.Write)
}

func (d *DB) DeleteSync(key []byte) error {
	return d.writeOne(func(b cometdb.Batch) error { return b.Delete(key) }, cometdb.Batch.WriteSync)
}

// writeOne fills a batch and commits it.
func (d *DB) writeOne(fill, commit func(cometdb.Batch) error) error {
	b := d.NewBatch()
	defer b.Close()
	if err := fill(b); err != nil {
		return err
	}
	return commit(b)
}

func (d *DB) Iterator(start, end []byte) (cometdb.Iterator, error) {
	return d.iterator(start, end, false)
}

func (d *DB) ReverseIterator(start, end []byte) (cometdb.Iterator, error) {
	return d.iterator(start, end, true)
}

func (d *DB) iterator(start, end []byte, reverse bool) (cometdb.Iterator, error) {
	if !d.enter() {
		return nil, d.errClosed()
	}
	open := d.db.Iterator
	if reverse {
		open = d.db.ReverseIterator
	}
	it, err := open(start, end)
	if err != nil {
		d.leave()
		return nil, err
	}
	return &iterator{Iterator: it, close: sync.OnceValue(func() error {
		defer d.leave()
		return it.Close()
	})}, nil
}

// iterator keeps its database open until the iterator is closed.
type iterator struct {
	cosmosdb.Iterator
	close func() error
}

// Close is idempotent.
func (i *iterator) Close() error { return i.close() }

// Close waits for all calls and iterators, then flushes and closes the database. It is idempotent.
func (d *DB) Close() error {
	d.mu.Lock()
	wasClosed := d.closed
	d.closed = true
	d.mu.Unlock()
	if wasClosed {
		return nil
	}
	d.users.Wait()
	if err := d.db.Close(); err != nil {
		return fmt.Errorf("close database %s: %w", d.name, err)
	}
	return nil
}

// NewBatch starts an atomic set of writes.
func (d *DB) NewBatch() cometdb.Batch { return &batch{Batch: d.db.NewBatch(), database: d} }

// Print does nothing, because standard output belongs to the commands.
func (d *DB) Print() error { return nil }

// Stats is unused.
func (d *DB) Stats() map[string]string { return nil }

// Compact does nothing, because pebble compacts automatically.
func (d *DB) Compact(_, _ []byte) error { return nil }

// batch is a set of writes whose database may be closed at any time.
type batch struct {
	cosmosdb.Batch
	database *DB
	perBlock bool // see isPerBlock
}

func (b *batch) Set(key, value []byte) error {
	b.perBlock = b.perBlock || isPerBlock(key)
	return b.database.write(func() error {
		if moved := outcomesKey(key); moved != nil {
			return errors.Join(b.Batch.Set(moved, value), b.Batch.Delete(key))
		}
		return b.Batch.Set(key, value)
	})
}

func (b *batch) Delete(key []byte) error {
	return b.database.write(func() error {
		if moved := outcomesKey(key); moved != nil {
			return errors.Join(b.Batch.Delete(moved), b.Batch.Delete(key))
		}
		return b.Batch.Delete(key)
	})
}

func (b *batch) Write() error { return b.database.write(b.Batch.Write) }

func (b *batch) WriteSync() error {
	if err := b.database.write(b.Batch.WriteSync); err != nil || b.perBlock {
		return err
	}
	return b.database.write(b.database.db.SyncDeferred)
}

// OnDatabaseFailure must be deferred. It recovers from the panic that CometBFT's stores raise if a database
// is corrupt or cannot be written, and passes the error to the `report` function. Any other panic continues.
func OnDatabaseFailure(report func(error)) {
	r := recover()
	if r == nil {
		return
	}
	err, _ := r.(error)
	if _, failed := errors.AsType[*pebbledb.FailedError](err); !failed {
		panic(r)
	}
	report(err)
}
