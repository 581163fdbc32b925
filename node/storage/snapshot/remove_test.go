//go:build long

package snapshot

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestRemovingASnapshotKeepsUnrelatedFiles(t *testing.T) {
	dir, link := t.TempDir(), filepath.Join(t.TempDir(), "link")
	names := []string{manifestName, fileName(stateStream, 0), fileName(proofStream, 1) + ".new", "notes.txt"}
	err := os.Symlink(dir, link)
	for _, name := range names {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		path string
		left int
	}{{"", len(names)}, {link, len(names)}, {dir, 1}, {dir, 1}} {
		err := Remove(step.path)
		if left, _ := os.ReadDir(dir); err != nil || len(left) != step.left {
			t.Errorf("removing %q leaves %v, %v", step.path, left, err)
		}
	}
	if err := errors.Join(os.Remove(filepath.Join(dir, "notes.txt")), Remove(dir)); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the empty directory remains: %v", err)
	}
}
