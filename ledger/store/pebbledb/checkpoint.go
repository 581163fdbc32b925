package pebbledb

import (
	"fmt"
	"math"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/record"
)

// Checkpoint copies the database's current content to dir, which must not exist, while writes
// continue. Data files are immutable, so they are hard-linked if dir is on the same file system.
func (d *DB) Checkpoint(dir string) error {
	if err := d.write(engine(d).Flush); err != nil { // without a flush, the next checkpoint would hold the same data in a different file
		return err
	}
	err := d.write(func() error { return engine(d).Checkpoint(dir, pebble.WithFlushedWAL()) })
	if record.IsInvalidRecord(err) {
		// The database does not fail, because it works while it is open, and its data may be unavailable afterwards.
		return &FailedError{Dir: d.failure.dir, Corrupt: true, Err: fmt.Errorf("%w, so it may not open again", errManifestDamaged)}
	}
	if err != nil {
		return err
	}
	return (&directory{fs: d.fs, path: dir}).writeCurrent()
}

// OpenAtRest is like Open, but disables compactions. Opening and closing a database this way flushes and
// removes an oversized write-ahead log.
func OpenAtRest(name, dir string) (*DB, error) {
	o := options(DefaultBufferBytes)
	o.DisableAutomaticCompactions = true
	o.L0StopWritesThreshold = math.MaxInt32 // a write must not wait for a compaction
	return open(name, dir, o)
}

// OpenReadOnly opens an existing database without modifying it, so the disk may be read-only.
// It takes no lock: the caller must ensure that no other process has the database open.
func OpenReadOnly(name, dir string) (*DB, error) {
	o := options(DefaultBufferBytes)
	o.ReadOnly = true
	return open(name, dir, o)
}
