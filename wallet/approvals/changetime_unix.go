//go:build unix

package approvals

import (
	"io/fs"
	"time"

	"golang.org/x/sys/unix"
)

// changeTime returns when a file's inode last changed.
func changeTime(path string) (time.Time, error) {
	var info unix.Stat_t
	if err := unix.Stat(path, &info); err != nil {
		return time.Time{}, &fs.PathError{Op: "stat", Path: path, Err: err}
	}
	return time.Unix(info.Ctim.Unix()), nil
}
