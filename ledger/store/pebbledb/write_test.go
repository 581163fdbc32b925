package pebbledb

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble"
	"github.com/cockroachdb/pebble/vfs"
)

// tableless is a file system on which the creation of a table waits until the channel is closed.
type tableless struct {
	vfs.FS
	release chan struct{}
}

func (f tableless) Create(name string) (vfs.File, error) {
	if strings.HasSuffix(name, ".sst") {
		<-f.release
	}
	return f.FS.Create(name)
}

// If a write that stalls were called directly, this test would hang.
func TestFailureReleasesEveryKindOfStall(t *testing.T) {
	for _, level0 := range []bool{false, true} {
		for _, size := range []int{1 << 10, 30 << 10, 200 << 10} {
			t.Run(fmt.Sprintf("level0=%t/size=%d", level0, size), func(t *testing.T) {
				o, fs := options(64<<10), tableless{vfs.NewMem(), make(chan struct{})}
				o.FS, o.DisableAutomaticCompactions = fs, true
				if level0 {
					o.MemTableStopWritesThreshold = 1000
					close(fs.release)
				}
				var db *DB
				cause := errors.New("stalled")
				o.AddEventListener(pebble.EventListener{WriteStallBegin: func(pebble.WriteStallBeginInfo) { db.failure.set(cause) }})
				db, err := open("x", t.TempDir(), o)
				for err == nil {
					if err = db.Set([]byte("key"), make([]byte, size)); err == nil && level0 {
						err = db.flush()
					}
				}
				if !errors.Is(err, cause) {
					t.Error(err)
				}
			})
		}
	}
}

func TestPanicInWriteFailsTheDatabase(t *testing.T) {
	db, err := OpenInMemory(1 << 20)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	for _, err := range []error{db.write(func() error { panic("no log file") }), db.Set([]byte("k"), []byte("v"))} {
		if _, failed := errors.AsType[*FailedError](err); !failed {
			t.Errorf("got %v, want a failure", err)
		}
	}
}
