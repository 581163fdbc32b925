package pebbledb

import (
	"github.com/cockroachdb/pebble"
	"github.com/cockroachdb/pebble/vfs"
)

// OpenInMemory creates a temporary database in memory.
func OpenInMemory(bufferBytes int64) (*DB, error) {
	o := options(bufferBytes)
	o.FS = vfs.NewMem()
	failure := watchForFailure("in memory", o)
	p, err := pebble.Open("", o)
	if err != nil {
		return nil, err
	}
	return &DB{pebble: p, failure: failure}, nil
}
