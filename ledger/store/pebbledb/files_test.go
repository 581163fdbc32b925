package pebbledb

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble"
	"github.com/cockroachdb/pebble/vfs"
)

func TestDatabaseDoesNotPreallocateDiskSpace(t *testing.T) {
	dir := t.TempDir()
	db, err := Open("x", dir, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	for _, key := range []string{"a", "b", "c"} {
		if err := db.SetSync([]byte(key), []byte("value")); err != nil {
			t.Fatal(err)
		}
	}
	const block, most = 512, 100_000
	var taken int64
	err = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := os.Lstat(path)
		if err == nil {
			taken += info.Sys().(*syscall.Stat_t).Blocks * block
		}
		return err
	})
	if err != nil || taken > most {
		t.Errorf("it takes %d bytes, %v", taken, err)
	}
}

// reordering is a file system that simulates a power loss when pebble renames a file to CURRENT. It saves the file's
// content, so that the test can make only that rename survive.
type reordering struct {
	*vfs.MemFS
	current *[]byte
}

func (r reordering) Rename(from, to string) error {
	if r.PathBase(to) == "CURRENT" {
		file, err := r.Open(from)
		if err != nil {
			return err
		}
		defer file.Close()
		if *r.current, err = io.ReadAll(file); err != nil {
			return err
		}
		r.SetIgnoreSyncs(true)
	}
	return r.MemFS.Rename(from, to)
}

// Pebble's CURRENT file names the manifest file. A new manifest must be durable before CURRENT is replaced, because a
// disk may persist the rename before the manifest's creation.
func TestManifestIsSyncedBeforeTheCURRENTFilePointsToIt(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	openOn := func(disk vfs.FS) *pebble.DB {
		t.Helper()
		o := options(1 << 20)
		o.FS = files{disk}
		db, err := pebble.Open("/", o)
		check(err)
		return db
	}
	disk, key := vfs.NewStrictMem(), []byte("key")
	db := openOn(disk)
	check(errors.Join(db.Set(key, key, pebble.Sync), db.Close()))

	var current []byte
	check(openOn(reordering{disk, &current}).Close())
	disk.ResetToSyncedState()
	file, err := disk.Create("/CURRENT")
	check(err)
	_, err = file.Write(current)
	check(errors.Join(err, file.Close()))

	db = openOn(disk)
	_, value, err := db.Get(key)
	check(err)
	check(errors.Join(value.Close(), db.Close()))
}
