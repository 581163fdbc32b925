package pebbledb

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// maxTableVersion is the newest table format that any release writes. Pebble writes version 3 only if value blocks
	// are enabled.
	maxTableVersion = 2
	// A table ends with its version (4 bytes) and a magic number (8 bytes).
	versionFromEnd = 12
)

// checkTableVersion rejects a table that claims a later format. The version has no checksum, and one flipped bit
// makes Pebble misread every value.
func checkTableVersion(table vfs.File, path string) error {
	info, err := table.Stat()
	if err != nil || info.Size() < versionFromEnd { // Pebble rejects a short table
		return err
	}
	var version [4]byte
	if _, err := table.ReadAt(version[:], info.Size()-versionFromEnd); err != nil {
		return err
	}
	if binary.LittleEndian.Uint32(version[:]) > maxTableVersion {
		return fmt.Errorf("%w: table %s has an invalid version in its footer", pebble.ErrCorruption, filepath.Base(path))
	}
	return nil
}

// readTable opens a table without its database or any cache, and passes it to `read`.
func readTable(disk vfs.FS, path string, pace func(bytes int) error, read func(*sstable.Reader) error) (err error) {
	defer Recover(&err, "its structure is corrupt")
	file, err := disk.Open(path)
	if err != nil {
		return err
	}
	readable, err := sstable.NewSimpleReadable(pacedFile{file, pace})
	if err != nil {
		return errors.Join(err, file.Close())
	}
	filters := map[string]sstable.FilterPolicy{filter.Name(): filter} // Pebble skips unknown filters
	table, err := sstable.NewReader(context.Background(), readable, sstable.ReaderOptions{Filters: filters})
	if err != nil {
		return errors.Join(err, readable.Close())
	}
	defer table.Close()
	return read(table)
}

// VerifyTable verifies every checksum of a table. It calls `pace` before each read, and stops if that fails.
func VerifyTable(path string, pace func(bytes int) error) error {
	return readTable(files{vfs.Default}, path, pace, (*sstable.Reader).ValidateBlockChecksums)
}

// lastStored returns the highest sequence number in a table.
func lastStored(disk vfs.FS, path string) (last pebble.SeqNum, err error) {
	err = readTable(disk, path, func(int) error { return nil }, func(table *sstable.Reader) error {
		rows, err := table.NewIter(sstable.NoTransforms, nil, nil, sstable.AssertNoBlobHandles)
		if err != nil {
			return err
		}
		for row := rows.First(); row != nil; row = rows.Next() {
			last = max(last, row.SeqNum())
		}
		return rows.Close()
	})
	return last, err
}

type pacedFile struct {
	vfs.File
	pace func(bytes int) error
}

func (f pacedFile) ReadAt(p []byte, offset int64) (int, error) {
	if err := f.pace(len(p)); err != nil {
		return 0, err
	}
	return f.File.ReadAt(p, offset)
}
