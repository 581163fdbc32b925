package archive

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/ledger"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// unnoticed calls change and then restores the modification time of path, so that path appears unmodified.
func unnoticed(t *testing.T, path string, change func()) {
	t.Helper()
	before := stat(path).ModTime()
	change()
	must(t, os.Chtimes(path, before, before))
}

func TestUnchangedManifestIsNotReadAgain(t *testing.T) {
	c := newChain(t, 1, 31)
	w := writer(t.TempDir(), c)
	extend(t, w, 20, 20)
	unnoticed(t, filepath.Join(w.Dir, manifestName), func() {
		put(t, w.Dir, manifestName, strings.Repeat("?", len(manifest(t, w.Dir))))
	})
	must(t, w.Confirm(1, 20))
	extend(t, w, 30, 30)
	must(t, check(t, w.Dir, c))
}

func TestArchiveCheckFailsIfTheArchiveWasDamagedSinceTheLastCheck(t *testing.T) {
	c := newChain(t, 1, 31)
	short, foreign := writer(t.TempDir(), c), writer(t.TempDir(), newChain(t, 2, 31))
	extend(t, short, 10, 10)
	extend(t, foreign, 30, 30)
	mount := func(other string) func(string) {
		return func(dir string) {
			unnoticed(t, dir, func() { must(t, os.Rename(dir, dir+".away"), os.CopyFS(dir, os.DirFS(other))) })
		}
	}
	for want, change := range map[string]func(dir string){
		"mount its volume":               mount(t.TempDir()),
		"has blocks 1 to 10":             mount(short.Dir),
		"different histories":            mount(foreign.Dir),
		"manifest.json: it is truncated": func(dir string) { damage(t, dir, manifestName, half) },
		secondFile + " is truncated":     func(dir string) { damage(t, dir, secondFile, half) },
		secondFile + " is missing":       func(dir string) { unnoticed(t, dir, func() { remove(t, dir, secondFile) }) },
	} {
		c.base = 0
		w := writer(filepath.Join(t.TempDir(), "volume"), c)
		extend(t, w, 30, 30)
		must(t, w.Confirm(11, 14))
		c.base = 15
		change(w.Dir)
		wantError(t, w.Confirm(15, 18), want)
		wantError(t, w.Confirm(15, 18), want)
	}
}

func TestWriterAppendsAfterTheBlocksThatAnotherWriterAdded(t *testing.T) {
	c := newChain(t, 1, 31)
	w := writer(t.TempDir(), c)
	extend(t, w, 10, 10)
	_, err := writer(w.Dir, c).ExtendAll(14)
	extend(t, w, 30, 30)
	must(t, err, check(t, w.Dir, c))
	if r := mustOpen(t, w.Dir).Ranges; len(r) != 4 || r[2].First != 15 {
		t.Errorf("the ranges are %+v", r)
	}
}

func TestDeletedFileIsDetectedEvenIfTheDirectoryMtimeIsUnchanged(t *testing.T) {
	w := writer(t.TempDir(), newChain(t, 1, 11))
	extend(t, w, 10, 10)
	a := mustOpen(t, w.Dir)
	var last Range
	for height := ledger.Height(11); len(a.Ranges) < sweepFiles+5; height++ { // adds placeholder files that are never read
		last = Range{First: height, Last: height, Bytes: 1}
		a.Ranges = append(a.Ranges, last)
		put(t, w.Dir, last.fileName(), "")
	}
	must(t, atomicfile.Write(filepath.Join(w.Dir, manifestName), 0o600, a.encode))
	extend(t, w, 10, 10)
	unnoticed(t, w.Dir, func() { remove(t, w.Dir, last.fileName()) })
	extend(t, w, 10, 10)
	for range 3 { // each call checks only some of the files, but must keep reporting the missing one
		_, err := w.Extend(10)
		wantError(t, err, last.fileName()+" is missing")
	}
	put(t, w.Dir, last.fileName(), "")
	must(t, os.Chtimes(w.Dir, time.Time{}, time.Unix(1, 0))) // the file system's clock may not have advanced
	extend(t, w, 10, 10)
}
