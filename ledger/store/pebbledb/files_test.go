package pebbledb

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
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
