package node

import (
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"sync"

	cometdb "github.com/cometbft/cometbft-db"
	cometconfig "github.com/cometbft/cometbft/config"
	cosmosdb "github.com/cosmos/cosmos-db"

	"github.com/tallystick/tallystick/ledger/store/pebbledb"
)

// database lets CometBFT keep its stores in the same pebble as ours, whose synced
// writes really reach the disk before they return. That matters: the
// application commits a block with a synced write, so if CometBFT's block store
// could lose the same block to a power failure, the application would be ahead
// of it, which CometBFT does not recover from.
//
// The two interfaces differ by Compact alone, so pebbledb.DB says what each method
// does; and by what happens after Close. CometBFT's gossip routines outlive its
// stores by a few seconds, and pebble panics when a closed database is used. So a
// closed database here holds nothing: reads find nothing, and writes fail with
// errDatabaseClosed. Nothing can be decided on it, because nothing can be written.
type database struct {
	name    string
	syncing func() bool // reports whether block sync is running; may be nil

	db     cosmosdb.DB
	mu     sync.RWMutex // guards closed
	closed bool
	users  sync.WaitGroup // calls and iterators that are using db
}

var _ cometdb.DB = (*database)(nil)

var errDatabaseClosed = errors.New("database is closed")

// openDatabase opens the database called name, in its own directory
// <name>.db under dir, and creates it where it does not exist.
func openDatabase(name, dir string, bufferBytes int64) (*database, error) {
	db, err := pebbledb.OpenDense(name, dir, bufferBytes)
	return opened(name, dir, db, err)
}

func opened(name, dir string, db *pebbledb.DB, err error) (*database, error) {
	if err != nil {
		return nil, fmt.Errorf("open database %s: %w", filepath.Join(dir, name+cosmosdb.DBFileSuffix), err)
	}
	return &database{name: name, db: db}, nil
}

// enter keeps the database open until leave is called; false if it is closed.
func (d *database) enter() bool {
	d.mu.RLock()
	defer d.mu.RUnlock()
	if !d.closed {
		d.users.Add(1)
	}
	return !d.closed
}

func (d *database) leave() { d.users.Done() }

func (d *database) errClosed() error { return fmt.Errorf("%s: %w", d.name, errDatabaseClosed) }

// write runs f unless the database is closed.
//
// Block sync turns a failed write into an unrecovered panic. If the database has failed, the node
// has already reported that and is stopping, so write ends the calling goroutine instead.
func (d *database) write(f func() error) error {
	if !d.enter() {
		return d.errClosed()
	}
	defer d.leave()
	err := f()
	if _, failed := errors.AsType[*pebbledb.FailedError](err); failed && d.syncing != nil && d.syncing() {
		runtime.Goexit()
	}
	return err
}

func (d *database) Get(key []byte) ([]byte, error) {
	if !d.enter() {
		return nil, nil
	}
	defer d.leave()
	return d.db.Get(key)
}

func (d *database) Has(key []byte) (bool, error) {
	if !d.enter() {
		return false, nil
	}
	defer d.leave()
	return d.db.Has(key)
}

func (d *database) Set(key, value []byte) error {
	return d.write(func() error { return d.db.Set(key, value) })
}

func (d *database) SetSync(key, value []byte) error {
	return d.write(func() error { return d.db.SetSync(key, value) })
}

func (d *database) Delete(key []byte) error {
	return d.write(func() error { return d.db.Delete(key) })
}

func (d *database) DeleteSync(key []byte) error {
	return d.write(func() error { return d.db.DeleteSync(key) })
}

func (d *database) Iterator(start, end []byte) (cometdb.Iterator, error) {
	return d.iterator(start, end, false)
}

func (d *database) ReverseIterator(start, end []byte) (cometdb.Iterator, error) {
	return d.iterator(start, end, true)
}

