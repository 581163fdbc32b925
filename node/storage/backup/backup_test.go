package backup

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/crypto"
)

var about = Manifest{Network: "test-1", NetworkHash: crypto.Hash{1}, NodeID: "aa", Height: 7, Hash: crypto.Hash{2}, Time: time.Unix(1_800_000_000, 5).UTC()}

func quietly(string) {}

func everything(string) Method { return Copy }

// home creates a directory with the given files. Each file's modification time is derived from its length.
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

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func write(ctx context.Context, dir, source string, verdict error, progress Progress) (copied int64, err error) {
	w, err := NewWriter(dir)
	if err != nil {
		return 0, err
	}
	_, copied, err = w.Write(ctx, source, about, func() error { return verdict }, progress)
	return copied, errors.Join(err, w.Close())
}

func backUp(t *testing.T, dir string, files map[string]string) (copied int64) {
	t.Helper()
	copied, err := write(t.Context(), dir, home(t, files), nil, quietly)
	must(t, err)
	return copied
}

// contents returns the regular files under dir.
func contents(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		text, err := os.ReadFile(within(dir, name))
		files[name] = string(text)
		return err
	}))
	return files
}

func extract(t *testing.T, open func(string) (*Backup, error), dir string) (map[string]string, error) {
	b, err := open(dir)
	if err != nil {
		return nil, err
	}
	to := t.TempDir()
	err = b.Extract(t.Context(), to, everything, quietly)
	return contents(t, to), err
}

// restores checks that the backup returned by open extracts to exactly the wanted files.
func restores(t *testing.T, open func(string) (*Backup, error), dir string, want map[string]string) {
	t.Helper()
	if got, err := extract(t, open, dir); err != nil || !maps.Equal(got, want) {
		t.Errorf("restored %v, want %v: %v", got, want, err)
	}
}

var (
	first  = map[string]string{"genesis.json": "{}", "data/a.db/1.sst": "one", "data/old/x": "x"}
	second = map[string]string{"genesis.json": "{}", "data/a.db/2.sst": "second"}
	third  = map[string]string{"genesis.json": "{}", "data/a.db/2.sst": "second", "data/a.db/3.sst": "a third"}
)

const storedFirst, storedSecond = "files/data/a.db/1.sst@1700000000000000003", "files/data/a.db/2.sst@1700000000000000006"

func TestBackupCopiesOnlyNewFilesAndKeepsThePreviousBackup(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new", "backup")
	var previous map[string]string
	for i, c := range []struct {
		files  map[string]string
		copied int64
		stored int
	}{{first, 6, 3}, {first, 0, 3}, {second, 6, 4}, {third, 7, 3}} {
		if copied := backUp(t, dir, c.files); copied != c.copied {
			t.Errorf("backup %d copied %d bytes, want %d", i, copied, c.copied)
		}
		if stored := contents(t, filepath.Join(dir, filesName)); len(stored) != c.stored {
			t.Errorf("backup %d left %v", i, stored)
		}
		restores(t, Open, dir, c.files)
		if previous != nil {
			restores(t, OpenPrevious, dir, previous)
		}
		previous = c.files
	}
	b, err := Open(dir)
	must(t, err)
	restored := t.TempDir()
	must(t, b.Extract(t.Context(), restored, everything, quietly))
	if copied, err := write(t.Context(), dir, restored, nil, quietly); err != nil || copied != 0 {
		t.Errorf("a backup of the restored files copied %d bytes: %v", copied, err)
	}
}

// If rsync copies the directory while a backup runs, the copy can have a manifest that is newer or older than its files.
// In both cases, the earlier backup must be restorable from the copy.
func TestDirectoryCopiedDuringABackupIsRestorable(t *testing.T) {
	dir := t.TempDir()
	backUp(t, dir, first)
	before := contents(t, dir)
	backUp(t, dir, second)
	after := contents(t, dir)
	before[manifestName], after[manifestName] = after[manifestName], before[manifestName]
	restores(t, OpenPrevious, home(t, before), first)
	restores(t, Open, home(t, after), first)
}

