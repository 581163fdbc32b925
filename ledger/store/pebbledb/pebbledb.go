// Package pebbledb implements cosmos-db's DB interface on pebble, tuned for continuous writes.
// cosmos-db's own implementation has fixed options that suit only small databases. Each reads
// the other's files.
//
// After a failed read or a flipped bit, a call returns the correct result or an error. The exception is damage to the
// newest write-ahead log, which cannot be told from a power cut, and loses the rest of that log. manifest.go and
// table.go have the checks that Pebble lacks for this.
package pebbledb

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"
	dbm "github.com/cosmos/cosmos-db"
)

const (
	// DefaultBufferBytes is the default memtable size. Keys are hashes, so each flushed memtable overlaps every
	// file of the next level. A larger memtable therefore means fewer rewrites. Recovering a memtable from the
	// write-ahead log takes well under a second.
	DefaultBufferBytes = 32 << 20
	// l0Threshold controls level 0 compactions, which start when the number of files reaches half this value.
	l0Threshold = 8
	// lBaseBuffers is the maximum size of the base level, in memtables. Each compaction of level 0 rewrites the
	// base level, so a larger base level makes compactions increasingly expensive.
	lBaseBuffers = 8
	// tableSize is the target file size of the first level. It doubles at each level.
	tableSize = 8 << 20
	// compactions is the maximum number of concurrent compactions.
	compactions = 2
)

func options(bufferBytes int64) *pebble.Options {
	o := &pebble.Options{
		FormatMajorVersion:         format,
		FS:                         files{vfs.Default},
		Logger:                     fatalLogger{},
		MemTableSize:               uint64(bufferBytes),
		L0CompactionThreshold:      l0Threshold,
		LBaseMaxBytes:              lBaseBuffers * bufferBytes,
		CompactionConcurrencyRange: func() (lower, upper int) { return 1, compactions },
	}
	o.TargetFileSizes[0] = tableSize
	// Pruning fills every memtable with deletions, so compacting such tables at once would rewrite the retained data
	// after each flush. Despite Pebble's documentation, 0 selects its default.
	o.Experimental.TombstoneDenseCompactionThreshold = -1
	return o
}

// Settings for databases that keep growing, mostly at the ends of key ranges.
const (
	// growingL0Threshold replaces l0Threshold. Merging eight memtables at once halves the rewrites of the base
	// level, but a read may have to search eight tables in level 0.
	growingL0Threshold = 16
	// growingTableSize replaces tableSize. A compaction rewrites every table that its input overlaps, so small
	// tables keep the old part of a key range out of the compactions of its neighbours.
	growingTableSize = 2 << 20
	// growingLevelRatio is the size ratio of adjacent levels. Pebble's default is 10.
	growingLevelRatio = 5
	// A table's filter is one block, which must fit in a shard of the cache, or every lookup rereads it.
	maxFilteredTableSize = 16 << 20
	minFilteredCache     = 8 << 20
)

// filter is the Bloom filter of OpenCached. Ten bits per prefix give 1% false positives.
const filter = bloom.FilterPolicy(10)

func growingOptions(bufferBytes int64) *pebble.Options {
	o := options(bufferBytes)
	o.L0CompactionThreshold, o.L0StopWritesThreshold = growingL0Threshold, 2*growingL0Threshold
	o.TargetFileSizes[0], o.FlushSplitBytes = growingTableSize, growingTableSize
	o.Experimental.LevelMultiplier = growingLevelRatio
	return o
}

func cachedOptions(bufferBytes int64, prefix func(key []byte) int) *pebble.Options {
	o := growingOptions(bufferBytes)
	comparer := *pebble.DefaultComparer
	comparer.Split = prefix
	o.Comparer, o.Levels[0].FilterPolicy = &comparer, filter
	for level := range o.TargetFileSizes {
		o.TargetFileSizes[level] = min(int64(growingTableSize)<<level, maxFilteredTableSize)
	}
	return o
}

func denseOptions(bufferBytes int64) *pebble.Options {
	o := growingOptions(bufferBytes)
	// The other levels inherit both sizes.
	o.Levels[0].BlockSize, o.Levels[0].IndexBlockSize = 32<<10, 4<<10
	return o
}

// fatalLogger logs only fatal errors.
type fatalLogger struct{}

func (fatalLogger) Infof(string, ...any)  {}
func (fatalLogger) Errorf(string, ...any) {}

// Fatalf ends the process, unless a write to the log failed. Pebble reports that error on the writer's goroutine,
// where DB.write turns the panic into a failure, so that the node can explain it.
func (fatalLogger) Fatalf(format string, args ...any) {
	if strings.Contains(format, "fatal commit error") {
		panic(fmt.Sprintf(format, args...))
	}
	pebble.DefaultLogger.Fatalf(format, args...)
}

var (
	errKeyEmpty    = errors.New("key cannot be empty")
	errValueNil    = errors.New("value cannot be nil")
	errBatchClosed = errors.New("batch has been written or closed")
)

