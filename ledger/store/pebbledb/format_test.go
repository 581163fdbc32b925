package pebbledb

import (
	"bytes"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	pebblev1 "github.com/cockroachdb/pebble"
	"github.com/cockroachdb/pebble/v2/vfs"
)

func noErrors(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// oldDatabase creates a database named "x" with Pebble v1.
func oldDatabase(t *testing.T, version pebblev1.FormatMajorVersion) (dir string, want twin) {
	dir, want = t.TempDir(), twin{}
	want.fillOld(t, seeded(t), dir, &pebblev1.Options{FormatMajorVersion: version})
	return dir, want
}

// wantOpens opens the database for writing, checks its format and content, and returns MayLackKeys.
func wantOpens(t *testing.T, dir string, want twin) bool {
	t.Helper()
	db, err := Open("x", dir, 0)
	noErrors(t, err)
	noErrors(t, compactAll(t, db), want.compare(t, "Pebble v2", db), db.Close())
	if HasOldFormat("x", dir) || string(imageOf(t, vfs.Default, dir)[currentFile]) != raisedCurrent {
		t.Error("the format has not been raised")
	}
	return db.MayLackKeys()
}

func wantOpensWithV1(t *testing.T, dir string, want twin, readOnly bool) {
	t.Helper()
	p, err := pebblev1.Open(databasePath("x", dir), &pebblev1.Options{Logger: fatalLogger{}, ReadOnly: readOnly})
	noErrors(t, err)
	it, err := p.NewIter(nil)
	noErrors(t, err)
	got := twin{}
	for it.First(); it.Valid(); it.Next() {
		got[string(it.Key())] = string(it.Value())
	}
	noErrors(t, it.Close(), p.Close())
	if !maps.Equal(got, want) {
		t.Error("Pebble v1 reads other data")
	}
}

// An interrupted migration of an earlier release can have left any format.
func TestEveryOldFormatIsReadUnchangedAndSurvivesUpgradesAndDowngrades(t *testing.T) {
	for version := pebblev1.FormatMostCompatible; version <= pebblev1.FormatFlushableIngest; version++ {
		dir, want := oldDatabase(t, version)
		before := imageOf(t, vfs.Default, dir)
		noErrors(t, Inspect("x", dir, func(db *DB) error { return want.compare(t, "read-only", db) }))
		if !maps.EqualFunc(before, imageOf(t, vfs.Default, dir), bytes.Equal) {
			t.Errorf("format %d: reading changed the files", version)
		}
		for range 2 {
			if !wantOpens(t, dir, want) || wantOpens(t, dir, want) {
				t.Errorf("format %d: keys must be in doubt only at the first opening after Pebble v1", version)
			}
			wantOpensWithV1(t, dir, want, false)
		}
	}
}

func TestNewerFormatIsRefusedButNotCalledCorrupt(t *testing.T) {
	dir, _ := oldDatabase(t, pebblev1.FormatNewest)
	_, err := Open("x", dir, 0)
	if _, damaged := errors.AsType[*FailedError](err); damaged || !errors.Is(err, errNewerFormat) {
		t.Error(err)
	}
}

// If pebble's marker files are missing, Open must fail without deleting data.
func TestOpenFailsWithoutDeletingDataIfAMarkerFileIsMissing(t *testing.T) {
	migrated, want := oldDatabase(t, 1)
	copied := t.TempDir()
	db, err := Open("x", migrated, 0)
	noErrors(t, err)
	noErrors(t, db.Checkpoint(filepath.Join(copied, "x.db")), db.Close())
	for _, dir := range []string{migrated, copied} {
		markers, _ := filepath.Glob(filepath.Join(dir, "x.db", "marker.*"))
		if len(markers) != 2 {
			t.Fatalf("markers: %v", markers)
		}
		for _, lost := range [][]string{markers[:1], markers[1:], markers} {
			for _, marker := range lost {
				noErrors(t, os.Remove(marker))
			}
			if _, err := Open("x", dir, 0); err == nil {
				t.Fatalf("the database opens without %s", lost)
			}
			for _, marker := range lost {
				noErrors(t, os.WriteFile(marker, nil, 0o600))
			}
		}
		wantOpens(t, dir, want)
	}
}

// cutting is a file system for simulating power cuts. It calls cut after each change to pebble's CURRENT or marker
// files, and passes the files created since the last directory sync.
type cutting struct {
	vfs.FS
	unsynced []string
	cut      func(unsynced []string)
}

func (c *cutting) after(path string, err error) error {
	if name := filepath.Base(path); name == "CURRENT" || strings.HasPrefix(name, "marker.") {
		c.cut(c.unsynced)
	}
	return err
}

func (c *cutting) Create(path string, category vfs.DiskWriteCategory) (vfs.File, error) {
	c.unsynced = append(c.unsynced, filepath.Base(path))
	file, err := c.FS.Create(path, category)
	return file, c.after(path, err)
}

func (c *cutting) Remove(path string) error     { return c.after(path, c.FS.Remove(path)) }
func (c *cutting) Rename(from, to string) error { return c.after(to, c.FS.Rename(from, to)) }

func (c *cutting) OpenDir(path string) (vfs.File, error) {
	dir, err := c.FS.OpenDir(path)
	return cuttingDir{dir, c}, err
}

type cuttingDir struct {
	vfs.File
	disk *cutting
}

func (d cuttingDir) Sync() error {
	d.disk.unsynced = nil
	return nil
}

// At each step of the migration, the test copies the database twice. One copy has all files, as after a process crash.
// The other lacks newly created, unsynced files, as after a power loss. Both copies must open.
func TestDatabaseFormatUpgradeSurvivesPowerLossAtEveryStep(t *testing.T) {
	dir, want := oldDatabase(t, 1)
	var images []string
	capture := func(lost []string) {
		image := t.TempDir()
		entries, err := os.ReadDir(filepath.Join(dir, "x.db"))
		noErrors(t, err, os.Mkdir(filepath.Join(image, "x.db"), 0o700))
		for _, e := range entries {
			content, err := os.ReadFile(filepath.Join(dir, "x.db", e.Name()))
			if !errors.Is(err, os.ErrNotExist) && !slices.Contains(lost, e.Name()) { // obsolete files are deleted in the background
				noErrors(t, err, os.WriteFile(filepath.Join(image, "x.db", e.Name()), content, 0o600))
			}
		}
		images = append(images, image)
	}
	o := options(1 << 20)
	o.DisableAutomaticCompactions = true
	o.FS = files{&cutting{FS: vfs.Default, cut: func(unsynced []string) { capture(nil); capture(unsynced) }}}
	db, err := open("x", dir, o)
	noErrors(t, err)
	noErrors(t, db.Close())
	if len(images) < 2*5 {
		t.Fatalf("only %d images", len(images))
	}
	for _, image := range images {
		wantOpensWithV1(t, image, want, true)
		wantOpens(t, image, want)
	}
}