func TestInterruptedBackupResumes(t *testing.T) {
	for _, existing := range []map[string]string{nil, first} {
		dir := t.TempDir()
		if existing != nil {
			backUp(t, dir, existing)
		}
		ctx, cancel := context.WithCancel(t.Context())
		_, err := write(ctx, dir, home(t, third), nil, func(status string) {
			if strings.HasPrefix(status, "Copying") {
				cancel()
			}
		})
		cancel()
		if !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
		if existing != nil {
			restores(t, Open, dir, existing)
		}
		if copied := backUp(t, dir, third); copied > 9 {
			t.Errorf("the second attempt copied %d bytes", copied)
		}
		restores(t, Open, dir, third)
	}
}

// A backup that fails verification must not damage the two previous backups. Its corrupt file has the same path, size and
// modification time as a good file that is already stored.
func TestBackupThatFailsVerificationKeepsTheTwoPreviousBackups(t *testing.T) {
	dir, corrupt := t.TempDir(), errors.New("corrupt")
	backUp(t, dir, first)
	backUp(t, dir, second)
	if _, err := write(t.Context(), dir, home(t, map[string]string{"data/a.db/2.sst": "sXcond"}), corrupt, quietly); !errors.Is(err, corrupt) {
		t.Fatal(err)
	}
	restores(t, Open, dir, second)
	restores(t, OpenPrevious, dir, first)
	backUp(t, dir, second)
	if stored := contents(t, filepath.Join(dir, filesName)); len(stored) != len(second) {
		t.Errorf("the next backup left %v", stored)
	}
}

func TestDamagedFileIsDetectedAndRepaired(t *testing.T) {
	for name, damage := range map[string]func(string) error{
		"changed": func(file string) error { return os.WriteFile(file, []byte("sXcond"), 0o600) },
		"missing": os.Remove,
	} {
		dir := t.TempDir()
		backUp(t, dir, second)
		must(t, damage(within(dir, storedSecond)))
		if got, err := extract(t, Open, dir); !errors.Is(err, ErrDamaged) || got["data/a.db/2.sst"] != "" {
			t.Errorf("%s: extracted %v: %v", name, got, err)
		}
		b, err := Open(dir)
		must(t, err)
		if err := b.Extract(t.Context(), t.TempDir(), func(string) Method { return Link }, quietly); !errors.Is(err, ErrDamaged) {
			t.Errorf("%s, linked: %v", name, err)
		}
		backUp(t, dir, third)
		restores(t, Open, dir, third)
		restores(t, OpenPrevious, dir, second)
	}
}

func TestBackupKeepsUnrelatedFiles(t *testing.T) {
	dir := home(t, map[string]string{"lost+found/#12": "orphan"})
	backUp(t, dir, first)
	foreign := map[string]string{"files/lease.txt": "a", "files/data/old/mail@1": "b", "check/notes": "c", storedSecond: "d"}
	for name, text := range foreign {
		must(t, os.MkdirAll(filepath.Dir(within(dir, name)), 0o700), os.WriteFile(within(dir, name), []byte(text), 0o600))
	}
	for range 3 {
		backUp(t, dir, second)
	}
	restores(t, Open, dir, second)
	left := contents(t, dir)
	for name, text := range foreign {
		if left[name] != text {
			t.Errorf("%s is now %q", name, left[name])
		}
	}
	if _, kept := left[storedFirst]; kept {
		t.Error("an obsolete file was kept")
	}
}

func TestBackupDoesNotFollowSymlinks(t *testing.T) {
	dir, elsewhere := t.TempDir(), filepath.Join(t.TempDir(), "moved")
	backUp(t, dir, first)
	linked := within(dir, "files/data/old")
	must(t, os.Rename(linked, elsewhere), os.Symlink(elsewhere, linked))
	if _, err := write(t.Context(), dir, home(t, first), nil, quietly); err == nil || !strings.Contains(err.Error(), "is a link") {
		t.Errorf("writing through a link: %v", err)
	}
	backUp(t, dir, second)
	backUp(t, dir, second)
	if left := contents(t, elsewhere); len(left) != 1 {
		t.Errorf("the link's target now has %v", left)
	}
}

