//go:build unix

package textfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestReadAcceptsFilesUpToTheSizeLimitAndRejectsLargerOnes(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	if _, err := Read(path, 5); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("missing file: %v", err)
	}
	if err := os.WriteFile(path, []byte("12345"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, read := range map[string]func(int64) ([]byte, error){
		path:     func(limit int64) ([]byte, error) { return Read(path, limit) },
		"stream": func(limit int64) ([]byte, error) { return ReadFrom(strings.NewReader("12345"), "stream", limit) },
	} {
		if data, err := read(5); err != nil || string(data) != "12345" {
			t.Errorf("%s: %q, %v", name, data, err)
		}
		if data, err := read(4); !errors.Is(err, ErrTooLarge) || data != nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s, over the limit: %q, %v", name, data, err)
		}
	}
}

func TestOversizedRegularFileIsNotRead(t *testing.T) {
	f, err := os.OpenFile(filepath.Join(t.TempDir(), "huge"), os.O_WRONLY|os.O_CREATE, 0o600) // write-only, to detect any read
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := f.Truncate(MaxBytes + 1); err != nil {
		t.Fatal(err)
	}
	if _, err := ReadFrom(f, "huge", MaxBytes); !errors.Is(err, ErrTooLarge) {
		t.Error(err)
	}
}

func TestReadAcceptsPipesAndRejectsEndlessDevices(t *testing.T) {
	if _, err := Read("/dev/zero", 100); !errors.Is(err, ErrTooLarge) {
		t.Errorf("Read of an endless device: %v", err)
	}
	if err := CheckSize("/dev/zero"); !errors.Is(err, ErrTooLarge) {
		t.Errorf("CheckSize of an endless device: %v", err)
	}
	pipe := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, _, err := ReadRegular(pipe, 100); err == nil {
		t.Error("ReadRegular accepted a pipe")
	}
	if err := errors.Join(CheckSize(pipe), CheckSize(pipe+".missing"), CheckSize("")); err != nil {
		t.Error(err)
	}
	go func() { _ = os.WriteFile(pipe, []byte("text"), 0o600) }()
	if data, err := Read(pipe, 100); err != nil || string(data) != "text" {
		t.Errorf("pipe: %q, %v", data, err)
	}
}
