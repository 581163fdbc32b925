package archive

import (
	"errors"
	"path/filepath"
	"testing"
)

// outdated returns the writer of an archive with blocks 1 to 30 whose manifest ends at block 10,
// like a copy made with rsync --ignore-existing.
func outdated(t *testing.T, c *chain) *Writer {
	t.Helper()
	w := writer(t.TempDir(), c)
	extend(t, w, 10, 10)
	old := manifest(t, w.Dir)
	extend(t, w, 30, 30)
	put(t, w.Dir, manifestName, old)
	return w
}

func TestArchiveHeightIncludesFilesThatTheManifestDoesNotList(t *testing.T) {
	dir := outdated(t, newChain(t, 1, 31)).Dir
	for _, stray := range []string{"blocks-000000000031-000000000040.gz.new", "blocks-31-40.gz", "blocks-000000000031-000000009000.gz"} {
		put(t, dir, stray, "")
	}
	if last, err := LastHeight(dir); last != 30 || err != nil {
		t.Errorf("outdated manifest: %d, %v", last, err)
	}
	damage(t, dir, manifestName, half)
	if last, err := LastHeight(dir); err == nil {
		t.Errorf("damaged manifest: %d", last)
	}
	for _, dir := range []string{t.TempDir(), filepath.Join(dir, "missing")} {
		if last, err := LastHeight(dir); !errors.Is(err, ErrNone) {
			t.Errorf("%s: %d, %v", dir, last, err)
		}
	}
}
