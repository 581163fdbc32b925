package pebbledb

import (
	"errors"
	"os"
	"path/filepath"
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
		if err := errors.Join(db.Set([]byte("key"), []byte("value")), engine(db).Flush()); err != nil {
			t.Fatal(err)
		}
	}
}

func TestCheckpointReportsADamagedManifestAndLeavesTheDatabaseUsable(t *testing.T) {
	dir := t.TempDir()
	db, err := Open("x", dir, 0)
	noErrors(t, err)
	manifest, err := os.OpenFile(filepath.Join(dir, "x.db", firstManifest), os.O_WRONLY, 0)
	noErrors(t, err)
	_, err = manifest.WriteString("junk")
	noErrors(t, err, manifest.Close())
	if err := db.Checkpoint(filepath.Join(dir, "copy")); !IsCorrupt(err) {
		t.Errorf("got %v, want corruption", err)
	}
	noErrors(t, db.SetSync([]byte("key"), []byte("value")), db.Close())
}
