package homeowner

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/internal/atomicfile"
)

// entry is a file, directory or link in a home.
type entry struct {
	path         string // relative to the home
	dir          *os.Root
	info, parent fs.FileInfo // of the entry and of dir
}

// isWrittenLink reports whether e is a symbolic link that commands write through. They only read the others, such as
// a link to a certificate, or leave them to atomicfile.
func (e entry) isWrittenLink() bool {
	top, _, _ := strings.Cut(e.path, string(filepath.Separator))
	return e.info.Mode()&fs.ModeSymlink != 0 && (top == "data" || e.path == "keys")
}

// walk calls visit for each entry in the home, before the entry's contents, and returns the first error. It skips
// whatever is unreadable, because a running node deletes files.
func (v *Visit) walk(visit func(entry) error) error {
	if info, err := os.Stat(v.home); err != nil || !info.IsDir() {
		return nil // the command creates the home or reports the error
	}
	dir, err := os.OpenRoot(v.home)
	if err != nil {
		return nil
	}
	defer dir.Close()
	return v.walkDir(dir, ".", nil, visit)
}

func (v *Visit) walkDir(dir *os.Root, path string, ancestors []fs.FileInfo, visit func(entry) error) (first error) {
	parent, err := dir.Stat(".")
	if err != nil || slices.ContainsFunc(ancestors, func(a fs.FileInfo) bool { return os.SameFile(a, parent) }) {
		return nil
	}
	if path != "." && owner(parent) == 0 && path != "data" {
		return nil // only root can change its contents; data may be root's mount point
	}
	children, _ := fs.ReadDir(dir.FS(), ".")
	for _, child := range children {
		info, err := dir.Lstat(child.Name())
		if err != nil {
			continue
		}
		e := entry{filepath.Join(path, child.Name()), dir, info, parent}
		err = visit(e)
		if below := v.enter(e); below != nil {
			if err == nil {
				err = v.walkDir(below, e.path, append(ancestors, parent), visit)
			}
			below.Close()
		}
		if first == nil {
			first = err
		}
	}
	return first
}

// enter opens e if it is a directory, or a link to a part of the home on another disk. Otherwise it returns nil.
func (v *Visit) enter(e entry) (dir *os.Root) {
	if e.info.IsDir() {
		dir, _ = e.dir.OpenRoot(e.info.Name())
	} else if link := filepath.Join(v.home, e.path); e.isWrittenLink() && atomicfile.MayFollow(link) {
		dir, _ = os.OpenRoot(link + "/.") // fails for a pipe instead of blocking
	}
	return dir
}
