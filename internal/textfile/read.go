package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
)

// MaxBytes is the limit for files whose format sets none, and which are normally far smaller: keys, certificates and
// the records in a home directory.
const MaxBytes = 16 << 20

// ErrTooLarge reports that a file exceeds the caller's limit.
var ErrTooLarge = errors.New("the file is larger than the limit")

// Read returns the undecoded content of a file, pipe or device of at most limit bytes. It rejects a larger regular
// file without reading it. Errors name the path, and wrap ErrTooLarge or the file system's error.
func Read(path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return ReadFrom(f, path, limit)
}

// ReadFrom is like Read, for an open file such as standard input. The name is used in errors.
func ReadFrom(in io.Reader, name string, limit int64) ([]byte, error) {
	limit = min(limit, math.MaxInt-bytes.MinRead) // matters on 32-bit systems
	var size int64
	if f, ok := in.(*os.File); ok {
		if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
			size = info.Size()
		}
	}
	if size <= limit {
		data := bytes.NewBuffer(make([]byte, 0, size+bytes.MinRead))
		if n, err := data.ReadFrom(io.LimitReader(in, limit+1)); err != nil || n <= limit {
			return data.Bytes(), err // the errors of a file include its name
		}
	}
	return nil, fmt.Errorf("%s: %w of %d bytes", name, ErrTooLarge, limit)
}

// ReadRegular is like Read, and also returns the file's metadata. It rejects pipes and devices, because reading them
// could block a server that reloads its files, or fill memory before a high limit is reached.
func ReadRegular(path string, limit int64) ([]byte, os.FileInfo, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, nil, fmt.Errorf("%s is not a regular file", path)
	}
	data, err := Read(path, limit)
	return data, info, err
}

// CheckSize returns an error if a file that a library is about to read exceeds MaxBytes. The library reports any
// other problem. CheckSize skips a pipe, which can be read only once.
func CheckSize(path string) error {
	if info, err := os.Stat(path); err == nil && info.Mode()&os.ModeNamedPipe == 0 {
		if _, err := Read(path, MaxBytes); errors.Is(err, ErrTooLarge) {
			return err
		}
	}
	return nil
}
