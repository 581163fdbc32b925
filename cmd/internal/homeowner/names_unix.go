//go:build unix

package homeowner

import (
	"io/fs"
	"syscall"
)

// names returns the number of hard links to a file.
func names(info fs.FileInfo) uint64 { return uint64(info.Sys().(*syscall.Stat_t).Nlink) }
