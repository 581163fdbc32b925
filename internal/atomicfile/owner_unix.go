//go:build unix

package atomicfile

import (
	"io/fs"
	"syscall"
)

// Owner returns the IDs of a file's owner and group.
func Owner(info fs.FileInfo) (uid, gid int) {
	stat := info.Sys().(*syscall.Stat_t)
	return int(stat.Uid), int(stat.Gid)
}
