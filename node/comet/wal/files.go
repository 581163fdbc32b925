package wal

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Files lists the WAL's existing files, newest first.
func Files(head string) ([]string, error) {
	entries, err := os.ReadDir(filepath.Dir(head))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	numbers := map[string]int{} // by path
	for _, e := range entries {
		suffix, rotated := strings.CutPrefix(e.Name(), filepath.Base(head)+".")
		if n, err := strconv.Atoi(suffix); rotated && err == nil {
			numbers[head+"."+suffix] = n
		} else if e.Name() == filepath.Base(head) {
			numbers[head] = math.MaxInt
		}
	}
	return slices.SortedFunc(maps.Keys(numbers), func(a, b string) int {
		return cmp.Or(cmp.Compare(numbers[b], numbers[a]), cmp.Compare(a, b))
	}), nil
}

// file is an open file of the WAL. Bytes that are appended later are not read.
type file struct {
	*os.File
	size int64
}

func openFile(path string) (file, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() { // opening a pipe would block
		return file{}, fmt.Errorf("%s is not a regular file", path)
	}
	f, err := os.Open(path)
	if err != nil {
		return file{}, err
	}
	info, err := f.Stat()
	if err != nil {
		return file{}, errors.Join(err, f.Close())
	}
	return file{f, info.Size()}, nil
}

// snapshot is all files of a WAL, oldest first. It is unaffected if CometBFT appends to, rotates or deletes them.
type snapshot []file

// maxOpenAttempts limits how often openSnapshot starts over. CometBFT rotates and deletes files only every few seconds.
const maxOpenAttempts = 10

func openSnapshot(head string) (snapshot, error) {
	for range maxOpenAttempts {
		paths, err := Files(head)
		if err != nil {
			return nil, err
		}
		s, err := openFiles(paths)
		if again, _ := Files(head); slices.Equal(paths, again) { // the next attempt reports an error
			return s, err
		}
		s.close()
	}
	return nil, fmt.Errorf("the files of %s keep changing", head)
}

// openFiles opens files that are listed newest first.
func openFiles(paths []string) (s snapshot, err error) {
	for _, path := range slices.Backward(paths) {
		f, err := openFile(path)
		if err != nil {
			s.close()
			return nil, err
		}
		s = append(s, f)
	}
	return s, nil
}

func (s snapshot) close() {
	for _, f := range s {
		_ = f.Close() // the file was only read
	}
}

// Trimmed reports whether older files of the WAL have been deleted: the oldest file has a number above 0, or its first
// record is intact and is not an end-of-height marker. CometBFT begins a new WAL with a marker.
func Trimmed(head string) (bool, error) {
	s, err := openSnapshot(head)
	if err != nil {
		return false, err
	}
	defer s.close()
	return s.trimmed(head)
}

func (s snapshot) trimmed(head string) (bool, error) {
	if len(s) == 0 {
		return false, nil
	}
	if n, err := strconv.Atoi(strings.TrimPrefix(s[0].Name(), head+".")); err == nil && n > 0 {
		return true, nil
	}
	r := reader{file: s[0]}
	first, _ := r.next()
	return first.intact && first.marker() == nil, r.err
}
