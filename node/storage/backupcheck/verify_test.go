package backupcheck

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/tallystick/tallystick/ledger/store/pebbledb"
)

// The test flips every bit of an SSTable's footer, and one bit in every eighth byte of the rest of the file.
func TestDatabaseVerificationDetectsFlippedBits(t *testing.T) {
	home := t.TempDir()
	// Open the database with OpenCached, so that its SSTables have Bloom filters that the test can corrupt too.
	db, err := pebbledb.OpenCached("source", home, 0, func(key []byte) int { return len(key) })
	if err != nil {
		t.Fatal(err)
	}
	err = errors.Join(db.Set([]byte("key"), []byte("value")), db.Checkpoint(filepath.Join(home, "copy.db")), db.Close())
	tables, _ := filepath.Glob(filepath.Join(home, "copy.db", "*.sst"))
	if err != nil || len(tables) != 1 {
		t.Fatal(tables, err)
	}
	data, err := os.ReadFile(tables[0])
	check := func() error { return Database(t.Context(), home, "copy.db", func(string) {}) }
	if err := errors.Join(err, check()); err != nil {
		t.Fatal(err)
	}
	for bit := range 8 * len(data) {
		if bit%64 != 0 && bit/8 < len(data)-footerBytes {
			continue
		}
		data[bit/8] ^= 1 << (bit % 8)
		if err := os.WriteFile(tables[0], data, 0o600); err != nil {
			t.Fatal(err)
		}
		if check() == nil {
			t.Errorf("bit %d of byte %d of %d was not detected", bit%8, bit/8, len(data))
		}
		data[bit/8] ^= 1 << (bit % 8)
	}
}
