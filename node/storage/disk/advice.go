package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"syscall"
)

// Advise adds a remedy to a disk, permission or resource error under path. It returns other errors unchanged.
func Advise(err error, path string) error {
	if advice := Advice(err, path); advice != "" && !strings.Contains(err.Error(), advice) {
		return fmt.Errorf("%w: %s", err, advice)
	}
	return err
}

// Advice returns the remedy for a disk, permission or resource error under path, or "" for any other error.
func Advice(err error, path string) string {
	if named, ok := errors.AsType[*fs.PathError](err); ok && strings.HasPrefix(named.Path, path) {
		path = named.Path
	}
	switch {
	case err == nil:
		return ""
	case hasErrno(err, syscall.ENFILE): // before EMFILE, whose text is a prefix of this error's
		return "the system has run out of file descriptors: stop other programs or raise fs.file-max, then try again"
	case hasErrno(err, syscall.EMFILE):
		return "this process has run out of file descriptors: raise its limit with `ulimit -n 65536`, or LimitNOFILE under systemd, then try again"
	case hasErrno(err, syscall.ENOMEM):
		return "the system has run out of memory: free some or raise this process's limit, then try again"
	case hasErrno(err, syscall.ENOSPC), hasErrno(err, syscall.EDQUOT):
		return "the disk that holds " + path + " is full: free some space or move the directory to a larger disk, then try again"
	case hasErrno(err, syscall.EROFS):
		return "the disk that holds " + path + " is mounted read-only, which can follow a disk failure: check dmesg, repair the disk and remount it"
	case hasErrno(err, syscall.EACCES), hasErrno(err, syscall.EPERM):
		path = nearestVisible(path)
		if Owner(path) == CurrentUser() {
			return path + " belongs to the current user, " + CurrentUser() + ", but its permissions deny access: restore them with chmod -R u+rwX"
		}
		return path + " belongs to " + Owner(path) + ", but this process runs as " + CurrentUser() + ": run it as the owner, or change the owner with chown -R"
	case hasErrno(err, syscall.ENOTDIR):
		return nearestVisible(path) + " is a file: specify a directory"
	case hasErrno(err, syscall.EIO):
		return "the disk that holds " + path + " is failing: check dmesg, and move the directory to another disk"
	}
	return ""
}

// Exhausted reports whether err was caused by a lack of file descriptors or memory. Such an error says nothing about
// the data that was being read.
func Exhausted(err error) bool {
	return err != nil && (hasErrno(err, syscall.EMFILE) || hasErrno(err, syscall.ENFILE) || hasErrno(err, syscall.ENOMEM))
}

// nearestVisible returns path if it exists. Otherwise it returns the nearest ancestor that this process can
// see. That ancestor's permissions explain why path cannot be read or created.
func nearestVisible(path string) string {
	for {
		parent := filepath.Dir(path)
		if _, err := os.Stat(path); err == nil || parent == path {
			return path
		}
		path = parent
	}
}

// hasErrno reports whether err matches the given system error. It also compares the error text, because some libraries
// do not wrap errors.
func hasErrno(err error, errno syscall.Errno) bool {
	return errors.Is(err, errno) || strings.Contains(err.Error(), errno.Error())
}

// CurrentUser returns the name of the user that runs this process.
func CurrentUser() string {
	if u, err := user.Current(); err == nil {
		return u.Username
	}
	return fmt.Sprint("user ", os.Getuid())
}
