//go:build linux || darwin || freebsd

package disk

import (
	"fmt"
	"os"
	"os/user"
	"syscall"

	"golang.org/x/sys/unix"
)

// statfs returns the bytes available to this process on dir's disk, and the disk's size.
func statfs(dir string) (free, total uint64, known bool) {
	var s unix.Statfs_t
	if unix.Statfs(dir, &s) != nil {
		return 0, 0, false
	}
	return uint64(max(s.Bavail, 0)) * uint64(s.Bsize), uint64(s.Blocks) * uint64(s.Bsize), true
}

// Writable returns an error if this process may not write to path.
func Writable(path string) error {
	if err := unix.Access(path, unix.W_OK); err != nil {
		return &os.PathError{Op: "write", Path: path, Err: err}
	}
	return nil
}

// Owner returns the name of the user who owns path.
func Owner(path string) string {
	info, err := os.Stat(path)
	if err != nil {
		return "another user"
	}
	id := fmt.Sprint(info.Sys().(*syscall.Stat_t).Uid)
	if u, err := user.LookupId(id); err == nil {
		return u.Username
	}
	return "user " + id
}

// ChownLike sets the owner of `path` to the owner of `model`, if this process runs as root. If `path` is a
// symbolic link, it is not followed.
func ChownLike(path, model string) error {
	info, err := os.Stat(model)
	if err != nil || os.Getuid() != 0 {
		return err
	}
	like := info.Sys().(*syscall.Stat_t)
	return os.Lchown(path, int(like.Uid), int(like.Gid))
}

func fileID(info os.FileInfo) (device, inode uint64) {
	stat := info.Sys().(*syscall.Stat_t)
	return uint64(stat.Dev), stat.Ino
}
