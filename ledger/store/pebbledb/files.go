package pebbledb

import (
	"errors"
	"io"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// files is the operating system's file system without preallocation. Pebble would otherwise
// reserve more than a memtable's size for each write-ahead log.
type files struct{ vfs.FS }

// Create implements vfs.FS, and makes the name of a new manifest or marker durable. Pebble syncs the directory only
// after it has switched to that manifest, or removed the previous marker, so a power loss could keep that step and
// lose the file. Without its markers, a database is unreadable or appears to be new.
func (f files) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := growing(f.FS.Create(name, category))
	if base := f.PathBase(name); err != nil || !strings.HasPrefix(base, "MANIFEST-") && !strings.HasPrefix(base, "marker.") {
		return file, err
	}
	if err := syncDir(f, f.PathDir(name)); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

func syncDir(disk vfs.FS, path string) error {
	dir, err := disk.OpenDir(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// Open implements vfs.FS, and checks the version of a table.
func (f files) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	file, err := f.FS.Open(name, options...)
	if err != nil || !strings.HasSuffix(name, ".sst") {
		return file, err
	}
	if err := checkTableVersion(file, name); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// ReuseForWrite implements vfs.FS.
func (f files) ReuseForWrite(old, name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return growing(f.FS.ReuseForWrite(old, name, category))
}

// GetDiskUsage implements vfs.FS. Pebble only uses the result to pace compactions, so a file system that cannot
// report its usage must not cause a background error.
func (f files) GetDiskUsage(path string) (vfs.DiskUsage, error) {
	usage, err := f.FS.GetDiskUsage(path)
	if err != nil {
		return usage, vfs.ErrUnsupported
	}
	return usage, nil
}

func growing(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return grows{f}, nil
}

type grows struct{ vfs.File }

// Preallocate implements vfs.File.
func (grows) Preallocate(int64, int64) error { return nil }

// unlocked is a file system that does not create a lock file.
type unlocked struct{ vfs.FS }

func (unlocked) Lock(string) (io.Closer, error) { return noLock, nil }

var noLock io.Closer = io.NopCloser(nil)
