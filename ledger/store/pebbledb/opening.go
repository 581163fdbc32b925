package pebbledb

import (
	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// openPebble is pebble.Open, except that it returns an error if a write fails, as on a full disk. Depending on the
// file, Pebble would retry indefinitely, end the process, or free caches that its goroutines are still using.
// The caller holds any lock, and starts the scheduler.
func openPebble(path string, o *pebble.Options) (*DB, error) {
	db := &DB{failure: watchForFailure(path, o), fs: o.FS, lock: noLock}
	scheduler := newScheduler(db.failure)
	db.scheduler = scheduler
	disk := &opening{FS: unlocked{following{o.FS, db}}, result: make(chan error), succeeded: make(chan struct{})}
	o.FS, o.Experimental.CompactionScheduler = disk, scheduler
	go func() {
		var err error
		defer func() { disk.result <- err }()
		defer Recover(&err, "pebble cannot use its files")
		db.pebble, err = pebble.Open(path, o)
	}()
	if err := <-disk.result; err != nil {
		return nil, err
	}
	close(disk.succeeded)
	return db, nil
}

// opening is a file system that keeps errors from pebble.Open. It makes the first error the result of openPebble, and
// blocks Pebble's goroutine permanently, which leaves the files as a crash would. Once the database is open, it returns
// errors normally.
type opening struct {
	vfs.FS
	result    chan error
	succeeded chan struct{}
}

func (o *opening) check(err error) error {
	if err == nil {
		return nil
	}
	select {
	case o.result <- err:
		select {}
	case <-o.succeeded:
		return err
	}
}

func (o *opening) checked(file vfs.File, err error) (vfs.File, error) {
	if o.check(err) != nil {
		return nil, err
	}
	return checkedFile{file, o}, nil
}

func (o *opening) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return o.checked(o.FS.Create(name, category))
}

func (o *opening) OpenDir(name string) (vfs.File, error) { return o.checked(o.FS.OpenDir(name)) }

func (o *opening) Rename(old, name string) error { return o.check(o.FS.Rename(old, name)) }

func (o *opening) List(dir string) ([]string, error) {
	names, err := o.FS.List(dir)
	return names, o.check(err)
}

type checkedFile struct {
	vfs.File
	disk *opening
}

func (f checkedFile) Write(p []byte) (int, error) {
	n, err := f.File.Write(p)
	return n, f.disk.check(err)
}

func (f checkedFile) SyncTo(length int64) (bool, error) {
	full, err := f.File.SyncTo(length)
	return full, f.disk.check(err)
}

func (f checkedFile) Sync() error     { return f.disk.check(f.File.Sync()) }
func (f checkedFile) SyncData() error { return f.disk.check(f.File.SyncData()) }
func (f checkedFile) Close() error    { return f.disk.check(f.File.Close()) }
