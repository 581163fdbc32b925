package atomicfile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// maxLinks limits a chain of symbolic links, as Linux does.
const maxLinks = 40

const groupBits, otherBits fs.FileMode = 0o070, 0o007

// Replace is WriteFile for an existing file that an operator maintains. If path is a symbolic link, Replace changes the
// link's target. If it cannot or may not (see MayFollow), it replaces the link with a file that has the target's owner and
// mode. It fails if the file's owner or group would lose access.
func Replace(path string, data []byte) error {
	target, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	old, err := os.Lstat(target)
	if err != nil {
		return err
	}
	if !MayFollow(path) {
		target = path
	}
	err = replaceLike(old, target, data)
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS) {
		err = replaceLike(old, path, data)
	}
	if err != nil {
		return fmt.Errorf("replace %s: %w", path, err)
	}
	return nil
}

func replaceLike(old fs.FileInfo, path string, data []byte) error {
	content := func(to io.Writer) error {
		inherit(to.(*os.File), old)
		return Bytes(data)(to)
	}
	return Install(path, 0o600, content, func(temporary, path string) error {
		written, err := os.Lstat(temporary)
		if err != nil {
			return err
		}
		if locksOut(old, written) {
			return errors.New("cannot keep its owner and group: run the command as its owner or as root")
		}
		return os.Rename(temporary, path)
	})
}

// locksOut reports whether the owner or group of the old file may be unable to read its replacement.
func locksOut(old, written fs.FileInfo) bool {
	const othersRead = 0o004
	oldUser, oldGroup := Owner(old)
	user, group := Owner(written)
	lostUser := oldUser != user && oldUser != 0
	lostGroup := oldGroup != group && oldGroup != 0 && old.Mode()&groupBits != 0
	return (lostUser || lostGroup) && written.Mode()&othersRead == 0
}

// MayFollow returns false if this process runs as root, and path is or leads to another user's symbolic link whose final
// target does not belong to that user. By writing through such a link, root would lend that user its privileges.
func MayFollow(path string) bool {
	if os.Geteuid() != 0 {
		return true
	}
	targetOwner := -1
	if target, err := os.Stat(path); err == nil {
		targetOwner, _ = Owner(target)
	}
	for range maxLinks {
		link, err := os.Lstat(path)
		if err != nil || link.Mode()&fs.ModeSymlink == 0 {
			return true // the caller's own access reports the error
		}
		next, err := os.Readlink(path)
		if err != nil {
			return false
		}
		if user, _ := Owner(link); user != 0 && user != targetOwner {
			return false
		}
		if !filepath.IsAbs(next) {
			dir, _ := filepath.Split(path)
			next = dir + next // Join would resolve ".." without regard to links
		}
		path = next
	}
	return false
}

// replaced returns the file whose owner and permissions a write to path keeps, or nil if there is none. In a
// directory such as /tmp, anyone could have created the file in order to own its replacement.
func replaced(path string) fs.FileInfo {
	old, err := os.Lstat(path)
	if err != nil || !old.Mode().IsRegular() {
		return nil
	}
	dir, err := os.Stat(filepath.Dir(path))
	if err != nil {
		return nil
	}
	user, _ := Owner(old)
	dirOwner, _ := Owner(dir)
	if dir.Mode()&fs.ModeSticky != 0 && user != os.Geteuid() && user != dirOwner {
		return nil
	}
	return old
}

// inherit gives file the owner, group and permissions of old, as far as this user and the file system can. If the
// group cannot be kept, the new group gets only the permissions that every user had.
func inherit(file *os.File, old fs.FileInfo) {
	user, group := Owner(old)
	mode := old.Mode().Perm()
	if file.Chown(-1, group) != nil {
		mode = mode&^groupBits | (mode&otherBits)<<3
	}
	_ = file.Chmod(mode)     // some file systems have no modes
	_ = file.Chown(user, -1) // only root can give a file away
}
