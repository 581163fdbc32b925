package pebbledb

import (
	"errors"
	"strings"

	"github.com/cockroachdb/pebble/vfs"
)

// files is the operating system's file system without preallocation. Pebble would otherwise
// reserve more than a memtable's size for each write-ahead log.
type files struct{ vfs.FS }

// Create implements vfs.FS, and makes the name of a new manifest or marker durable. Pebble syncs the directory only
// after it has switched to that manifest, or removed the previous marker, so a power loss could keep that step and
// lose the file. Without its markers, a database is unreadable or appears to be new.
func (f files) Create(name string) (vfs.File, error) {
	file, err := growing(f.FS.Create(name))
	if base := f.PathBase(name); err != nil || !strings.HasPrefix(base, "MANIFEST-") && !strings.HasPrefix(base, "marker.") {
		return file, err
	}
	dir, err := f.OpenDir(f.PathDir(name))
	if err == nil {
		err = errors.Join(dir.Sync(), dir.Close())
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// ReuseForWrite implements vfs.FS.
func (f files) ReuseForWrite(old, name string) (vfs.File, error) {
	return growing(f.FS.ReuseForWrite(old, name))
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
