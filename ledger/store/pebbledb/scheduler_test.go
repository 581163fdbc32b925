package pebbledb

import "testing"

// If no compaction started, the writes would stall permanently.
func TestCompactionsStartIfLevelZeroIsAlreadyFullOnOpening(t *testing.T) {
	dir := t.TempDir()
	for _, open := range []func(name, dir string) (*DB, error){OpenAtRest, func(name, dir string) (*DB, error) { return Open(name, dir, 0) }} {
		db, err := open("x", dir)
		noErrors(t, err)
		for range 30 {
			noErrors(t, db.Set([]byte("key"), []byte("value")), engine(db).Flush())
		}
		noErrors(t, db.Close())
	}
}
