package pebbledb

import (
	"io"
	"math"

	"github.com/cockroachdb/pebble"
	"github.com/cockroachdb/pebble/vfs"
)

// Checkpoint copies the database's current content to dir, which must not exist, while writes
// continue. Data files are immutable, so they are hard-linked if dir is on the same file system.
func (d *DB) Checkpoint(dir string) error {
	if err := d.write(d.pebble.Flush); err != nil { // without a flush, the next checkpoint would hold the same data in a different file
		return err
	}
	return d.pebble.Checkpoint(dir, pebble.WithFlushedWAL())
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
func OpenReadOnly(name, dir string) (db *DB, err error) {
	defer Recover(&err, "pebble cannot read its files")
	o := options(DefaultBufferBytes)
	o.ReadOnly, o.FS = true, unlocked{o.FS}
	return open(name, dir, o)
}

// unlocked is a file system that does not create a lock file.
type unlocked struct{ vfs.FS }

func (unlocked) Lock(string) (io.Closer, error) { return io.NopCloser(nil), nil }
