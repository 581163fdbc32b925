package pebbledb

import (
	"errors"
	"testing"
)

func TestCacheKeepsBlocksAlongsideFullMemtables(t *testing.T) {
	for name, open := range map[string]func(string, string, int64) (*DB, error){"Open": Open, "OpenCached": OpenCached, "OpenDense": OpenDense} {
		t.Run(name, func(t *testing.T) { checkCache(t, open) })
	}
}

func checkCache(t *testing.T, open func(name, dir string, bufferBytes int64) (*DB, error)) {
	const bufferBytes = 8 << 20
	db, err := open("test", t.TempDir(), bufferBytes)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	key := []byte("key")
	filler := make([]byte, 64<<10)
	for range 2 * bufferBytes / len(filler) { // memtables start small, and double each time that one is full
		if err := db.Set([]byte("filler"), filler); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(db.Set(key, []byte("value")), db.pebble.Flush()); err != nil {
		t.Fatal(err)
	}
	// Compact first, so that the table cannot be replaced between the reads.
	if err := db.pebble.Compact(key, []byte("z"), false); err != nil {
		t.Fatal(err)
	}
	before := db.pebble.Metrics().BlockCache.Hits
	for range 10 {
		if value, err := db.Get(key); err != nil || string(value) != "value" {
			t.Fatalf("Get = %q, %v", value, err)
		}
	}
	if hits := db.pebble.Metrics().BlockCache.Hits - before; hits < 9 {
		t.Errorf("ten reads of one key had %d cache hits", hits)
	}
}
