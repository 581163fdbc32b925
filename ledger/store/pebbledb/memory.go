package pebbledb

import "github.com/cockroachdb/pebble/v2/vfs"

// OpenInMemory creates a temporary database in memory.
func OpenInMemory(bufferBytes int64) (*DB, error) {
	o := options(bufferBytes)
	o.FS = vfs.NewMem()
	db, err := openPebble("in memory", o)
	if err == nil {
		db.scheduler.start()
	}
	return db, err
}
