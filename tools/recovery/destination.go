package recovery

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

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
	d := &Destination{dir: dir, known: backup.KnownIn(string(home))}
	d.unlisted = isMissing(string(d.known)) && (hasBackup(dir) || !isMissing(string(checkpoint.LastBackup(home))))

	const advice = "mount its volume; to start a new backup there instead, run the command once with --new"
	switch parent, unreadable := filepath.Dir(dir), d.known.Check(); {
	case isMissing(parent):
		return nil, fmt.Errorf("the parent directory %s does not exist: mount its volume, or create the directory", parent)
	case hasBackup(dir) || startNew:
	case unreadable != nil:
		return nil, fmt.Errorf("%w; repair or remove the file, or check that the volume is mounted and pass --new", unreadable)
	case d.known.MayContain(dir), d.mayBeMountPoint(dir), isMissing(dir) && d.mayBeMountPoint(parent):
		_ = d.Record() // so that the job still fails once the list counts as complete; the refusal matters more than an error here
		return nil, fmt.Errorf("this node has been backed up before, but %s has no backup, and looks like an unmounted volume: %s", dir, advice)
	}
	return d, nil
}

// mayBeMountPoint reports whether dir should contain some of the node's backups, but is empty or has lost all of them.
func (d *Destination) mayBeMountPoint(dir string) bool {
	if entries, err := os.ReadDir(dir); err == nil && len(entries) == 0 {
		return d.unlisted || d.known.MayContainBelow(dir)
	}
	// A mount point can have other files, such as the job's log.
	inside := slices.DeleteFunc(d.known.List(), func(listed string) bool { return filepath.Dir(listed) != dir })
	return len(inside) > 0 && !slices.ContainsFunc(inside, hasBackup)
}

// hasBackup is also true for an unreadable backup, which Backup reports.
func hasBackup(dir string) bool {
	_, err := backup.Open(dir)
	return !errors.Is(err, backup.ErrNone)
}

// Record adds the directory to the node's list. Call it once the backup is written.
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
