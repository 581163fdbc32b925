package backupcheck

import (
	"errors"
	"os"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/ledger/store/pebbledb"
)

func TestDamageToAnyByteOfAnSSTableIsDetected(t *testing.T) {
	// Open the database with OpenCached, so that its SSTables have Bloom filters that the test can corrupt too.
	db, err := pebbledb.OpenCached("x", t.TempDir(), 0, func(key []byte) int { return len(key) })
	if err != nil {
		t.Fatal(err)
	}
	err = errors.Join(db.Set([]byte("key"), []byte("value")), db.Checkpoint(t.TempDir()+"/flushed"))
	table := pebbledb.Tables(db)[0]
	intact, err2 := os.ReadFile(table)
	unpaced := func(int) error { return nil }
	if err := errors.Join(err, err2, db.Close(), Table(table, unpaced)); err != nil {
		t.Fatal(err)
	}
	for i := range intact {
		flipped, lowest := slices.Clone(intact), slices.Clone(intact)
		lowest[i] ^= 1 // in the format version field, this flip gives another valid version
		flipped[i] ^= 1 << (i % 8)
		for what, damaged := range map[string][]byte{"a flipped bit": flipped, "a flipped lowest bit": lowest, "truncation": intact[:i]} {
			if err := errors.Join(os.Remove(table), os.WriteFile(table, damaged, 0o600)); err != nil {
				t.Fatal(err)
			}
			if Table(table, unpaced) == nil {
				t.Errorf("%s at byte %d of %d is not detected", what, i, len(intact))
			}
		}
	}
}
