package apikey

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

// watched is a key file and its Watcher. It needs a fake clock.
type watched struct {
	*Watcher
	t *testing.T
}

func entryOf(name string) string { return Key{Name: name, Scopes: Read, Hash: HashOf(name)}.Entry() }

// newWatched loads a file of the given age, with the key "old".
func newWatched(t *testing.T, age time.Duration) watched {
	w := watched{NewWatcher(filepath.Join(t.TempDir(), "keys.toml")), t}
	w.write(entryOf("old"), age)
	w.expect("old")
	return w
}

func (w watched) write(text string, age time.Duration) {
	w.t.Helper()
	if err := os.WriteFile(w.path, []byte(text), 0o600); err != nil {
		w.t.Fatal(err)
	}
	if err := os.Chtimes(w.path, time.Time{}, time.Now().Add(-age)); err != nil {
		w.t.Fatal(err)
	}
}

// expect polls once. The result must be the named key, or no change if name is empty.
func (w watched) expect(name string) {
	w.t.Helper()
	keys, changed, err := w.Poll()
	if err != nil || changed != (name != "") || changed && (len(keys) != 1 || keys[0].Name != name) {
		w.t.Errorf("got %+v, %t, %v; want %q", keys, changed, err, name)
	}
}

func TestKeyFileIsReloadedEvenIfSizeAndMtimeAreUnchanged(t *testing.T) {
	for name, tc := range map[string]struct {
		age, newAge time.Duration // the age of the file's mtime before and after the rewrite
		delay       time.Duration
	}{
		"new modification time":        {time.Hour, time.Minute, 0},
		"two writes in one clock tick": {0, 0, PollInterval},
		"restored modification time":   {time.Hour, time.Hour, hashInterval},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWatched(t, tc.age)
				w.write(entryOf("new"), tc.newAge) // the file size stays the same
				if tc.delay > 0 {
					w.expect("")
				}
				time.Sleep(tc.delay)
				w.expect("new")
				w.expect("")
			})
		})
	}
}

func TestWatcherWaitsOnceForAProgramThatIsWritingTheFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWatched(t, time.Hour)
		w.write("", 0)
		w.expect("")
		w.write(entryOf("new"), 0)
		w.expect("new")
	})
}

func TestWatcherRereadsAFileThatChangedWhileItWasLoaded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWatched(t, time.Hour)
		w.load = func(path string, log *slog.Logger) ([]Key, error) {
			defer w.write(entryOf("new"), time.Minute)
			return Load(path, log)
		}
		for _, start := range []string{"", "[[key]]\nname = "} {
			w.write(start, time.Minute)
			w.expect("new")
		}
	})
}

func TestWatcherIgnoresAFileThatAWriterHasJustTruncated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWatched(t, time.Hour)
		w.write(entryOf("old"), 0)
		w.expect("") // uses up the wait for a writer
		w.write("", 0)
		w.expect("")
		time.Sleep(PollInterval)
		if keys, changed, err := w.Poll(); len(keys) > 0 || !changed || err != nil {
			t.Errorf("a file that stays empty revokes no key: %+v, %t, %v", keys, changed, err)
		}
		w.write("", 0)
		if _, changed, err := NewWatcher(w.path).Poll(); !changed || err != nil {
			t.Errorf("the first poll does not load an empty file: %t, %v", changed, err)
		}
	})
}