// DB is a pebble database. It must not be used after Close. After a background error or a read
// that finds corruption, all writes return a *FailedError, including those already waiting.
type DB struct {
	pebble      any // a *pebble.DB; see engine
	fs          vfs.FS
	lock        io.Closer
	scheduler   interface{ start() }
	mayLackKeys bool
	failure     *failure
	deferral    deferral
	writes      sync.WaitGroup // writes that pebble has not finished
}

var _ dbm.DB = (*DB)(nil)

// engine returns d's Pebble database. No field or method of DB may have a type that leads to *pebble.DB. Otherwise the
// compiler generates Pebble's generic code again in every package that can reach a DB, which slows the build.
func engine(d *DB) *pebble.DB { return d.pebble.(*pebble.DB) }

// Open opens or creates the database <name>.db in dir and locks it against other processes. It raises an old format.
// Memtables use up to twice bufferBytes, and recently read blocks another quarter; 0 means DefaultBufferBytes.
func Open(name, dir string, bufferBytes int64) (*DB, error) {
	o := options(cmp.Or(bufferBytes, DefaultBufferBytes))
	return openWithCache(name, dir, o, o.MemTableSize/4)
}

// OpenCached is like Open, but is tuned for data that keeps growing and is read at random, such as an index.
// Recently read blocks use up to bufferBytes, or minFilteredCache if that is more.
//
// New tables get a Bloom filter of their keys' prefixes, for HasPrefixes. The `prefix` function returns the length of
// a key's prefix, and must be the same whenever OpenCached opens the database. Other readers ignore the filters.
func OpenCached(name, dir string, bufferBytes int64, prefix func(key []byte) int) (*DB, error) {
	o := cachedOptions(cmp.Or(bufferBytes, DefaultBufferBytes), prefix)
	return openWithCache(name, dir, o, max(o.MemTableSize, minFilteredCache))
}

// OpenDense is like Open, but is tuned for data that is written once and rarely read, such as blocks. The
// database uses an eighth less disk space, but each read decompresses eight times as much. Zstandard would save
// more, but earlier releases could not read it.
func OpenDense(name, dir string, bufferBytes int64) (*DB, error) {
	o := denseOptions(cmp.Or(bufferBytes, DefaultBufferBytes))
	return openWithCache(name, dir, o, o.MemTableSize/4)
}

// openWithCache opens a database whose cache has at least cacheBytes for blocks. Pebble charges its two memtables
// to the cache, so the default cache has no space left for blocks.
func openWithCache(name, dir string, o *pebble.Options, cacheBytes uint64) (*DB, error) {
	o.CacheSize = int64(2*o.MemTableSize + cacheBytes)
	return open(name, dir, o)
}

// Tables returns the sorted paths of the tables in an open database's manifest, or nil if it is not a *DB. These files
// are complete and never change, but a compaction can delete them at any time.
func Tables(db dbm.DB) (paths []string) {
	if d, ok := db.(*DB); ok {
		levels, _ := engine(d).SSTables() // fails only with options
		for _, t := range slices.Concat(levels...) {
			paths = append(paths, filepath.Join(d.failure.dir, t.BackingSSTNum.String()+".sst"))
		}
	}
	slices.Sort(paths)
	return paths
}

// Get returns a copy of the value at key, or nil if there is none.
func (d *DB) Get(key []byte) ([]byte, error) {
	if len(key) == 0 {
		return nil, errKeyEmpty
	}
	value, closer, err := engine(d).Get(key)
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

// SetSync is like Set, but returns only when this write and all earlier writes are durable. See DeferSyncs.
func (d *DB) SetSync(key, value []byte) error { return d.set(key, value, pebble.Sync) }

func (d *DB) set(key, value []byte, o *pebble.WriteOptions) error {
	b := &batch{engine(d).NewBatch(), d}
	defer b.Close()
	if err := b.Set(key, value); err != nil {
		return err
	}
	return b.commit(o)
}

// Delete removes the value at key, if there is one. A crash may undo it.
func (d *DB) Delete(key []byte) error { return d.delete(key, pebble.NoSync) }

// DeleteSync is like Delete, but returns only when the deletion is durable.
func (d *DB) DeleteSync(key []byte) error { return d.delete(key, pebble.Sync) }

func (d *DB) delete(key []byte, o *pebble.WriteOptions) error {
	b := &batch{engine(d).NewBatch(), d}
	defer b.Close()
	if err := b.Delete(key); err != nil {
		return err
	}
	return b.commit(o)
}

// Print implements dbm.DB and does nothing.
func (*DB) Print() error { return nil }

// Stats implements dbm.DB and returns nil.
func (*DB) Stats() map[string]string { return nil }

// clone returns a copy of b. The copy is never nil, because nil represents a missing value.
func clone(b []byte) []byte { return append(make([]byte, 0, len(b)), b...) }
