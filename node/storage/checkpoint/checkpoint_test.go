//go:build long && unix

package checkpoint

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/disk"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// newHome returns a stopped node's home. If the test runs as root, another user owns its data.
func newHome(t *testing.T) nodehome.Dir {
	home := nodehome.Dir(t.TempDir())
	must(t, os.MkdirAll(home.LedgerDir(), 0o700), os.WriteFile(home.PeersFile(), []byte("{}"), 0o600))
	if os.Getuid() == 0 {
		must(t, os.Chown(home.DataDir(), 65534, 65534), os.Chown(home.LedgerDir(), 65534, 65534))
	}
	return home
}

func lock(t *testing.T, home nodehome.Dir) {
	release, err := Lock(t.Context(), home)
	must(t, err)
	t.Cleanup(func() { must(t, release()) })
}

var longTimeouts = Timeouts{Accept: time.Hour, Complete: time.Hour}

// A backup that runs as root must give its directories and lock files to the node's user. Otherwise the node could not
// clean up after a killed backup.
func TestCheckpointCreatedAsRootIsOwnedByTheNodesUser(t *testing.T) {
	t.Parallel()
	home := newHome(t)
	lock(t, home)
	_, err := Create(t.Context(), home, longTimeouts, func(string) {})
	must(t, err, filepath.WalkDir(home.DataDir(), func(path string, e fs.DirEntry, err error) error {
		if err == nil && (e.IsDir() || e.Name() == lockName) && disk.Owner(path) != disk.Owner(home.DataDir()) {
			t.Errorf("%s belongs to %s", path, disk.Owner(path))
		}
		return err
	}))
}

func TestCheckpointIsCreatedOfflineOnceTheNodeUnlocksItsStore(t *testing.T) {
	t.Parallel()
	home := newHome(t)
	lock(t, home)
	unlock, err := store.Lock(home.LedgerDir())
	must(t, err)
	created, err := Create(t.Context(), home, longTimeouts, func(string) { must(t, unlock()) })
	must(t, err)
	_, err = os.Stat(created.PeersFile())
	must(t, err)
}

func TestCheckpointOfARunningNodeWithoutAControlSocketFails(t *testing.T) {
	t.Parallel()
	home := newHome(t)
	lock(t, home)
	unlock, err := store.Lock(home.LedgerDir())
	must(t, err)
	_, err = Create(t.Context(), home, Timeouts{}, func(string) {})
	if must(t, unlock()); err == nil || !strings.Contains(err.Error(), "stop it first") {
		t.Errorf("got %v", err)
	}
}

func TestLockingTheCheckpointDirectoryRemovesTheLeftoversOfAnOldBackup(t *testing.T) {
	t.Parallel()
	home := newHome(t)
	dir := home.CheckpointDir()
	must(t, os.MkdirAll(filepath.Join(dir, "made", "data"), 0o700), os.MkdirAll(filepath.Join(dir, "begun", "data"), 0o700),
		os.WriteFile(filepath.Join(dir, "wanted"), nil, 0o600), os.WriteFile(filepath.Join(dir, "failed"), nil, 0o600))
	lock(t, home)
	entries, err := os.ReadDir(dir)
	if must(t, err); len(entries) != 1 || entries[0].Name() != lockName {
		t.Errorf("the directory contains %v", entries)
	}
}

func TestCheckpointNameCannotEscapeItsDirectory(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must(t, os.MkdirAll(filepath.Join(dir, liveName, "1"), 0o700), os.Symlink(t.TempDir(), filepath.Join(dir, liveName, "link")))
	for name, valid := range map[string]bool{"1": true, "": false, "..": false, "../..": false, "link": false, "missing": false} {
		if _, err := liveCheckpoint(dir, name); (err == nil) != valid {
			t.Errorf("%q: %v", name, err)
		}
	}
}

// Lock must keep an unfinished checkpoint: removing it would race with the node's writes, and fail with "directory not
// empty".
func TestLockingTheCheckpointDirectoryKeepsAnUnfinishedCheckpoint(t *testing.T) {
	t.Parallel()
	home := newHome(t)
	unfinished := filepath.Join(home.CheckpointDir(), liveName, "1")
	must(t, os.MkdirAll(unfinished, 0o700))
	release, err := Lock(t.Context(), home)
	if must(t, err); !isDir(unfinished) {
		t.Error("Lock removed the checkpoint")
	}
	if must(t, release()); isDir(unfinished) {
		t.Error("release left the checkpoint")
	}
}
