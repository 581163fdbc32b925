// Package disk checks free space and file permissions, and explains disk errors to operators.
package disk

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/dustin/go-humanize"
)

// maxReserve caps the reserve: the space that a node leaves free, normally a twentieth of the disk. Databases
// write new files before they delete old ones, and can be damaged if the disk fills up.
const maxReserve = 1 << 30

// Space describes a disk, in bytes.
type Space struct {
	Free    uint64
	Reserve uint64 // the node stops if less than this is free
}

// SpaceOf measures the disk that holds dir. `known` is false if the disk cannot be measured.
func SpaceOf(dir string) (s Space, known bool) {
	free, total, known := statfs(dir)
	return Space{free, min(maxReserve, total/20)}, known
}

// Spare returns the number of bytes that a node can write before low disk space stops it.
func (s Space) Spare() uint64 { return s.Free - min(s.Free, s.Reserve) }

// CheckFree fails if dir's disk has less free space than the reserve. The error is an *fs.PathError,
// so that state sync treats it as a local failure and does not blame a peer.
func CheckFree(dir string) error {
	if s, known := SpaceOf(dir); known && s.Free < s.Reserve {
		return &fs.PathError{Op: "write to", Path: dir, Err: fmt.Errorf("the disk has %s free, and the node needs %s to protect its databases: "+
			"free some space or move the directory to a larger disk, then restart; no data is lost", humanize.IBytes(s.Free), humanize.IBytes(s.Reserve))}
	}
	return nil
}

// CheckSpare fails if dir's disk has less than twice the reserve free. It is called before writing optional
// data such as snapshots, to leave the remaining space to the chain.
func CheckSpare(dir, purpose, remedy string) error {
	if s, known := SpaceOf(dir); known && s.Free < 2*s.Reserve {
		return fmt.Errorf("not enough disk space for %s: %s has %s free, and at least %s is required; %s",
			purpose, dir, humanize.IBytes(s.Free), humanize.IBytes(2*s.Reserve), remedy)
	}
	return nil
}

// Usage returns the total size of all files under dir, and the size of those modified after the time `since`.
func Usage(dir string, since time.Time) (all, recent int64) {
	// Ignore errors, because a database may delete a file at any time.
	_ = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return nil
		}
		if info, err := entry.Info(); err == nil {
			all += info.Size()
			if info.ModTime().After(since) {
				recent += info.Size()
			}
		}
		return nil
	})
	return all, recent
}