func (d *database) iterator(start, end []byte, reverse bool) (cometdb.Iterator, error) {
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

// iterator holds its database open until it is closed itself.
type iterator struct {
	cosmosdb.Iterator
	close func() error
}

// Close ends the walk; again is harmless.
func (i *iterator) Close() error { return i.close() }

// Close writes everything to disk and closes the database, once every call has
// returned and every iterator is closed; again is harmless.
func (d *database) Close() error {
	d.mu.Lock()
	again := d.closed
	d.closed = true
	d.mu.Unlock()
	if again {
		return nil
	}
	d.users.Wait()
	if err := d.db.Close(); err != nil {
		return fmt.Errorf("close database %s: %w", d.name, err)
	}
	return nil
}

// NewBatch starts an atomic set of writes, which is in memory until it is written.
func (d *database) NewBatch() cometdb.Batch { return &batch{d.db.NewBatch(), d} }

// Print does nothing: a node's standard output belongs to its commands.
func (d *database) Print() error { return nil }

// Stats has nothing: nobody asks.
func (d *database) Stats() map[string]string { return nil }

// Compact does nothing: pebble compacts by itself.
func (d *database) Compact(_, _ []byte) error { return nil }

// batch is a set of writes of a database that may be closed before it is used.
type batch struct {
	cosmosdb.Batch
	database *database
}

func (b *batch) Set(key, value []byte) error {
	return b.database.write(func() error { return b.Batch.Set(key, value) })
}

func (b *batch) Delete(key []byte) error {
	return b.database.write(func() error { return b.Batch.Delete(key) })
}

func (b *batch) Write() error { return b.database.write(b.Batch.Write) }

func (b *batch) WriteSync() error { return b.database.write(b.Batch.WriteSync) }

// OnDatabaseFailure must be deferred. CometBFT's stores panic if a database is corrupt or cannot be
// written, and it passes such an error to report. Any other panic continues.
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

// databaseFailed stops the node, and adds recovery advice if a database is corrupt.
func (n *Node) databaseFailed(err error) {
	failed, ok := errors.AsType[*pebbledb.FailedError](err)
	if !ok || !failed.Corrupt {
		n.fail(err)
		return
	}
	advice := n.joinAgain() + ", or `tally restore` restores a backup"
	switch dir := filepath.Dir(failed.Dir); {
	case dir == n.home.LedgerDir(), dir == n.home.IndexDir():
		advice = "move " + dir + " aside and start the node, which rebuilds it from the blocks"
	case filepath.Base(failed.Dir) == "evidence.db":
		advice = "move " + failed.Dir + " aside and start the node, which creates a new one"
	}
	n.fail(fmt.Errorf("%w; check the disk, then %s", err, advice))
}

// databases opens CometBFT's databases under dir and closes all of them, which
// CometBFT itself does not when it fails to start.
type databases struct {
	dir         string
	bufferBytes int64
	readOnly    bool
	failed      func(error) // called when a database fails; may be nil
	syncing     func() bool // see database.syncing
	open        []*database
}

// provide is CometBFT's DBProvider.
func (d *databases) provide(context *cometconfig.DBContext) (cometdb.DB, error) {
	open := openDatabase
	if d.readOnly {
		open = func(name, dir string, _ int64) (*database, error) {
			db, err := pebbledb.OpenReadOnly(name, dir)
			return opened(name, dir, db, err)
		}
	}
	db, err := open(context.ID, d.dir, d.bufferBytes)
	if err != nil {
		return nil, err
	}
	if d.failed != nil {
		db.db.(*pebbledb.DB).OnFailure(d.failed)
	}
	db.syncing = d.syncing
	d.open = append(d.open, db)
	return db, nil
}

// stores opens the databases with the blocks, and with the states, of a node that does not run.
func (d *databases) stores() (blocks, states cometdb.DB, err error) {
	if blocks, err = d.provide(&cometconfig.DBContext{ID: blockDatabase}); err == nil {
		states, err = d.provide(&cometconfig.DBContext{ID: stateDatabase})
	}
	return blocks, states, err
}

// named is one that was provided.
func (d *databases) named(name string) *database {
	for _, db := range d.open {
		if db.name == name {
			return db
		}
	}
	return nil
}

// Close closes every database that was opened.
func (d *databases) Close() error {
	var problems []error
	for _, db := range d.open {
		problems = append(problems, db.Close())
	}
	return errors.Join(problems...)
}
