package pebbledb

import (
	"encoding/binary"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// openSmall opens a database whose memtable is so small that it often replaces and reuses its log.
func openSmall(t *testing.T, disk vfs.FS, dir string) *DB {
	t.Helper()
	o := options(256 << 10)
	o.FS = files{disk}
	db, err := open("x", dir, o)
	noErrors(t, err)
	return db
}

// setHeight stores a height, padded to a size.
func setHeight(db *DB, height uint64, size int) error {
	return db.SetSync([]byte("height"), append(binary.BigEndian.AppendUint64(nil, height), make([]byte, size)...))
}

// heightAfterCrash returns the height in a copy of a disk, which keeps a share of the data that is not synced.
func heightAfterCrash(t *testing.T, disk *vfs.MemFS, dir string, o vfs.CrashCloneCfg) uint64 {
	t.Helper()
	db := openSmall(t, disk.CrashClone(o), dir)
	value, err := db.Get([]byte("height"))
	noErrors(t, err, db.Close())
	if value == nil {
		return 0
	}
	return binary.BigEndian.Uint64(value)
}

// The worst crash keeps everything that the follower has written, and only what the source has synced.
func TestFollowerIsNeverAheadOfItsSourceOnDisk(t *testing.T) {
	dir, random := t.TempDir(), seeded(t)
	sourceDisk, followerDisk := image{}.mount(t, dir), image{}.mount(t, dir)
	source, follower := openSmall(t, sourceDisk, dir), openSmall(t, followerDisk, dir)
	source.DeferSyncs(nil)
	follower.DeferSyncs(source)
	const last = 600
	var followed uint64
	for height := uint64(1); height <= last; height++ {
		size := random.IntN(8 << 10)
		if height%97 == 0 {
			size = 200 << 10 // Pebble flushes such a batch without copying it to a memtable
		}
		noErrors(t, setHeight(source, height, 0), setHeight(follower, height, size))
		if random.IntN(10) == 0 {
			followed = heightAfterCrash(t, followerDisk, dir, vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: random})
			if durable := heightAfterCrash(t, sourceDisk, dir, vfs.CrashCloneCfg{}); followed > durable {
				t.Fatalf("after write %d, a crash leaves the follower at %d, and its source at %d", height, followed, durable)
			}
		}
	}
	if followed == 0 {
		t.Error("no crash kept any of the follower's writes")
	}
	noErrors(t, source.ResumeSyncs(), follower.ResumeSyncs())
	for _, disk := range []*vfs.MemFS{sourceDisk, followerDisk} {
		if durable := heightAfterCrash(t, disk, dir, vfs.CrashCloneCfg{}); durable != last {
			t.Errorf("after ResumeSyncs, a crash leaves height %d", durable)
		}
	}
	noErrors(t, follower.Close(), source.Close())
}

func TestWritesSyncOnlyWhileSyncsAreNotDeferred(t *testing.T) {
	dir, syncs := t.TempDir(), new(atomic.Int64)
	db := openSmall(t, errorfs.Wrap(image{}.mount(t, dir), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpFileSyncData {
			syncs.Add(1)
		}
		return nil
	})), dir)
	defer db.Close()
	want := func(what string, count int64, errs ...error) {
		t.Helper()
		noErrors(t, errs...)
		if got := syncs.Swap(0); got != count {
			t.Errorf("%s: %d syncs, want %d", what, got, count)
		}
	}
	syncs.Store(0)
	want("ordinary writes", 2, setHeight(db, 1, 0), setHeight(db, 2, 0), db.SyncDeferred())
	db.DeferSyncs(nil)
	want("deferred writes", 0, setHeight(db, 3, 0), setHeight(db, 4, 0))
	want("resuming twice", 1, db.ResumeSyncs(), db.ResumeSyncs())
	want("a later write", 1, setHeight(db, 5, 0))
}

