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

// CheckDestination returns an error if a backup in dir could land on the mount point of an unmounted volume, where the next
// mount would hide it. With `startNew`, dir may lack a backup that it had before. Its parent, and the targets of
// its symbolic links, must always exist. Backup adds dir to backup.KnownIn.
func CheckDestination(home nodehome.Dir, dir string, startNew bool) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	if err := disk.CheckLinks(dir); err != nil {
		return err
	}
	known, target := backup.KnownIn(string(home)), disk.FollowLinks(dir)
	unlisted := isMissing(string(known)) && (hasBackup(dir) || !isMissing(string(checkpoint.LastBackup(home))))
	if unlisted {
		_ = known.MarkIncomplete() // Backup's addition then fails too, which is reported
	}
	refusal := fmt.Errorf("this node has been backed up before, but %s has no backup, and looks like an unmounted volume: "+
		"mount its volume; to start a new backup there instead, run the command once with --new", dir)
	switch parent, unreadable := filepath.Dir(dir), known.Check(); {
	case isMissing(parent):
		return fmt.Errorf("the parent directory %s does not exist: mount its volume, or create the directory", parent)
	case hasBackup(dir) || startNew:
		return nil
	case unreadable != nil:
		return fmt.Errorf("%w; check that the volume is mounted, and repair or remove the file", unreadable)
	case known.MayContain(dir), nearestBackupsAreGone(known, dir), nearestBackupsAreGone(known, target):
		return refusal
	}
	if point := possibleMountPoint(target); point != "" && (unlisted || known.MayOmit(point)) {
		_ = known.AddMountPoint(point) // so that the job still fails once the list counts as complete
		return refusal
	}
	return nil
}

// nearestBackupsAreGone finds the nearest directory above dir, or dir itself, that has had backups, and reports whether it has lost
// all of them. It detects the unmounted volume of a job that uses a new directory each time.
func nearestBackupsAreGone(known disk.KnownDirs, dir string) bool {
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if below := known.Below(dir); len(below) > 0 {
			return !slices.ContainsFunc(below, hasBackup)
		}
	}
	return false
}

// possibleMountPoint returns dir or, if dir is missing, its parent, provided that it is empty. It returns "" for a job that first
// creates a directory for each day, and has a backup of another day.
func possibleMountPoint(dir string) string {
	point, parent := dir, filepath.Dir(dir)
	if isMissing(dir) {
		point = parent
	}
	entries, err := os.ReadDir(point)
	if err != nil || len(entries) > 0 || hasBackupInSibling(dir, ".") || hasBackupInSibling(parent, filepath.Base(dir)) {
		return ""
	}
	return point
}

// hasBackupInSibling reports whether a directory next to dir, on the same device, has a backup at a relative path.
func hasBackupInSibling(dir, relative string) bool {
	siblings, _ := os.ReadDir(filepath.Dir(dir))
	return slices.ContainsFunc(siblings, func(e fs.DirEntry) bool {
		other := filepath.Join(filepath.Dir(dir), e.Name(), relative)
		_, err := backup.Open(other)
		return err == nil && disk.Identify(other).Device == disk.Identify(dir).Device
	})
}

// hasBackup is also true for an unreadable backup, which Backup reports.
func hasBackup(dir string) bool {
	_, err := backup.Open(dir)
	return !errors.Is(err, backup.ErrNone)
}

func isMissing(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}
