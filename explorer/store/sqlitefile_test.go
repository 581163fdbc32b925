package store

import (
	"database/sql"
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestSymbolicLinkSharesTheWriteLockOfItsTarget(t *testing.T) {
	link, target := filepath.Join(t.TempDir(), "link.db"), filepath.Join(t.TempDir(), "real.db")
	if err := os.Symlink(target, link); err != nil { // the target does not exist yet
		t.Fatal(err)
	}
	for _, c := range []struct {
		path string
		want error
	}{{link, nil}, {target, ErrBusy}} {
		s, err := Open(t.Context(), c.path)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		w, err := s.Writer(t.Context())
		if err == nil {
			defer w.Close()
		}
		if !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", c.path, err, c.want)
		}
	}
}

func TestOnlyItsOwnerCanReadANewSQLiteFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "explorer.db")
	for _, want := range []os.FileMode{0o600, 0o640} { // an operator's later choice is kept
		s, err := Open(t.Context(), path)
		if err != nil {
			t.Fatal(err)
		}
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != want {
			t.Errorf("%v, want mode %v: %v", info, want, err)
		}
		if err := errors.Join(s.Close(), os.Chmod(path, 0o640)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestNewSQLiteFileGetsSmallPagesAndAnExistingOneKeepsItsOwn(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "explorer.db")
	for i, c := range []struct {
		name, before               string
		pageBytes, checkpointPages int
	}{
		{"new", "", 1024, 64_000},
		{"converted to 4 KiB", "PRAGMA journal_mode = DELETE; PRAGMA page_size = 4096; VACUUM", 4096, 16_000},
		{"4 KiB in WAL mode", "", 4096, 16_000},
	} {
		if c.before != "" {
			db, err := sql.Open("sqlite", path)
			if err != nil {
				t.Fatal(err)
			}
			_, err = db.Exec(c.before)
			if err := errors.Join(err, db.Close()); err != nil {
				t.Fatal(err)
			}
		}
		s, err := Open(t.Context(), path)
		if err != nil {
			t.Fatal(err)
		}
		w, err := s.Writer(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		var mode string
		var pageBytes, checkpointPages, opened int
		w.Add(Counts, "opened", int64(1))
		err = errors.Join(
			w.Flush(t.Context()),
			w.QueryRow(t.Context(), "PRAGMA wal_autocheckpoint").Scan(&checkpointPages),
			s.QueryRow(t.Context(), "PRAGMA journal_mode").Scan(&mode),
			s.QueryRow(t.Context(), "PRAGMA page_size").Scan(&pageBytes),
			s.QueryRow(t.Context(), "SELECT value FROM counts WHERE name = 'opened'").Scan(&opened),
			w.Close(), s.Close())
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		if mode != "wal" || pageBytes != c.pageBytes || checkpointPages != c.checkpointPages {
			t.Errorf("%s: mode %s, pages of %d bytes and a checkpoint after %d; want wal, %d and %d",
				c.name, mode, pageBytes, checkpointPages, c.pageBytes, c.checkpointPages)
		}
		if opened != i+1 {
			t.Errorf("%s: the database has %d of %d writes", c.name, opened, i+1)
		}
	}
}
