package backup

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
)

var about = Manifest{Network: "test-1", NetworkHash: crypto.Hash{1}, NodeID: "aa", Height: 7, Hash: crypto.Hash{2}, Time: time.Unix(1_800_000_000, 5).UTC()}

func quietly(int64, int64) {}

func everything(string) Way { return Copy }

// home makes a directory of files, each modified at its own time.
func home(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, filepath.FromSlash(name))
		at := time.Unix(1_700_000_000, int64(len(text)))
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600), os.Chtimes(path, at, at)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// has checks that a backup gives back some files and no others.
func has(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	b, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	to := t.TempDir()
	if err := b.Extract(t.Context(), to, everything, quietly); err != nil {
		t.Fatal(err)
	}
	back, err := list(to)
	if err != nil || len(back) != len(files) {
		t.Errorf("it gives back %v, %v", back, err)
	}
	for name, text := range files {
		if got, err := os.ReadFile(filepath.Join(to, name)); string(got) != text {
			t.Errorf("%s is %q, %v", name, got, err)
		}
	}
}

// The second backup copies what is new, and drops what is gone.
func TestOnlyWhatIsNew(t *testing.T) {
	first := map[string]string{"genesis.json": "{}", "data/a.db/1.sst": "one", "data/a.db/2.sst": "second"}
	second := map[string]string{"genesis.json": "{}", "data/a.db/2.sst": "second", "data/a.db/3.sst": "a third", "data/a.db/LOG": ""}
	dir := filepath.Join(t.TempDir(), "new", "backup")
	for _, c := range []struct {
		files  map[string]string
		copied int64
	}{{first, 11}, {first, 0}, {second, 7}} {
		_, copied, err := Write(t.Context(), dir, home(t, c.files), about, quietly)
		if err != nil || copied != c.copied {
			t.Errorf("copied %d, want %d: %v", copied, c.copied, err)
		}
		has(t, dir, c.files)
	}
	if kept, err := list(filepath.Join(dir, filesName)); err != nil || len(kept) != len(second) {
		t.Errorf("it keeps %v, %v", kept, err)
	}
	b, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	restored := t.TempDir()
	if err := b.Extract(t.Context(), restored, everything, quietly); err != nil {
		t.Fatal(err)
	}
	if _, copied, err := Write(t.Context(), dir, restored, about, quietly); err != nil || copied != 0 {
		t.Errorf("after it was given back %d bytes are new, %v", copied, err)
	}
}

// Whatever interrupts a backup, the one before is whole, and the next one goes on.
func TestInterrupted(t *testing.T) {
	before := map[string]string{"data/1.sst": "one"}
	after := map[string]string{"data/1.sst": "one", "data/2.sst": "second", "data/3.sst": "a third", "data/4.sst": "and a fourth"}
	dir := t.TempDir()
	if _, _, err := Write(t.Context(), dir, home(t, before), about, quietly); err != nil {
		t.Fatal(err)
	}
	from := home(t, after)
	ctx, cancel := context.WithCancel(t.Context())
	_, copied, err := Write(ctx, dir, from, about, func(done, all int64) {
		if 2*done > all {
			cancel()
		}
	})
	if !errors.Is(err, context.Canceled) || copied == 0 {
		t.Fatalf("copied %d, %v", copied, err)
	}
	has(t, dir, before)
	if err := os.MkdirAll(filepath.Join(dir, filesName, "data", "4.sst@1700000000000000012", "x"), 0o700); err != nil {
		t.Fatal(err)
	}
	if _, _, err := Write(t.Context(), dir, from, about, quietly); err == nil {
		t.Fatal("a file was written where none can be")
	}
	has(t, dir, before)
	if err := os.RemoveAll(filepath.Join(dir, filesName, "data", "4.sst@1700000000000000012")); err != nil {
		t.Fatal(err)
	}
	_, again, err := Write(t.Context(), dir, from, about, quietly)
	if err != nil || again != 12 {
		t.Errorf("then it copied %d, %v", again, err)
	}
	has(t, dir, after)
}

// An archive, which has a manifest too, is not taken for a backup.
func TestArchiveIsNoBackup(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, manifestName), []byte(`{"format":1,"network":"x","ranges":[]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(dir); !errors.Is(err, ErrNone) {
		t.Errorf("an archive is opened as a backup: %v", err)
	}
}

// What is no backup, or another's, or damaged, is refused and left as it is.
func TestRefuses(t *testing.T) {
	files := map[string]string{"data/1.sst": "one"}
	from := home(t, files)
	dir := t.TempDir()
	if _, err := Open(dir); !errors.Is(err, ErrNone) {
		t.Errorf("an empty directory: %v", err)
	}
	if _, _, err := Write(t.Context(), from, from, about, quietly); err == nil || !strings.Contains(err.Error(), "not empty") {
		t.Errorf("a directory with other things: %v", err)
	}
	if _, _, err := Write(t.Context(), dir, from, about, quietly); err != nil {
		t.Fatal(err)
	}
	other := about
	other.NodeID = "bb"
	if _, _, err := Write(t.Context(), dir, from, other, quietly); err == nil || !strings.Contains(err.Error(), "a directory of its own") {
		t.Errorf("another node's: %v", err)
	}
	has(t, dir, files)
	b, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, b.Files[0].copyName()), []byte("two"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, way := range []Way{Copy, Link} {
		err := b.Extract(t.Context(), t.TempDir(), func(string) Way { return way }, quietly)
		if err == nil || !strings.Contains(err.Error(), "damaged") {
			t.Errorf("a damaged copy, %d: %v", way, err)
		}
	}
	manifest := filepath.Join(dir, manifestName)
	for text, want := range map[string]string{
		"{": "no backup's manifest", `{"format":2}`: "newer tally", `{"format":1,"files":[{"path":"../x"}]}`: "outside",
	} {
		if err := os.WriteFile(manifest, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := Open(dir); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// The manifest and the names of the copies are as the package says.
func TestFormat(t *testing.T) {
	dir := t.TempDir()
	if _, _, err := Write(t.Context(), dir, home(t, map[string]string{"data/1.sst": "one"}), about, quietly); err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(filepath.Join(dir, manifestName))
	if err != nil {
		t.Fatal(err)
	}
	want, err := os.ReadFile("testdata/format1.golden")
	if err != nil || string(got) != string(want) {
		t.Errorf("%v; got\n%s", err, got)
	}
	if _, err := os.Stat(filepath.Join(dir, "files/data/1.sst@1700000000000000003")); err != nil {
		t.Error(err)
	}
}
