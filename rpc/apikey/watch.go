package apikey

import (
	"crypto/sha256"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"time"

	"github.com/tallystick/tallystick/internal/textfile"
)

const (
	// PollInterval is how often a server calls Watcher.Poll.
	PollInterval = time.Second
	// mtimeResolution is the coarsest resolution of a file system's modification times.
	mtimeResolution = 2 * time.Second
	// hashInterval is how often a Watcher hashes a file whose metadata has not changed. Hashing the largest
	// file at every poll would take a noticeable part of a validator's CPU time.
	hashInterval = time.Minute
)

// Watcher follows a key file, so that adding or revoking a key requires no signal. It is not safe for concurrent use.
type Watcher struct {
	path string
	load func(string, *slog.Logger) ([]Key, error) // Load, except in tests

	loaded  fingerprint // zero if the next poll must read the file
	info    fs.FileInfo // the file's metadata at the time `hashed`
	hashed  time.Time
	mayWait bool   // the previous poll did not wait for a writer
	hadKeys bool   // the latest valid file was not empty
	problem string // the last error, which is reported only once
}

// NewWatcher returns a Watcher whose first poll loads the file at path.
func NewWatcher(path string) *Watcher { return &Watcher{path: path, load: Load} }

// Poll loads the file if it has changed since the previous poll, and returns the result of Load. If there is nothing new
// to report, changed is false.
func (w *Watcher) Poll() (keys []Key, changed bool, err error) {
	if !w.changed() {
		return nil, false, nil
	}
	keys, stable, err := w.read()
	if !stable { // a half-written file would disconnect the keys that it lacks
		keys, _, err = w.read()
	}
	if err == nil {
		emptied := w.hadKeys && len(keys) == 0
		w.hadKeys = len(keys) > 0
		if info, err := os.Stat(w.path); emptied && err == nil && justWritten(info) { // a writer truncates the file first
			w.loaded = fingerprint{}
			return nil, false, nil
		}
	}
	previous := w.problem
	if w.problem = ""; err != nil {
		if w.problem = err.Error(); w.problem == previous {
			return nil, false, nil
		}
	}
	return keys, true, err
}

// changed reports whether the file may differ from the one that is loaded.
func (w *Watcher) changed() bool {
	info, err := os.Stat(w.path)
	if err != nil {
		return true
	}
	// Give a program that is rewriting the file time to finish, but only once, so that frequent edits cannot delay a revocation.
	if w.mayWait && justWritten(info) {
		w.mayWait = false
		return false
	}
	w.mayWait = true
	// A write shortly after the previous one can leave the metadata unchanged.
	settled := w.hashed.Sub(info.ModTime()) > mtimeResolution
	loaded := w.loaded != fingerprint{}
	if loaded && settled && sameMetadata(info, w.info) && time.Since(w.hashed) < hashInterval {
		return false
	}
	w.info, w.hashed = info, time.Now()
	return !loaded || fingerprintOf(w.path) != w.loaded
}

func justWritten(info fs.FileInfo) bool {
	age := time.Since(info.ModTime())
	return 0 <= age && age < PollInterval
}

func sameMetadata(a, b fs.FileInfo) bool {
	return os.SameFile(a, b) && a.Size() == b.Size() && a.Mode() == b.Mode() && a.ModTime().Equal(b.ModTime())
}

// read loads the file, and reports whether the file stayed the same meanwhile.
func (w *Watcher) read() (keys []Key, stable bool, err error) {
	w.loaded = fingerprintOf(w.path)
	keys, err = w.load(w.path, slog.New(slog.DiscardHandler)) // the start-up check logs the warnings
	stable = fingerprintOf(w.path) == w.loaded
	if _, unreadable := errors.AsType[*fs.PathError](err); unreadable || !stable {
		w.loaded = fingerprint{}
	}
	return keys, stable, err
}

// fingerprint identifies a file's content and permissions. The size and the modification time would not suffice:
// replacing a key keeps the size, and tools such as rsync set the time.
type fingerprint struct {
	sum  [sha256.Size]byte
	mode fs.FileMode
}

// fingerprintOf returns zero if it cannot read the file.
func fingerprintOf(path string) fingerprint {
	text, info, err := textfile.ReadRegular(path, MaxFileBytes)
	if err != nil {
		return fingerprint{}
	}
	return fingerprint{sha256.Sum256(text), info.Mode()}
}
