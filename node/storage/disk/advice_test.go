package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestAdviceSuggestsAFixForEachDiskError(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for err, want := range map[error]string{
		syscall.ENOSPC: "free some space",
		syscall.EMFILE: "ulimit -n",
		syscall.ENFILE: "fs.file-max",
		syscall.ENOMEM: "out of memory",
		syscall.EROFS:  "remount it",
		syscall.EIO:    "another disk",
		&fs.PathError{Op: "open", Path: "x", Err: syscall.EACCES}:             "the current user, " + CurrentUser(),
		errors.New("sync /data/000007.log: no space left on device"):          "free some space",
		fmt.Errorf("consensus stopped: %w", syscall.EDQUOT):                   "free some space",
		errors.New("checksum mismatch"):                                       "",
		errors.New("the application failed: the state is not what was voted"): "",
	} {
		got := Advice(err, dir)
		if !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%v: %q, want %q", err, got, want)
		}
		if wrapped := Advise(err, dir); !errors.Is(wrapped, err) || !strings.HasSuffix(wrapped.Error(), got) {
			t.Errorf("%v becomes %v", err, wrapped)
		}
	}
}

// For a permission error, Advice names the directory's owner and suggests chmod or chown.
func TestAdviceNamesTheOwnerOnPermissionErrors(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	err := &fs.PathError{Op: "open", Path: filepath.Join(dir, ".writable-1"), Err: syscall.EACCES}
	if got := Advice(err, dir); !strings.HasPrefix(got, dir+" belongs to the current user, "+CurrentUser()) || !strings.Contains(got, "chmod") {
		t.Errorf("of the process's own directory: %s", got)
	}
	if os.Getuid() != 0 {
		return // only root can change a file's owner
	}
	if err := os.Chown(dir, 54321, -1); err != nil {
		t.Fatal(err)
	}
	if got := Advice(err, dir); !strings.HasPrefix(got, dir+" belongs to user 54321") || !strings.Contains(got, "chown") {
		t.Errorf("of somebody else's directory: %s", got)
	}
}

// If a path is a file but should be a directory, Advice says so and names the path.
func TestAdviceNamesAFileThatShouldBeADirectory(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, make := range []func() error{
		func() error { _, err := os.ReadFile(filepath.Join(file, "manifest.json")); return err },
		func() error { return os.MkdirAll(file, 0o700) },
	} {
		if got := Advice(make(), file); got != file+" is a file: specify a directory" {
			t.Errorf("%q", got)
		}
	}
}
