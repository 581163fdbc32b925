package pebbledb

import (
	"errors"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/vfs"
)

// fullDisk is a file system that can simulate a full disk by failing writes.
type fullDisk struct {
	vfs.FS
	full *atomic.Bool
}

type fullFile struct {
	vfs.File
	full *atomic.Bool
}

func (d fullDisk) Create(name string) (vfs.File, error) {
	file, err := d.FS.Create(name)
	return fullFile{file, d.full}, err
}

func (f fullFile) Write(data []byte) (int, error) {
	if f.full.Load() {
		return 0, syscall.ENOSPC
	}
	return f.File.Write(data)
}

// A failed write to the write-ahead log must return an error. By default, pebble would exit the process.
func TestFailedWALWriteReturnsAnErrorInsteadOfExiting(t *testing.T) {
	o, disk := options(1<<20), fullDisk{vfs.NewMem(), new(atomic.Bool)}
	o.FS = disk
	db, err := open("test", t.TempDir(), o)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	disk.full.Store(true)
	for range 2 {
		err := db.SetSync([]byte("key"), []byte("value"))
		if _, failed := errors.AsType[*FailedError](err); !failed || !strings.Contains(err.Error(), syscall.ENOSPC.Error()) {
			t.Errorf("got %v, want a failure that names the full disk", err)
		}
	}
}
