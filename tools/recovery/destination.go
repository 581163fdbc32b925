package recovery

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/backup"
	"github.com/tallystick/tallystick/node/storage/checkpoint"
	"github.com/tallystick/tallystick/node/storage/disk"
)

// Destination is a directory that is about to receive a node's backup.
type Destination struct {
	dir      string
	known    disk.KnownDirs
	unlisted bool // the node has been backed up, but has no list of the directories
}

// CheckDestination returns an error if a backup in dir could land on the mount point of an unmounted volume, where the next
// mount would hide it. With `startNew`, dir may lack a backup that it had before. Its parent must always exist.
func CheckDestination(home nodehome.Dir, dir string, startNew bool) (*Destination, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	_, err = backup.Open(dir)
	hasBackup := !errors.Is(err, backup.ErrNone) // Backup reports an unreadable one
	d := &Destination{dir: dir, known: backup.KnownIn(string(home))}
	d.unlisted = isMissing(string(d.known)) && (hasBackup || !isMissing(string(checkpoint.LastBackup(home))))

	const advice = "mount its volume; to start a new backup there instead, run the command once with --new"
	switch parent, unreadable := filepath.Dir(dir), d.known.Check(); {
	case isMissing(parent):
		return nil, fmt.Errorf("the parent directory %s does not exist: mount its volume, or create the directory", parent)
	case hasBackup || startNew:
	case unreadable != nil:
		return nil, fmt.Errorf("%w; repair or remove the file, or check that the volume is mounted and pass --new", unreadable)
	case d.known.MayContain(dir):
		return nil, fmt.Errorf("this node has been backed up to %s before, but there is no backup now: %s", dir, advice)
	case d.mayBeMountPoint(dir), isMissing(dir) && d.mayBeMountPoint(parent):
		return nil, fmt.Errorf("this node has been backed up before, but %s has no backup, and looks like an unmounted volume: %s", dir, advice)
	}
	return d, nil
}

// mayBeMountPoint reports whether dir is empty, although it may have contained one of the node's backups.
func (d *Destination) mayBeMountPoint(dir string) bool {
	entries, err := os.ReadDir(dir)
	return err == nil && len(entries) == 0 && (d.unlisted || d.known.MayContainBelow(dir))
}

// Record adds the directory to the node's list. Call it after a successful backup.
func (d *Destination) Record() error {
	if d.unlisted {
		return d.known.AddToIncomplete(d.dir)
	}
	return d.known.Add(d.dir)
}

func isMissing(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}
