package node

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/tallystick/tallystick/config/atomicfile"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/nodehome"
)

// Data from a snapshot or a backup is staged under nodehome.JoinDir and moved into place once it is
// complete. The file readyName is the commit point: any process that finds it finishes the move, so
// no node starts on half of the data.
const readyName = "ready"

// ReplacedDir receives existing data that a restore would otherwise overwrite. The node never reads
// or deletes it.
func ReplacedDir(home nodehome.Dir) string { return filepath.Join(home.DataDir(), "replaced") }

// madeData is the home in which data is staged.
func madeData(home nodehome.Dir) nodehome.Dir {
	return nodehome.Dir(filepath.Join(home.JoinDir(), "made"))
}

// resetStaging discards the data of an unfinished attempt, and returns an empty staging home.
func resetStaging(home nodehome.Dir) (nodehome.Dir, error) {
	made := madeData(home)
	if err := refuseLink(home.JoinDir()); err != nil {
		return "", err
	}
	return made, errors.Join(os.RemoveAll(string(made)), os.MkdirAll(made.DataDir(), 0o700))
}

// refuseLink fails if one of the node's working paths is a symbolic link, because cleaning up
// behind the link could delete someone else's files.
func refuseLink(path string) error {
	if info, err := os.Lstat(path); err == nil && info.Mode()&fs.ModeSymlink != 0 {
		return fmt.Errorf("%s is a symbolic link, but tally uses this path for temporary data: remove the link", path)
	}
	return nil
}

// markReady commits the staged data, whose files must already be synced.
func markReady(home nodehome.Dir) error {
	// The data directory and the home may be new too.
	if err := errors.Join(atomicfile.SyncTree(home.JoinDir()), atomicfile.SyncDir(string(home))); err != nil {
		return err
	}
	return atomicfile.WriteFile(filepath.Join(home.JoinDir(), readyName), 0o600, nil)
}

// finishRestore moves committed staged data into place. It resumes after an interruption.
func finishRestore(home nodehome.Dir) error {
	ready := filepath.Join(home.JoinDir(), readyName)
	if _, err := os.Stat(ready); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	if err := errors.Join(refuseLink(home.JoinDir()), os.MkdirAll(home.LedgerDir(), 0o700)); err != nil {
		return err
	}
	unlock, err := store.Lock(home.LedgerDir())
	if err != nil {
		return err
	}
	if err := errors.Join(moveRestored(home), unlock()); err != nil {
		return fmt.Errorf("move the restored data into place: %w", err)
	}
	// The marker must be durably gone before another attempt can stage partial data.
	if err := errors.Join(os.RemoveAll(ready), removeJoinLeftovers(home)); err != nil {
		return err
	}
	return atomicfile.SyncDir(home.DataDir())
}

// moveRestored moves the ledger last, because its lock excludes other processes until then.
func moveRestored(home nodehome.Dir) error {
	made := madeData(home)
	entries, err := os.ReadDir(made.DataDir())
	if errors.Is(err, fs.ErrNotExist) { // everything was moved, and the cleanup was interrupted
		return nil
	}
	if err != nil {
		return err
	}
	last := func(e fs.DirEntry) int {
		if e.Name() == filepath.Base(made.LedgerDir()) {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(entries, func(a, b fs.DirEntry) int { return last(a) - last(b) })
	aside := filepath.Join(ReplacedDir(home), time.Now().UTC().Format("20060102T150405.000000000Z"))
	for _, e := range entries {
		place := filepath.Join(home.DataDir(), e.Name())
		if err := vacate(place, aside); err != nil {
			return fmt.Errorf("%w; if %s is a mount point, unmount it and try again", err, place)
		}
		if err := atomicfile.Rename(filepath.Join(made.DataDir(), e.Name()), place); err != nil {
			return err
		}
	}
	return nil
}

// vacate frees path by moving it into the directory aside. The path may hold an operator's files,
// or a state newer than the restored one, so it is deleted only if it is an empty directory or a
// ledger directory with nothing but its lock file.
func vacate(path, aside string) error {
	info, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if info.IsDir() {
		entries, err := os.ReadDir(path)
		if err != nil {
			return err
		}
		if len(entries) == 1 && isEmptyLockFile(entries[0]) {
			return errors.Join(os.Remove(filepath.Join(path, entries[0].Name())), os.Remove(path))
		}
		if len(entries) == 0 {
			return os.Remove(path)
		}
	}
	if err := errors.Join(os.MkdirAll(aside, 0o700), atomicfile.SyncDir(filepath.Dir(aside))); err != nil {
		return err
	}
	return atomicfile.Rename(path, filepath.Join(aside, filepath.Base(path)))
}

func isEmptyLockFile(e fs.DirEntry) bool {
	info, err := e.Info()
	return err == nil && e.Name() == "lock" && info.Mode().IsRegular() && info.Size() == 0
}
