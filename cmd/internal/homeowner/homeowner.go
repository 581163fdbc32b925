// Package homeowner lets root run commands in the home of a service that runs as another user. When a command ends,
// whatever root created in the home gets the owner and group of its directory. Root's earlier files stay root's.
//
// The command keeps its privileges, because its arguments, such as a backup, may be readable only by root. It does
// not start if a symbolic link would redirect its writes. That check cannot stop a process that changes the home while
// the command runs. The change of owner inspects and changes open files, so a link cannot redirect it.
package homeowner

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/tallystick/tallystick/config/atomicfile"
)

// clockSlack allows for file systems whose timestamps are coarse, or come from a server's clock.
const clockSlack = 10 * time.Second

// A Visit is the run of one command by root in a home.
type Visit struct {
	home     string
	since    time.Time
	existing map[string]bool // the paths, relative to home, that belonged to root at the start
}

// Begin notes root's files in home, which need not exist. It fails if the command could write through a link that
// does not pass atomicfile.CheckLink.
func Begin(home string) (*Visit, error) {
	v := &Visit{home: home, since: time.Now().Add(-clockSlack), existing: map[string]bool{}}
	return v, v.walk(func(e entry) error {
		if owner(e.info) == 0 {
			v.existing[e.path] = true
		}
		if e.isWrittenLink() {
			return atomicfile.CheckLink(filepath.Join(home, e.path))
		}
		return nil
	})
}

// End gives each of root's new files and directories to the owner of its directory. It continues after an error, and
// returns the first.
func (v *Visit) End() error {
	return v.walk(func(e entry) error {
		if owner(e.parent) == 0 || v.existing[e.path] || !v.created(e.info) {
			return nil
		}
		if err := v.handOver(e); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%s still belongs to root: %w", filepath.Join(v.home, e.path), err)
		}
		return nil
	})
}

// created reports whether root has created a file. The home's owner can give one of root's older files a new name, by
// moving or linking it, but cannot change its modification time.
func (v *Visit) created(info fs.FileInfo) bool {
	return owner(info) == 0 && info.ModTime().After(v.since) && (info.IsDir() || info.Mode().IsRegular() && names(info) == 1)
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
