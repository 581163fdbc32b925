package accesslog

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"

	"github.com/DeRuina/timberjack"

	"github.com/tallystick/tallystick/internal/atomicfile"
)

const (
	extension = ".jsonl"
	maxFiles  = 10 // including the current one
	fileMiB   = 100
)

// files is the output of a log in a directory. It is not safe for concurrent use.
type files struct {
	path       string // of the current file
	fileMiB    int
	checkSpace func(dir string) error // optional
	problems   *slog.Logger

	rotating *timberjack.Logger // nil before the first write, and after a failure
	written  os.FileInfo        // the file of the last write
}

// Write appends whole lines. It opens the file again after a failure, or if someone has moved or deleted it.
func (f *files) Write(lines []byte) (n int, err error) {
	if err := f.makeSpace(); err != nil {
		return 0, err
	}
	if current, err := os.Stat(f.path); f.rotating == nil || err != nil || !os.SameFile(current, f.written) {
		f.close()
		if err := prepare(f.path); err != nil {
			return 0, err
		}
		f.rotating = &timberjack.Logger{Filename: f.path, MaxSize: f.fileMiB, MaxBackups: maxFiles - 1, FileMode: 0o600}
	}
	if n, err = f.rotating.Write(lines); err != nil {
		f.close()
	}
	f.written, _ = os.Stat(f.path) // after an error, the next write opens the file again
	return n, err
}

func (f *files) close() {
	if f.rotating != nil {
		_ = f.rotating.Close() // nothing is buffered
		f.rotating = nil
	}
}

// prepare creates the directory and the file for their owner alone, which timberjack would not do for the directory. It
// ends a line that a crash or a full disk has cut off, so that the next line is intact.
func prepare(path string) error {
	if err := atomicfile.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_RDWR|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil || info.Size() == 0 {
		return err
	}
	var last [1]byte
	if _, err := file.ReadAt(last[:], info.Size()-1); err != nil || last[0] == '\n' {
		return err
	}
	_, err = file.WriteString("\n")
	return err
}

// makeSpace deletes the oldest rotated file if the disk is nearly full, and fails if there is none. One file frees more
// than a write takes.
func (f *files) makeSpace() error {
	if f.checkSpace == nil {
		return nil
	}
	dir, name := filepath.Split(f.path)
	lack := f.checkSpace(filepath.Clean(dir))
	if lack == nil {
		return nil
	}
	rotated := regexp.MustCompile(`^` + regexp.QuoteMeta(name[:len(name)-len(extension)]) + `-\d{4}-[\dT.-]+-\w+\` + extension + `$`)
	entries, _ := os.ReadDir(filepath.Clean(dir)) // sorted by name, and therefore by time
	for _, e := range entries {
		if rotated.MatchString(e.Name()) {
			f.problems.Warn("deleting the oldest file of the access log", "file", e.Name(), "why", lack)
			return os.Remove(filepath.Join(dir, e.Name()))
		}
	}
	return fmt.Errorf("%w: %w", errDiskFull, lack)
}
