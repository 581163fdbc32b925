// Package homeowner lets root run commands in the home of a service that runs as another user. When a command ends,
// whatever root created in the home gets the owner and group of its directory. Root's earlier files stay root's.
//
// The command keeps its privileges, because its arguments, such as a backup, may be readable only by root.
// The change of owner inspects and changes open files, so a link cannot redirect it.
package homeowner

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/tallystick/tallystick/internal/atomicfile"
)

// A Visit is the run of one command by root in a home.
type Visit struct {
	home     string
	existing map[string]fs.FileInfo // what belonged to root at the start, by its path relative to home
}

// Begin notes root's files in home, which need not exist.
func Begin(home string) *Visit {
	v := &Visit{home: home, existing: map[string]fs.FileInfo{}}
	_ = v.walk(func(e entry) error { // it returns only this function's errors
		if target, err := os.Stat(filepath.Join(home, e.path)); err == nil && owner(target) == 0 {
			v.existing[e.path] = target // a command may replace a link with a copy of its target
		}
		return nil
	})
	return v
}

// End gives each of root's new files and directories to the owner of its directory. It continues after an error, and
// returns the first.
func (v *Visit) End() error {
	return v.walk(func(e entry) error {
		if owner(e.parent) == 0 || v.existing[e.path] != nil || !v.created(e.info) {
			return nil
		}
		if err := v.handOver(e); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%s still belongs to root: %w", filepath.Join(v.home, e.path), err)
		}
		return nil
	})
}

// created reports whether root has created a file, as opposed to the home's owner moving or linking one of root's older
// files. A file's age does not show that, because a restore keeps the modification times of the backup.
func (v *Visit) created(info fs.FileInfo) bool {
	if owner(info) != 0 {
		return false
	}
	for _, old := range v.existing {
		if os.SameFile(old, info) && old.ModTime().Equal(info.ModTime()) { // a new file can reuse a deleted file's inode
			return false
		}
	}
	return info.IsDir() || info.Mode().IsRegular() && names(info) == 1
}

func (v *Visit) handOver(e entry) error {
	file, err := e.dir.OpenFile(e.info.Name(), os.O_RDONLY|syscall.O_NONBLOCK, 0) // it may be a pipe by now
	if err != nil {
		return err
	}
	defer file.Close()
	opened, err := file.Stat()
	if err != nil || !os.SameFile(opened, e.info) || !v.created(opened) {
		return err
	}
	if err := file.Chown(atomicfile.Owner(e.parent)); err != nil {
		return err
	}
	return file.Sync()
}

func owner(info fs.FileInfo) int {
	user, _ := atomicfile.Owner(info)
	return user
}
