package pebbledb

import (
	"fmt"
	"io"

	"github.com/cockroachdb/pebble"
	"github.com/cockroachdb/pebble/vfs"
)

// Checkpoint makes the directory dir, which must not exist, a database with what this one has
// now. The files that hold the data never change, so they are linked and not copied where
// both are on one disk, and writes go on meanwhile.
func (d *DB) Checkpoint(dir string) error {
	if err := d.write(d.pebble.Flush); err != nil { // otherwise the next checkpoint would hold the same data under another name
		return err
	}
	return d.pebble.Checkpoint(dir, pebble.WithFlushedWAL())
}

// OpenAtRest opens a database as Open does, and merges none of its files. Closed again, it has
// nothing left in a log that was longer than its content.
func OpenAtRest(name, dir string) (*DB, error) {
	o := options(DefaultBufferBytes)
	o.DisableAutomaticCompactions = true
	return open(name, dir, o)
}

// OpenReadOnly opens a database that must exist, and changes nothing in it: the disk may be one that
// cannot be written. So it takes no lock, and the caller sees to it that nobody else has the
// database open. Writes fail.
func OpenReadOnly(name, dir string) (db *DB, err error) {
	defer func() {
		if r := recover(); r != nil { // pebble checks its files as it opens them, and panics at some damage
			db, err = nil, fmt.Errorf("pebble cannot read its files: %v", r)
		}
	}()
	o := options(DefaultBufferBytes)
	o.ReadOnly, o.FS = true, unlocked{o.FS}
	return open(name, dir, o)
}

// unlocked are files without a lock, which would be one more.
type unlocked struct{ vfs.FS }

func (unlocked) Lock(string) (io.Closer, error) { return io.NopCloser(nil), nil }
