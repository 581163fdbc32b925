package pebbledb

import (
	"errors"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// fillingDisk returns a file system that is full once the given number of files has been created or written to.
func fillingDisk(disk vfs.FS, remaining *atomic.Int64) vfs.FS {
	return errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if (op.Kind == errorfs.OpCreate || op.Kind == errorfs.OpFileWrite) && remaining.Add(-1) < 0 {
			return syscall.ENOSPC
		}
		return nil
	}))
}

// A failed write to the write-ahead log must return an error. By default, pebble would exit the process.
func TestFailedWALWriteReturnsAnErrorInsteadOfExiting(t *testing.T) {
	dir, remaining := t.TempDir(), new(atomic.Int64)
	remaining.Store(1000)
	db, err := tuning(options).open(fillingDisk(image{}.mount(t, dir), remaining), dir)
	noErrors(t, err)
	defer db.Close()
	remaining.Store(0)
	for range 2 {
		err := db.SetSync([]byte("key"), []byte("value"))
		if _, failed := errors.AsType[*FailedError](err); !failed || !strings.Contains(err.Error(), syscall.ENOSPC.Error()) {
			t.Errorf("got %v, want a failure that names the full disk", err)
		}
	}
}

// Pebble alone would retry its first flush indefinitely, or exit the process.
func TestOpenFailsAndLosesNothingIfTheDiskFillsAtAnyWrite(t *testing.T) {
	test := func(t *testing.T, tune tuning, im image, want twin) {
		dir := t.TempDir()
		for writes := int64(0); ; writes++ {
			disk, remaining := im.mount(t, dir), new(atomic.Int64)
			remaining.Store(writes)
			db, err := tune.open(fillingDisk(disk, remaining), dir)
			if err == nil {
				remaining.Store(1000)
				noErrors(t, db.Close())
				return
			}
			if _, damaged := errors.AsType[*FailedError](err); damaged || !errors.Is(err, syscall.ENOSPC) {
				t.Fatalf("after %d writes: %v", writes, err)
			}
			db, err = tune.open(imageOf(t, disk, dir).mount(t, dir), dir) // the failed attempt may still be deleting obsolete logs
			noErrors(t, err)
			noErrors(t, want.compare(t, "after freeing space", db), db.Close())
		}
	}
	test(t, options, image{}, twin{})
	forEachDatabase(t, test)
}
