//go:build long

package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// Unrelated files in the data directory do not prevent startup.
func TestWritePermissionCheckIgnoresUnrelatedFiles(t *testing.T) {
	t.Parallel()
	home := nodehome.Dir(t.TempDir())
	if err := errors.Join(os.MkdirAll(home.LedgerDir(), 0o700), os.Mkdir(home.DataDir()+"/lost+found", 0), os.Symlink("nowhere", home.DataDir()+"/link"),
		os.WriteFile(home.DataDir()+"/notes", nil, 0o400)); err != nil {
		t.Fatal(err)
	}
	if err := checkWritable(home); err != nil {
		t.Error(err)
	}
	if os.Getuid() == 0 {
		return // root can write everywhere
	}
	if err := os.Chmod(home.LedgerDir(), 0o500); err != nil {
		t.Fatal(err)
	}
	if err := checkWritable(home); err == nil || !strings.Contains(err.Error(), home.LedgerDir()+" belongs to") {
		t.Errorf("a directory that cannot be written: %v", err)
	}
}

func TestRemovingStagedDataKeepsUnrelatedFiles(t *testing.T) {
	t.Parallel()
	for _, linked := range []bool{false, true} {
		home := nodehome.Dir(t.TempDir())
		dir := home.JoinDir()
		if linked {
			dir = t.TempDir()
			if err := errors.Join(os.MkdirAll(home.DataDir(), 0o700), os.Symlink(dir, home.JoinDir())); err != nil {
				t.Fatal(err)
			}
		}
		staged, notes := filepath.Join(dir, "fetched"), filepath.Join(home.JoinDir(), "notes.txt")
		if err := errors.Join(os.MkdirAll(staged, 0o700), os.WriteFile(notes, nil, 0o600), removeStaged(home)); err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(notes); err != nil {
			t.Errorf("linked=%v: %v", linked, err)
		}
		if _, err := os.Stat(staged); (err == nil) != linked {
			t.Errorf("linked=%v: the staged directory: %v", linked, err)
		}
	}
}

// A node still starts if the cleanup after joining was interrupted.
func TestLastStepOfARestoreCanBeRepeatedAfterAnInterruption(t *testing.T) {
	home := nodehome.Dir(t.TempDir())
	kept := filepath.Join(home.IndexDir(), "kept")
	for _, file := range []string{kept, filepath.Join(home.JoinDir(), readyName)} {
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	if err := FinishRestore(home); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(home.JoinDir()); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("%s is still there: %v", home.JoinDir(), err)
	}
	if _, err := os.Stat(kept); err != nil {
		t.Error(err)
	}
}

func TestRestoreMovesExistingFilesAsideInsteadOfDeletingThem(t *testing.T) {
	t.Parallel()
	home := nodehome.Dir(t.TempDir())
	made, err := ResetStaging(home)
	noErrors(t, err, os.Mkdir(made.SnapshotsDir(), 0o700), os.Mkdir(made.LedgerDir(), 0o700), os.Mkdir(home.SnapshotsDir(), 0o700))
	noErrors(t, os.WriteFile(filepath.Join(home.SnapshotsDir(), "export.tar"), nil, 0o600), MarkReady(home), FinishRestore(home))
	if kept, err := filepath.Glob(filepath.Join(ReplacedDir(home), "*/*/*")); err != nil || len(kept) != 1 || filepath.Base(kept[0]) != "export.tar" {
		t.Errorf("moved aside %v: %v", kept, err)
	}
}

func TestRestoreDiscardsTheSavedMempool(t *testing.T) {
	t.Parallel()
	home := nodehome.Dir(t.TempDir())
	_, err := ResetStaging(home)
	noErrors(t, err, os.WriteFile(home.MempoolFile(), nil, 0o600), MarkReady(home), FinishRestore(home))
	if _, err := os.Stat(home.MempoolFile()); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the file remains: %v", err)
	}
}

func noErrors(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func TestDamagedReplayStateDoesNotRequireRejoining(t *testing.T) {
	home := nodehome.Dir(t.TempDir())
	dir := filepath.Join(home.IndexDir(), "rerun")
	if remedy := Remedy(home, filepath.Join(dir, "state.db")); !strings.HasPrefix(remedy, "move "+dir+" aside") {
		t.Error(remedy)
	}
}

func TestOneAbandonmentCoversEverySourceOfALoss(t *testing.T) {
	highest, latest := LostBlocks{Height: 12, Time: 100, Source: "a snapshot"}, LostBlocks{Height: 11, Time: 105, Source: "a backup"}
	for _, order := range [][2]LostBlocks{{highest, latest}, {latest, highest}} {
		record := LostBlocks{}.including(order[0]).including(order[1])
		if want := (LostBlocks{Height: 12, Time: 105, Source: "a snapshot"}); record != want {
			t.Errorf("the record is %+v, want %+v", record, want)
		}
		record.Abandoned = true
		if problem := record.including(order[0]).including(order[1]).Problem(9); problem != "" {
			t.Errorf("after the abandonment: %s", problem)
		}
		if record.including(LostBlocks{Height: 10, Time: 106}).Problem(9) == "" {
			t.Error("the abandonment also covers a later loss")
		}
	}
}
