package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// Data from a snapshot or a backup is staged under nodehome.JoinDir and moved into place once it is complete.
// The file readyName is the commit point: any process that finds this file finishes the move, so no node starts
// on partly moved data.
const readyName = "ready"

// ReplacedDir receives existing data that a restore would otherwise overwrite, and the snapshots of lost blocks. The node
// never reads or deletes this directory.
func ReplacedDir(home nodehome.Dir) string { return filepath.Join(home.DataDir(), "replaced") }

// newAsideDir returns an unused path in ReplacedDir.
func newAsideDir(home nodehome.Dir) string {
	return filepath.Join(ReplacedDir(home), time.Now().UTC().Format("20060102T150405.000000000Z"))
}

// stagingHome is the home in which data is staged.
func stagingHome(home nodehome.Dir) nodehome.Dir {
	return nodehome.Dir(filepath.Join(home.JoinDir(), "made"))
}

// ResetStaging discards the data of an unfinished attempt, and returns an empty staging home.
func ResetStaging(home nodehome.Dir) (nodehome.Dir, error) {
	staged := stagingHome(home)
	if err := RefuseLink(home.JoinDir()); err != nil {
		return "", err
	}
	return staged, errors.Join(os.RemoveAll(string(staged)), atomicfile.MkdirAll(staged.DataDir(), 0o700))
}

// RefuseLink fails if one of the node's working paths is a symbolic link, because cleaning up the link's target
// could delete someone else's files.
func RefuseLink(path string) error {
	if info, err := os.Lstat(path); err == nil && info.Mode()&fs.ModeSymlink != 0 {
		return fmt.Errorf("%s is a symbolic link, but tally uses this path for temporary data: remove the link", path)
	}
	return nil
}

// MarkReady commits the staged data, whose files must already be synced.
func MarkReady(home nodehome.Dir) error {
	// Also sync the home, in case the home or its data directory has just been created.
	if err := errors.Join(atomicfile.SyncTree(home.JoinDir()), atomicfile.SyncDir(string(home))); err != nil {
		return err
	}
	return atomicfile.WriteFile(filepath.Join(home.JoinDir(), readyName), 0o600, nil)
}

// FinishRestore moves committed staged data into place. It resumes after an interruption.
func FinishRestore(home nodehome.Dir) error {
	ready := filepath.Join(home.JoinDir(), readyName)
	if _, err := os.Stat(ready); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	if err := errors.Join(RefuseLink(home.JoinDir()), atomicfile.MkdirAll(home.LedgerDir(), 0o700)); err != nil {
		return err
	}
	unlock, err := store.Lock(home.LedgerDir())
	if err != nil {
		return err
	}
	if err := errors.Join(moveRestored(home), unlock()); err != nil {
		return fmt.Errorf("move the restored data into place: %w", err)
	}
	// The marker's removal must be durable before another attempt can stage partial data.
	if err := errors.Join(os.RemoveAll(ready), removeStaged(home)); err != nil {
		return err
	}
	return atomicfile.SyncDir(home.DataDir())
}

// moveRestored moves the staged data into place. It moves the ledger last, because the existing ledger's lock
// keeps other processes out until the ledger is replaced.
func moveRestored(home nodehome.Dir) error {
	staged := stagingHome(home)
	entries, err := os.ReadDir(staged.DataDir())
	if errors.Is(err, fs.ErrNotExist) { // everything was moved, and the cleanup was interrupted
		return nil
	}
	if err != nil {
		return err
	}
	// These files belong to the data that is replaced. The renames below make their removal durable.
	for _, path := range []string{home.ScrubFile(), home.MempoolFile()} {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	last := func(e fs.DirEntry) int {
		if e.Name() == filepath.Base(staged.LedgerDir()) {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(entries, func(a, b fs.DirEntry) int { return last(a) - last(b) })
	aside := newAsideDir(home)
	for _, e := range entries {
		place := filepath.Join(home.DataDir(), e.Name())
		if err := vacate(place, aside); err != nil {
			return fmt.Errorf("%w; if %s is a mount point, unmount it and try again", err, place)
		}
		if err := atomicfile.Rename(filepath.Join(staged.DataDir(), e.Name()), place); err != nil {
			return err
		}
	}
	return nil
}

// vacate moves whatever is at `path` into the directory named by `aside`, because `path` may hold an operator's
// files or a state newer than the restored one. If `path` is an empty directory, or a ledger directory with only
// its lock file, vacate deletes it instead.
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
	if err := atomicfile.MkdirAll(aside, 0o700); err != nil {
		return err
	}
	return atomicfile.Rename(path, filepath.Join(aside, filepath.Base(path)))
}

func isEmptyLockFile(e fs.DirEntry) bool {
	info, err := e.Info()
	return err == nil && e.Name() == "lock" && info.Mode().IsRegular() && info.Size() == 0
}

// removeStaged removes the files of an unfinished join or restore. It keeps all other files, and does
// not follow a link.
func removeStaged(home nodehome.Dir) error {
	dir := home.JoinDir()
	info, err := os.Lstat(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil || !info.IsDir() {
		return err
	}
	for _, name := range []string{"made", "fetched", "imported"} {
		if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	_ = os.Remove(dir) // fails if the directory holds other files or is a mount point
	return nil
}
