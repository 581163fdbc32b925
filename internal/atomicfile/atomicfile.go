// Package atomicfile writes files so that a crash or power failure leaves either the old
// content or the new content, and makes changes to directories durable.
//
// A write goes to a new temporary file in the destination directory. The file is synced and
// renamed, and then the directory is synced. The temporary name is unique, so concurrent
// writers do not disturb each other, and no existing file or link is ever opened for writing.
// A killed process can leave a temporary file behind; see RemoveTemporary.
//
// A file that is replaced keeps its permissions and, as far as this user can set them, its owner
// and group. A symbolic link is replaced by a new file; only Replace follows it.
package atomicfile

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
)

// The leading dot hides a temporary file from wallets that scan a key directory.
const temporaryPrefix = ".tally-tmp-"

var temporaryName = regexp.MustCompile(`^` + regexp.QuoteMeta(temporaryPrefix) + `[A-Z2-7]{26,}$`)

// WriteFile durably creates or replaces the file at path. A new file gets mode, less the umask.
func WriteFile(path string, mode fs.FileMode, data []byte) error {
	if err := Write(path, mode, Bytes(data)); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

// WritePublic is WriteFile with mode 0644 regardless of the umask, so that a node that runs as
// another user can read a file written by root.
func WritePublic(path string, data []byte) error {
	err := Write(path, 0o644, func(to io.Writer) error {
		_ = to.(*os.File).Chmod(0o644) // some file systems have no modes
		return Bytes(data)(to)
	})
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

// Bytes returns a content function that writes data.
func Bytes(data []byte) func(io.Writer) error {
	return func(to io.Writer) error {
		_, err := to.Write(data)
		return err
	}
}

// Write is WriteFile for streamed content. If the content function fails, the file at path is unchanged.
func Write(path string, mode fs.FileMode, content func(io.Writer) error) error {
	return Install(path, mode, content, os.Rename)
}

// WriteNew is Write, but fails with fs.ErrExist if path exists. On a file system without hard links, such as FAT,
// it may overwrite a file that another process creates at the same time.
func WriteNew(path string, mode fs.FileMode, content func(io.Writer) error) error {
	if _, err := os.Lstat(path); err == nil {
		return fs.ErrExist
	}
	return Install(path, mode, content, func(temporary, path string) error {
		if os.Link(temporary, path) == nil {
			return nil
		}
		if _, err := os.Lstat(path); err == nil {
			return fs.ErrExist
		}
		return os.Rename(temporary, path)
	})
}

// Install is Write with a custom final step, which gives the synced temporary file its final
// name. For example, passing os.Link prevents replacing an existing file.
func Install(path string, mode fs.FileMode, content func(io.Writer) error, install func(temporary, path string) error) error {
	dir := filepath.Dir(path)
	temporary := filepath.Join(dir, temporaryPrefix+rand.Text())
	old := replaced(path)
	if old != nil {
		mode = 0o600 // the old file may be more private than mode
	}
	file, err := os.OpenFile(temporary, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	if err = content(file); err == nil {
		if old != nil {
			inherit(file, old)
		}
		err = file.Sync()
	}
	if err = errors.Join(err, file.Close()); err == nil {
		err = install(temporary, path)
	}
	_ = os.Remove(temporary) // already gone after a rename; a leftover is harmless
	if err != nil {
		return err
	}
	return SyncDir(dir)
}

// IsTemporary reports whether name, without a directory, is a temporary file of this package.
func IsTemporary(name string) bool { return temporaryName.MatchString(name) }

// RemoveTemporary deletes the temporary files that killed writers left directly in dir. The
// caller must be the only process writing there.
func RemoveTemporary(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if entry.Type().IsRegular() && IsTemporary(entry.Name()) {
			err = errors.Join(err, os.Remove(filepath.Join(dir, entry.Name())))
		}
	}
	return err
}

// Rename durably moves a file or directory. It does not sync the content; see SyncTree.
func Rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	if err := SyncDir(filepath.Dir(to)); err != nil || filepath.Dir(from) == filepath.Dir(to) {
		return err
	}
	return SyncDir(filepath.Dir(from))
}

// MkdirAll is like os.MkdirAll, but makes each directory that it creates durable.
func MkdirAll(dir string, mode fs.FileMode) error {
	parent := filepath.Dir(filepath.Clean(dir))
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) || parent == dir {
		return os.MkdirAll(dir, mode) // succeeds only if dir is a directory
	}
	if err := MkdirAll(parent, mode); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, mode); err != nil {
		return err
	}
	return SyncParent(dir)
}

// SyncDir makes the creation, renaming and removal of entries in dir durable.
func SyncDir(dir string) error {
	if runtime.GOOS == "windows" { // Windows cannot sync a directory
		return nil
	}
	handle, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(handle.Sync(), handle.Close())
}

// SyncTree syncs dir, every directory below it, and dir's parent. Afterwards, a power
// failure cannot lose any synced file in the tree. It does not follow links below dir.
func SyncTree(dir string) error {
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		return SyncDir(filepath.Join(dir, name))
	})
	if err != nil {
		return fmt.Errorf("sync %s: %w", dir, err)
	}
	return SyncParent(dir)
}

// SyncParent syncs the parent of dir, so that dir's directory entry is durable. It skips a parent
// that cannot be read, because the caller cannot have created dir there.
func SyncParent(dir string) error {
	if err := SyncDir(filepath.Dir(filepath.Clean(dir))); !errors.Is(err, fs.ErrPermission) {
		return err
	}
	return nil
}