// CometBFT closes its databases itself, starting with the blocks.
func TestSourceCanBeClosedBeforeItsFollower(t *testing.T) {
	dir := t.TempDir()
	sourceDisk, followerDisk := image{}.mount(t, dir), image{}.mount(t, dir)
	source, follower := openSmall(t, sourceDisk, dir), openSmall(t, followerDisk, dir)
	source.DeferSyncs(nil)
	follower.DeferSyncs(source)
	noErrors(t, setHeight(source, 1, 0), setHeight(follower, 1, 0), source.Close(), follower.Close())
	for _, disk := range []*vfs.MemFS{sourceDisk, followerDisk} {
		if heightAfterCrash(t, disk, dir, vfs.CrashCloneCfg{}) != 1 {
			t.Error("a deferred write is not durable after Close")
		}
	}
}

func TestOnlyTheSourceReportsWhyItCannotBeSynced(t *testing.T) {
	// try fills the source's disk while both databases have a deferred write.
	try := func(resume bool) (problem string) {
		dir, remaining := t.TempDir(), new(atomic.Int64)
		remaining.Store(1000)
		followerDisk := image{}.mount(t, dir)
		source, follower := openSmall(t, fillingDisk(image{}.mount(t, dir), remaining), dir), openSmall(t, followerDisk, dir)
		source.DeferSyncs(nil)
		follower.DeferSyncs(source)
		noErrors(t, setHeight(source, 1, 0), setHeight(follower, 1, 0))
		remaining.Store(0)
		var err error
		if resume {
			err = source.ResumeSyncs()
		}
		err = errors.Join(err, source.Close(), follower.Close())
		if err == nil || !strings.HasSuffix(err.Error(), syscall.ENOSPC.Error()) || strings.Contains(err.Error(), "\n") {
			return fmt.Sprintf("got %q, want one error that names the full disk", err)
		}
		if heightAfterCrash(t, followerDisk, dir, vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: seeded(t)}) != 0 {
			return "the follower has written what its source could not"
		}
		return ""
	}
	for name, resume := range map[string]bool{"in ResumeSyncs": true, "in Close": false} {
		// Occasionally Pebble writes a log without being asked, before the disk is full. The attempt then proves nothing.
		problem := try(resume)
		for attempt := 1; problem != "" && attempt < 5; attempt++ {
			problem = try(resume)
		}
		if problem != "" {
			t.Errorf("%s: %s", name, problem)
		}
	}
}

// Pebble ends the process if it cannot finish a log that it is replacing.
func TestFullDiskIsAnErrorIfADeferredWriteReplacesTheLog(t *testing.T) {
	for name, toFollower := range map[string]bool{"source": false, "follower": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir, remaining := t.TempDir(), new(atomic.Int64)
			remaining.Store(1000)
			source, follower := openSmall(t, fillingDisk(image{}.mount(t, dir), remaining), dir), openSmall(t, image{}.mount(t, dir), dir)
			source.DeferSyncs(nil)
			follower.DeferSyncs(source)
			db := source
			if toFollower {
				db = follower
			}
			const large = 100 << 10 // the third such write fills the memtable
			noErrors(t, setHeight(db, 1, large), setHeight(db, 2, large), db.SyncDeferred())
			remaining.Store(0)
			noErrors(t, setHeight(source, 3, 0))
			err := errors.Join(setHeight(db, 4, large), source.Close(), follower.Close())
			if err == nil || !strings.Contains(err.Error(), syscall.ENOSPC.Error()) {
				t.Errorf("got %v, want an error that names the full disk", err)
			}
		})
	}
}

func TestCheckpointReturnsIfTheLogCannotBeWritten(t *testing.T) {
	dir, logs := t.TempDir(), new(atomic.Int64)
	db := openSmall(t, errorfs.Wrap(image{}.mount(t, dir), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if !strings.HasSuffix(op.Path, ".log") {
			return nil
		}
		if op.Kind == errorfs.OpCreate {
			logs.Add(1)
		} else if op.Kind == errorfs.OpFileWrite && logs.Load() > 1 { // the checkpoint's flush has replaced the first log
			return syscall.ENOSPC
		}
		return nil
	})), dir)
	defer db.Close()
	db.DeferSyncs(nil)
	noErrors(t, setHeight(db, 1, 0))
	if err := db.Checkpoint(filepath.Join(dir, "copy")); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("got %v, want an error that names the full disk", err)
	}
}
