package atomicfile

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantContent(t *testing.T, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); err != nil || string(got) != want {
		t.Errorf("%s contains %q (%v), want %q", path, got, err, want)
	}
}

func wantNames(t *testing.T, dir string, want ...string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	must(t, err)
	var got []string
	for _, entry := range entries {
		got = append(got, entry.Name())
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s contains %q, want %q", dir, got, want)
	}
}

func TestFailedWriteKeepsTheOldFile(t *testing.T) {
	dir := t.TempDir()
	path, failure := filepath.Join(dir, "file"), errors.New("disk full")
	must(t, WriteFile(path, 0o600, []byte("old")))
	err := Write(path, 0o600, func(to io.Writer) error {
		_, err := to.Write([]byte("half"))
		return errors.Join(err, failure)
	})
	if !errors.Is(err, failure) {
		t.Errorf("got %v, want %v", err, failure)
	}
	if err := Install(path, 0o600, Bytes([]byte("new")), os.Link); !errors.Is(err, fs.ErrExist) {
		t.Errorf("linking over an existing file: %v", err)
	}
	wantContent(t, path, "old")
	wantNames(t, dir, "file")
}

func TestCreatingAFileNeverOverwritesOrLeavesAPartialFile(t *testing.T) {
	dir := t.TempDir()
	path, failure := filepath.Join(dir, "file"), errors.New("disk full")
	if err := WriteNew(path, 0o600, func(io.Writer) error { return failure }); !errors.Is(err, failure) {
		t.Errorf("got %v, want %v", err, failure)
	}
	wantNames(t, dir)
	overtaken := func(io.Writer) error { return WriteNew(path, 0o600, Bytes([]byte("first"))) }
	for _, content := range []func(io.Writer) error{overtaken, Bytes([]byte("second"))} {
		if err := WriteNew(path, 0o600, content); !errors.Is(err, fs.ErrExist) {
			t.Errorf("writing over an existing file: %v", err)
		}
		wantContent(t, path, "first")
		wantNames(t, dir, "file")
	}
}

func TestWriteTouchesNoOtherFile(t *testing.T) {
	dir := t.TempDir()
	path, document := filepath.Join(dir, "file"), filepath.Join(dir, "document")
	must(t, os.WriteFile(document, []byte("theirs"), 0o600))
	must(t, os.Symlink(document, path))
	must(t, os.Symlink(document, path+".new"))
	must(t, WriteFile(path, 0o600, []byte("ours")))
	wantContent(t, path, "ours")
	wantContent(t, document, "theirs")
	wantNames(t, dir, "document", "file", "file.new")
}

func TestConcurrentWritesDoNotMix(t *testing.T) {
	const size = 1 << 16
	path := filepath.Join(t.TempDir(), "file")
	var writers sync.WaitGroup
	for i := range byte(16) {
		writers.Go(func() {
			if err := WriteFile(path, 0o600, bytes.Repeat([]byte{i}, size)); err != nil {
				t.Error(err)
			}
			if got, err := os.ReadFile(path); err != nil || len(got) != size || bytes.Count(got, got[:1]) != size {
				t.Errorf("read %d bytes that are not one writer's content: %v", len(got), err)
			}
		})
	}
	writers.Wait()
}

func TestCleanupRemovesOnlyLeftoverTemporaryFiles(t *testing.T) {
	dir := t.TempDir()
	var leftover string
	must(t, Install(filepath.Join(dir, "file"), 0o600, Bytes(nil), func(temporary, path string) error {
		leftover = temporary
		return os.Rename(temporary, path)
	}))
	must(t, os.WriteFile(leftover, nil, 0o600))
	must(t, os.WriteFile(filepath.Join(dir, temporaryPrefix+"notes"), nil, 0o600))
	must(t, RemoveTemporary(dir))
	wantNames(t, dir, temporaryPrefix+"notes", "file")
}

func TestSyncTreeDoesNotFollowLinks(t *testing.T) {
	dir := t.TempDir()
	must(t, os.MkdirAll(filepath.Join(dir, "a", "b"), 0o700))
	must(t, os.Symlink(filepath.Join(dir, "missing"), filepath.Join(dir, "a", "dangling")))
	must(t, Rename(filepath.Join(dir, "a", "b"), filepath.Join(dir, "b")))
	must(t, SyncTree(dir))
	if err := SyncTree(filepath.Join(dir, "missing")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("syncing a missing directory: %v", err)
	}
}
