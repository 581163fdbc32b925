package pebbledb

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble"
	"github.com/cockroachdb/pebble/vfs"
)

func noErrors(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// oldDatabase creates a database named "x" in pebble's oldest format. One key is in an SSTable, and one is in the
// write-ahead log.
func oldDatabase(t *testing.T) (dir string) {
	dir = t.TempDir()
	p, err := pebble.Open(filepath.Join(dir, "x.db"), &pebble.Options{})
	noErrors(t, err)
	noErrors(t, p.Set([]byte("a"), []byte("a"), nil), p.Compact([]byte("a"), []byte("b"), false), p.Set([]byte("b"), []byte("b"), nil), p.Close())
	return dir
}

// wantFormat checks that db has the given format version and contains the keys that oldDatabase wrote. It then closes
// db.
func wantFormat(t *testing.T, db *DB, want pebble.FormatMajorVersion) {
	t.Helper()
	if got := db.pebble.FormatMajorVersion(); got != want {
		t.Errorf("the format is %d, want %d", got, want)
	}
	for _, key := range []string{"a", "b"} {
		if value, err := db.Get([]byte(key)); string(value) != key {
			t.Errorf("key %s: %q, %v", key, value, err)
		}
	}
	noErrors(t, db.Close())
}

func TestOpenAndCheckpointPreserveThePebbleFormatVersion(t *testing.T) {
	for _, want := range []pebble.FormatMajorVersion{pebble.FormatMostCompatible, format} {
		dir, copied := oldDatabase(t), t.TempDir()
		db, err := Open("x", dir, 0)
		noErrors(t, err)
		if want == format {
			noErrors(t, db.RaiseFormat())
		}
		noErrors(t, db.Checkpoint(filepath.Join(copied, "x.db")))
		wantFormat(t, db, want)
		for _, open := range []func(name, dir string) (*DB, error){OpenReadOnly, OpenAtRest} {
			db, err := open("x", copied)
			noErrors(t, err)
			wantFormat(t, db, want)
		}
	}
}

// If pebble's marker files are missing, Open must fail without deleting data. The test includes a checkpoint, because
// checkpoints also lack the CURRENT file.
func TestOpenFailsWithoutDeletingDataIfAMarkerFileIsMissing(t *testing.T) {
	migrated, copied := oldDatabase(t), t.TempDir()
	db, err := Open("x", migrated, 0)
	noErrors(t, err)
	noErrors(t, db.RaiseFormat(), db.Checkpoint(filepath.Join(copied, "x.db")), db.Close())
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
		db, err = Open("x", dir, 0)
		noErrors(t, err)
		wantFormat(t, db, format)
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

func (c *cutting) Create(path string) (vfs.File, error) {
	c.unsynced = append(c.unsynced, filepath.Base(path))
	file, err := c.FS.Create(path)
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

// At each step of RaiseFormat, the test copies the database twice. One copy has all files, as after a process crash.
// The other lacks newly created, unsynced files, as after a power loss. Both copies must open.
func TestDatabaseFormatUpgradeSurvivesPowerLossAtEveryStep(t *testing.T) {
	dir := oldDatabase(t)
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
	noErrors(t, db.RaiseFormat(), db.Close())
	if len(images) < 4*int(format-1) {
		t.Fatalf("only %d images", len(images))
	}
	for _, image := range images {
		db, err := Open("x", image, 0)
		noErrors(t, err)
		noErrors(t, db.RaiseFormat())
		wantFormat(t, db, format)
	}
}
