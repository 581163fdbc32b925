package pebbledb

import (
	"errors"
	"testing"
)

// OpenAtRest disables compactions. Writes must not stall when level 0 exceeds pebble's default limit of 12 tables, as
// it can in a checkpoint of a busy database.
func TestWritesDoNotStallWhenCompactionsAreDisabled(t *testing.T) {
	db, err := OpenAtRest("test", t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	for range 14 {
		if err := errors.Join(db.Set([]byte("key"), []byte("value")), db.pebble.Flush()); err != nil {
			t.Fatal(err)
		}
	}
}
