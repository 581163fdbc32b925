package store

import (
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
