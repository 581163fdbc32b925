package pebbledb

import (
	"errors"
	"testing"
)

// A checkpoint of a busy database can have more tables in level 0 than pebble's default limit of 12.
func TestOpenAtRestWritesWithoutCompactions(t *testing.T) {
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
