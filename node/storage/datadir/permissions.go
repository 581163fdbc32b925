package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/disk"
)

// writtenDirs returns the directories in which a node creates files.
func writtenDirs(home nodehome.Dir) []string {
	data := home.DataDir()
	return []string{
		data, home.LedgerDir(), home.IndexDir(), home.WebhooksDir(), filepath.Dir(home.ConsensusLogFile()),
		chaindb.DBPath(data, chaindb.BlockDB), chaindb.DBPath(data, chaindb.StateDB), chaindb.DBPath(data, chaindb.EvidenceDB),
	}
}

// writtenFiles are the existing files in writtenDirs that a node opens for writing.
var writtenFiles = []string{"LOCK", "wal", "priv_validator_state.json"}

// checkWritable tests the data directory before any database is opened, because the databases' own errors name
// neither a file's owner nor a remedy. Unrelated files are ignored.
func checkWritable(home nodehome.Dir) error {
	if err := disk.CheckFree(home.DataDir()); err != nil {
		return err
	}
	for _, dir := range writtenDirs(home) {
		err := writeProbe(dir)
		for _, file := range writtenFiles {
			if err == nil {
				err = disk.Writable(filepath.Join(dir, file))
			}
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return disk.Advise(err, dir)
		}
	}
	return nil
}

// writeProbe writes and removes a temporary file in dir.
func writeProbe(dir string) error {
	file, err := os.CreateTemp(dir, ".writable-*")
	if err != nil {
		return err
	}
	_, err = file.Write([]byte("0"))
	return errors.Join(err, file.Sync(), file.Close(), os.Remove(file.Name()))
}

// CheckPermissions fails if the data directory's owner would be unable to write a file that the node needs. The
// check writes nothing, and works for any user who can see the files.
func CheckPermissions(home nodehome.Dir) error {
	owner := disk.Owner(home.DataDir())
	for _, dir := range writtenDirs(home) {
		for _, name := range append([]string{"."}, writtenFiles...) {
			path := filepath.Join(dir, name)
			if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
				continue
			}
			if other := disk.Owner(path); other != owner {
				return fmt.Errorf("%s belongs to %s, but %s belongs to %s", path, other, home.DataDir(), owner)
			}
			if owner != disk.CurrentUser() && os.Getuid() != 0 {
				continue
			}
			if err := disk.Writable(path); err != nil {
				return disk.Advise(err, path)
			}
		}
	}
	return nil
}

// CheckOutside rejects a backup or archive directory that is inside the data directory, even through
// a link, because the copies would be lost with the data.
func CheckOutside(home nodehome.Dir, dir string) error {
	data, err1 := filepath.Abs(home.DataDir())
	dir, err2 := filepath.Abs(dir)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	if within, err := filepath.Rel(disk.FollowLinks(data), disk.FollowLinks(dir)); err == nil && filepath.IsLocal(within) {
		return fmt.Errorf("%s is inside the node's data directory and would be lost with it: choose a directory elsewhere, preferably on another disk", dir)
	}
	return nil
}
