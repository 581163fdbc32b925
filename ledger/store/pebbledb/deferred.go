package pebbledb

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// deferral is the state of a database's deferred syncs.
type deferral struct {
	on     atomic.Bool
	owed   atomic.Bool        // a sync has been deferred, and has not started yet
	mu     sync.Mutex         // held during SyncDeferred, so that a second caller also waits for the disk
	source atomic.Pointer[DB] // nil if the database follows no other
}

// DeferSyncs makes synced writes return without waiting for the disk, until ResumeSyncs. A crash can then lose the latest
// writes, but never keeps a write without all earlier ones.
//
// If source is not nil, that order includes the source's deferred writes: d syncs them before each write to its own
// log, which is the first file that any write reaches. Syncing the source first in ResumeSyncs would not be enough,
// because data that is not synced can reach the disk at any time.
func (d *DB) DeferSyncs(source *DB) {
	d.deferral.source.Store(source)
	d.deferral.on.Store(true)
}

// ResumeSyncs ends DeferSyncs, and makes the deferred writes durable.
func (d *DB) ResumeSyncs() error {
	d.deferral.on.Store(false)
	return d.SyncDeferred()
}

// SyncDeferred makes the deferred writes durable. It does nothing if they already are.
func (d *DB) SyncDeferred() error {
	d.deferral.mu.Lock()
	defer d.deferral.mu.Unlock()
	if !d.deferral.owed.Swap(false) {
		return nil
	}
	err := d.Sync()
	if err != nil {
		d.deferral.owed.Store(true)
	}
	return err
}

// Sync makes all earlier writes durable.
func (d *DB) Sync() error {
	return d.write(func() error { return engine(d).LogData(nil, pebble.Sync) })
}

var errSourceFailed = errors.New("the database from which it is derived has failed")

// following is a file system whose write-ahead logs wait for the database's source.
type following struct {
	vfs.FS
	db *DB
}

// walCategory is the category with which Pebble creates a write-ahead log.
const walCategory = "pebble-wal"

func (f following) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := f.FS.Create(name, category)
	if err != nil || category != walCategory {
		return file, err
	}
	return followingLog{file, f.db}, nil
}

func (f following) ReuseForWrite(old, name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := f.FS.ReuseForWrite(old, name, category) // only logs are reused
	if err != nil {
		return nil, err
	}
	return followingLog{file, f.db}, nil
}

type followingLog struct {
	vfs.File
	db *DB
}

func (l followingLog) Write(p []byte) (int, error) {
	if source := l.db.deferral.source.Load(); source != nil {
		if err := source.SyncDeferred(); err != nil {
			return 0, l.check(fmt.Errorf("%w: %v", errSourceFailed, err))
		}
	}
	n, err := l.File.Write(p)
	return n, l.check(err)
}

func (l followingLog) Sync() error     { return l.check(l.File.Sync()) }
func (l followingLog) SyncData() error { return l.check(l.File.SyncData()) }

// check records an error as the database's failure. While syncs are deferred, it also blocks the log's writer permanently,
// which leaves the files as a crash would. The first caller to wait for the log is then often Pebble itself, when it replaces
// the log, and it would end the process without naming the cause.
func (l followingLog) check(err error) error {
	if err == nil {
		return nil
	}
	l.db.failure.set(err)
	if l.db.deferral.on.Load() {
		select {}
	}
	return err
}
