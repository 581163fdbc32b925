package archive

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

const (
	secondFile = "blocks-000000000011-000000000020.gz"
	thirdFile  = "blocks-000000000021-000000000030.gz"
)

func remove(t *testing.T, dir, name string) {
	t.Helper()
	if err := os.Remove(filepath.Join(dir, name)); err != nil {
		t.Fatal(err)
	}
}

func contents(t *testing.T, dir string) map[string]string {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for _, entry := range entries {
		text, err := os.ReadFile(filepath.Join(dir, entry.Name()))
		if err != nil {
			t.Fatal(err)
		}
		files[entry.Name()] = string(text)
	}
	return files
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want an error with %q", err, text)
	}
}

// The writer rebuilds a missing or damaged archive file from the node's blocks. If those are pruned, it returns an error.
func TestWriterRepairsArchiveFilesFromRetainedBlocks(t *testing.T) {
	c := newChain(t, 1, 41)
	for fault, apply := range map[string]func(dir string){
		"missing": func(dir string) { remove(t, dir, secondFile) },
		"damaged": func(dir string) { damage(t, dir, secondFile, half) },
	} {
		for name, run := range map[string]func(*Writer) error{
			"create":  func(w *Writer) error { _, err := w.ExtendAll(30); return err },
			"pruning": func(w *Writer) error { return w.Confirm(15, 22) },
		} {
			t.Run(fault+" "+name, func(t *testing.T) {
				c.base = 0
				w := writer(t.TempDir(), c)
				extend(t, w, 30, 30)
				if err := w.Confirm(11, 14); err != nil {
					t.Fatal(err)
				}
				intact := contents(t, w.Dir)
				apply(w.Dir)
				if err := run(w); err != nil || !maps.Equal(contents(t, w.Dir), intact) {
					t.Errorf("not repaired: %v", err)
				}
				apply(w.Dir)
				c.base = 15
				wantError(t, run(w), secondFile)
				if sealed, err := w.ExtendAll(40); sealed != 40 || err == nil {
					t.Errorf("new blocks must be sealed despite the reported gap: %d, %v", sealed, err)
				}
			})
		}
	}
}

// A node on a different fork must not modify the archive, even to replace a missing file. This holds whether the node is
// behind the archive or ahead of it.
func TestNodeOnAnotherForkCannotModifyTheArchive(t *testing.T) {
	c, other := newChain(t, 1, 31), newChain(t, 2, 41)
	for _, lost := range []string{"", secondFile, thirdFile, manifestName} {
		w := writer(t.TempDir(), c)
		extend(t, w, 30, 30)
		if lost != "" {
			remove(t, w.Dir, lost)
		}
		before := contents(t, w.Dir)
		w.Chain = other
		_, behind := w.ExtendAll(3)
		_, ahead := w.ExtendAll(40)
		for _, err := range []error{behind, ahead, w.Confirm(11, 20)} {
			wantError(t, err, "different histories")
		}
		if !maps.Equal(contents(t, w.Dir), before) {
			t.Errorf("without %q, the archive was changed", lost)
		}
	}
}

func TestOpenValidatesFilesMissingFromTheManifest(t *testing.T) {
	c := newChain(t, 1, 31)
	complete, foreign := writer(t.TempDir(), c), writer(t.TempDir(), newChain(t, 2, 31))
	extend(t, complete, 30, 30)
	extend(t, foreign, 30, 30)
	for name, test := range map[string]struct {
		change func(dir string)
		want   string // expected error text; empty for success
	}{
		"newer files":            {func(string) {}, ""},
		"no manifest":            {func(dir string) { remove(t, dir, manifestName) }, ""},
		"a superseded file":      {func(dir string) { put(t, dir, "blocks-000000000011-000000000014.gz", "") }, ""},
		"a gap":                  {func(dir string) { remove(t, dir, secondFile) }, "blocks before it are missing"},
		"a partial file":         {func(dir string) { damage(t, dir, thirdFile, half) }, thirdFile + " is truncated"},
		"another history's file": {func(dir string) { put(t, dir, thirdFile, contents(t, foreign.Dir)[thirdFile]) }, "different history"},
	} {
		t.Run(name, func(t *testing.T) {
			w := outdated(t, c)
			test.change(w.Dir)
			a, err := Open(w.Dir)
			if test.want != "" {
				wantError(t, err, test.want)
				_, err = w.Extend(30)
				wantError(t, err, test.want)
				return
			}
			if err != nil || !slices.Equal(a.Ranges, mustOpen(t, complete.Dir).Ranges) {
				t.Fatalf("%+v, %v", a, err)
			}
			if extend(t, w, 30, 30); manifest(t, w.Dir) != manifest(t, complete.Dir) {
				t.Error("the writer did not update the manifest")
			}
		})
	}
}

func mustOpen(t *testing.T, dir string) *Archive {
	t.Helper()
	a, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// An empty archive created by release 0.2.0 contains only genesis.json, and the writer must accept it. The writer also
// removes temporary files left by killed writers, and keeps unrelated files.
func TestArchiveWriterRemovesLeftoverTemporaryFiles(t *testing.T) {
	w := writer(t.TempDir(), newChain(t, 1, 11))
	w.MayStart = false
	put(t, w.Dir, genesisName, string(w.Genesis))
	for _, name := range []string{secondFile + ".new", ".tally-tmp-" + strings.Repeat("A", 26), "notes.new"} {
		put(t, w.Dir, name, "")
	}
	extend(t, w, 10, 10)
	want := []string{"blocks-000000000001-000000000010.gz", genesisName, "lock", manifestName, "notes.new"}
	if got := slices.Sorted(maps.Keys(contents(t, w.Dir))); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// metrics returns the archive's "failing" and "height" gauges, separated by a space.
func metrics(t *testing.T, k *Keeper) string {
	t.Helper()
	registry := prometheus.NewRegistry()
	registry.MustRegister(k)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint(families[0].Metric[0].Gauge.GetValue(), families[1].Metric[0].Gauge.GetValue())
}

func TestArchivingFailsWhileItsVolumeIsUnmounted(t *testing.T) {
	c := newChain(t, 1, 31)
	known := KnownIn(t.TempDir())
	dir := filepath.Join(t.TempDir(), "volume")
	start := func() *Keeper { return NewKeeper(writer(dir, c), known, slog.New(slog.DiscardHandler)) }
	running := start()
	if running.extend(t.Context(), 10); metrics(t, running) != "0 10" {
		t.Errorf("first start: %s", metrics(t, running))
	}
	if err := errors.Join(os.Rename(dir, dir+".away"), os.Mkdir(dir, 0o700)); err != nil {
		t.Fatal(err)
	}
	for k, want := range map[*Keeper]string{running: "1 10", start(): "1 0"} {
		if !k.due(10) {
			t.Error("the unmount goes unnoticed")
		}
		k.extend(t.Context(), 20)
		if files := contents(t, dir); len(files) > 0 || k.Sealed() != 0 || metrics(t, k) != want {
			t.Errorf("%d files, sealed %d, metrics %s", len(files), k.Sealed(), metrics(t, k))
		}
	}
	wantError(t, start().Confirm(1, 10), "mount its volume")
	if err := errors.Join(os.Remove(dir), os.Rename(dir+".away", dir)); err != nil {
		t.Fatal(err)
	}
	if running.extend(t.Context(), 30); running.Sealed() != 30 || metrics(t, running) != "0 30" {
		t.Errorf("mounted again: sealed %d, metrics %s", running.Sealed(), metrics(t, running))
	}
}
