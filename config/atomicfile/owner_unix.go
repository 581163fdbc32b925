//go:build unix

package atomicfile

import (
	"os"
	"syscall"
)

// chownLike gives file the owner and group of model.
func chownLike(file *os.File, model os.FileInfo) error {
	owner := model.Sys().(*syscall.Stat_t)
	return file.Chown(int(owner.Uid), int(owner.Gid))
}