func TestBackupRefusesToWriteToADirectoryWithUnrecognizedContents(t *testing.T) {
	for _, c := range []struct {
		files map[string]string
		want  string
	}{
		{map[string]string{"files/contracts/lease.txt": "text"}, "not empty"},
		{map[string]string{storedFirst: "one", journalName: `{"first":false}`}, "not empty"},     // the manifest was lost
		{map[string]string{manifestName: `{"format":1,"network":"x","ranges":[]}`}, "not empty"}, // a block archive, not a backup
		{map[string]string{manifestName: "{"}, "not a valid backup manifest"},
		{map[string]string{manifestName: `{"format":2}`}, "newer tally"},
		{map[string]string{manifestName: `{"format":1,"files":[{"path":"../x"}]}`}, "outside"},
		{map[string]string{manifestName: `{"format":1,"files":[{"path":"x"}],"previous":{"files":[{"path":"../x"}]}}`}, "outside"},
		{map[string]string{journalName: `{"first":true,"files":["files/../../x@1"]}`}, "not a stored file"},
	} {
		dir := home(t, c.files)
		if _, err := NewWriter(dir); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v: got %v, want %q", c.files, err, c.want)
		}
		if left := contents(t, dir); !maps.Equal(left, c.files) {
			t.Errorf("%v became %v", c.files, left)
		}
	}
}

func TestConcurrentBackupToTheSameDirectoryIsRefused(t *testing.T) {
	dir := t.TempDir()
	w, err := NewWriter(dir)
	must(t, err)
	if _, err := NewWriter(dir); err == nil || !strings.Contains(err.Error(), "another backup") {
		t.Errorf("a concurrent writer: %v", err)
	}
	must(t, w.Close())
	backUp(t, dir, first)
}

func TestDirectoriesAreSyncedBeforeTheManifest(t *testing.T) {
	dir, original := t.TempDir(), syncDir
	t.Cleanup(func() { syncDir = original })
	var synced []string
	syncDir = func(name string) error {
		if _, err := Open(dir); errors.Is(err, ErrNone) {
			synced = append(synced, name)
		}
		return original(name)
	}
	backUp(t, dir, second)
	for _, name := range []string{".", "files", "files/data", "files/data/a.db"} {
		if !slices.Contains(synced, within(dir, name)) {
			t.Errorf("%s was not synced", name)
		}
	}
}

func TestOnlyAbandonedScratchDirectoriesAreRemoved(t *testing.T) {
	abandoned := scratchPrefix + strings.Repeat("A", 26)
	b := &Backup{Dir: home(t, map[string]string{abandoned + "/" + lockName: "", abandoned + "/home/x": "x", "check/notes": "mine"})}
	busy, removeBusy, err := b.Scratch()
	must(t, err, os.WriteFile(filepath.Join(busy, "work"), nil, 0o600))
	_, remove, err := b.Scratch()
	must(t, err, remove(), os.Remove(filepath.Join(busy, "work")), removeBusy())
	if left := contents(t, b.Dir); !maps.Equal(left, map[string]string{"check/notes": "mine"}) {
		t.Errorf("left %v", left)
	}
}

func TestMetricReportsTheTimeOfTheLastSuccessfulBackup(t *testing.T) {
	file, registry := LastSuccess(filepath.Join(t.TempDir(), "last-backup")), prometheus.NewRegistry()
	registry.MustRegister(file)
	if got, err := registry.Gather(); err != nil || len(got) != 0 {
		t.Errorf("before a backup: %v, %v", got, err)
	}
	must(t, file.Record(about.Time))
	if got, err := registry.Gather(); err != nil || len(got) != 1 || got[0].Metric[0].Gauge.GetValue() != 1_800_000_000 {
		t.Errorf("after a backup: %v, %v", got, err)
	}
}

func TestBackupFormatMatchesTheGoldenFile(t *testing.T) {
	dir := t.TempDir()
	backUp(t, dir, map[string]string{"data/1.sst": "one"})
	golden, err := os.ReadFile("testdata/format1.golden")
	must(t, err)
	want := map[string]string{manifestName: string(golden), lockName: "", "files/data/1.sst@1700000000000000003": "one"}
	if got := contents(t, dir); !maps.Equal(got, want) {
		t.Errorf("got %v", got)
	}
}
