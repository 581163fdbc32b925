// Package pebbledb is a database of cosmos-db's kind on pebble, opened with
// options for a node that never stops writing. cosmos-db's own opens pebble with
// the options of a small database and lets nobody change them; the files are the
// same, so either opens what the other has written.
package pebbledb

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble"
	"github.com/cockroachdb/pebble/vfs"
	dbm "github.com/cosmos/cosmos-db"
)

const (
	// DefaultBufferBytes is what collects in memory before it becomes a file. Keys
	// that are hashes fall on all files of the level below, each of which is written
	// again: the larger this is, the less often. What is in memory is in the
	// write-ahead log too, and read back at the next start, in well under a second.
	DefaultBufferBytes = 32 << 20
	// l0Threshold is twice the number of such files that wait to be merged.
	l0Threshold = 8
	// lBaseBuffers is the size, in buffers, from which the first merged level is split in two.
	// Each merge writes that level again, and so one that is too large for the buffers costs
	// more and more until it is full.
	lBaseBuffers = 8
	// tableSize is the size of a file of the first level, doubled at each below.
	tableSize = 8 << 20
	// compactions is how many merges run at a time, at most.
	compactions = 2
)

func options(bufferBytes int64) *pebble.Options {
	o := &pebble.Options{
		FS:                    files{vfs.Default},
		Logger:                fatalLogger{},
		MemTableSize:          uint64(bufferBytes),
		L0CompactionThreshold: l0Threshold,
		LBaseMaxBytes:         lBaseBuffers * bufferBytes,
		Levels:                []pebble.LevelOptions{{TargetFileSize: tableSize}},
	}
	return o.EnsureDefaults()
}

// fatalLogger keeps quiet, but about what pebble cannot go on after.
type fatalLogger struct{}

func (fatalLogger) Infof(string, ...any) {}

func (fatalLogger) Fatalf(format string, args ...any) { pebble.DefaultLogger.Fatalf(format, args...) }

var (
	errKeyEmpty    = errors.New("key cannot be empty")
	errValueNil    = errors.New("value cannot be nil")
	errBatchClosed = errors.New("batch has been written or closed")
)

// DB is a pebble database. It must not be used after Close. After a background error or a read
// that finds corruption, all writes return a *FailedError, including those already waiting.
type DB struct {
	pebble  *pebble.DB
	dropped bool
	failure *failure
	writes  sync.WaitGroup // writes that pebble has not finished
}

var _ dbm.DB = (*DB)(nil)

// Open opens the database <name>.db in dir, and creates it where it does not
// exist. Pebble locks it against other processes. Up to twice bufferBytes collect in
// memory before they become files; 0 is DefaultBufferBytes.
func Open(name, dir string, bufferBytes int64) (*DB, error) {
	if bufferBytes == 0 {
		bufferBytes = DefaultBufferBytes
	}
	return open(name, dir, options(bufferBytes))
}

// OpenDense is Open for what is written once and seldom read again, such as blocks: it takes an
// eighth less, and a read unpacks eight times as much. (Zstandard would save more, but pebble
// cannot read back what it has written so with today's library.)
func OpenDense(name, dir string, bufferBytes int64) (*DB, error) {
	if bufferBytes == 0 {
		bufferBytes = DefaultBufferBytes
	}
	o := options(bufferBytes)
	for i := range o.Levels {
		o.Levels[i].BlockSize = 32 << 10
	}
	return open(name, dir, o)
}

func open(name, dir string, o *pebble.Options) (*DB, error) {
	dir = filepath.Join(dir, name+dbm.DBFileSuffix)
	before, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	failure := watchForFailure(dir, o)
	p, err := pebble.Open(dir, o)
	if err != nil {
		return nil, failure.checkRead(err)
	}
	dropped, err := unknown(p, before)
	if err != nil {
		return nil, errors.Join(err, p.Close())
	}
	return &DB{pebble: p, dropped: dropped, failure: failure}, nil
}

// Dropped reports whether Open found tables of which the database knew nothing, and removed
// them. They may be of a merge that a crash interrupted. But they can also be what the database
// held: where a bit of its list is wrong, it forgets tables without a word.
func (d *DB) Dropped() bool { return d.dropped }

// unknown reports whether any of the files is no table of the database.
func unknown(p *pebble.DB, files []fs.DirEntry) (bool, error) {
	levels, err := p.SSTables()
	if err != nil {
		return false, err
	}
	known := map[string]bool{}
	for _, tables := range levels {
		for _, t := range tables {
			known[t.BackingSSTNum.String()+".sst"] = true
		}
	}
	return slices.ContainsFunc(files, func(f fs.DirEntry) bool {
		return filepath.Ext(f.Name()) == ".sst" && !known[f.Name()]
	}), nil
}

// Get returns a copy of the value at key, or nil if there is none.
func (d *DB) Get(key []byte) ([]byte, error) {
	if len(key) == 0 {
		return nil, errKeyEmpty
	}
	value, closer, err := d.pebble.Get(key)
	switch {
	case errors.Is(err, pebble.ErrNotFound):
		return nil, nil
	case err != nil:
		return nil, d.failure.checkRead(err)
	}
	return clone(value), closer.Close()
}

// Has reports whether there is a value at key.
func (d *DB) Has(key []byte) (bool, error) {
	value, err := d.Get(key)
	return value != nil, err
}

// Set stores value at key. A crash may undo it.
func (d *DB) Set(key, value []byte) error { return d.set(key, value, pebble.NoSync) }

// SetSync stores value at key and returns when it is on the disk, and with it
// everything written before.
func (d *DB) SetSync(key, value []byte) error { return d.set(key, value, pebble.Sync) }

func (d *DB) set(key, value []byte, o *pebble.WriteOptions) error {
	b := &batch{d.pebble.NewBatch(), d}
	defer b.Close()
	if err := b.Set(key, value); err != nil {
		return err
	}
	return b.commit(o)
}

// Delete removes the value at key, if there is one. A crash may undo it.
func (d *DB) Delete(key []byte) error { return d.delete(key, pebble.NoSync) }

// DeleteSync removes the value at key and returns when that is on the disk.
func (d *DB) DeleteSync(key []byte) error { return d.delete(key, pebble.Sync) }

func (d *DB) delete(key []byte, o *pebble.WriteOptions) error {
	b := &batch{d.pebble.NewBatch(), d}
	defer b.Close()
	if err := b.Delete(key); err != nil {
		return err
	}
	return b.commit(o)
}

// Print and Stats do nothing: cosmos-db's interface wants them, and nobody calls them.
func (*DB) Print() error { return nil }

// Stats: see Print.
func (*DB) Stats() map[string]string { return nil }

func check(key, value []byte) error {
	switch {
	case len(key) == 0:
		return errKeyEmpty
	case value == nil:
		return errValueNil
	}
	return nil
}

// clone is a copy that is never nil, because nil means that there is no value.
func clone(b []byte) []byte { return append(make([]byte, 0, len(b)), b...) }
