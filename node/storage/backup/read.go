package backup

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/dustin/go-humanize"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/atomicfile"
)

// Progress reports what a long operation is doing, as a sentence for the operator. It may be
// called very often.
type Progress func(status string)

// The `bytes` method reports how many bytes of a set of files have been processed.
func (p Progress) bytes(verb string, done, total int64) {
	p(fmt.Sprintf("%s files: %s of %s.", verb, humanize.IBytes(uint64(done)), humanize.IBytes(uint64(total))))
}

// Method says how Extract treats a file.
type Method int

const (
	// Skip ignores the file.
	Skip Method = iota
	// Copy copies the file with its modification time, so that the next backup can tell that the file is
	// unchanged.
	Copy
	// Link creates a hard link if possible, and otherwise copies the file. The caller must not modify the file.
	Link
)

// ErrDamaged means that a file is missing or does not match its checksum.
var ErrDamaged = errors.New("damaged")

// Extract writes the generation's files into the directory `to`, and calls `method` to choose how to write each
// one. Extract returns ErrDamaged if a file does not match the manifest, and never installs a copy of such a
// file.
func (b *Backup) Extract(ctx context.Context, to string, method func(path string) Method, progress Progress) error {
	done, total := int64(0), b.Bytes()
	for _, f := range b.Files {
		if err := b.extract(ctx, &f, method(f.Path), within(to, f.Path)); err != nil {
			return err
		}
		done += f.Bytes
		progress.bytes("Extracting", done, total)
	}
	return nil
}

func (b *Backup) extract(ctx context.Context, f *File, method Method, to string) error {
	if method == Skip {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	from := within(b.Dir, f.storedName())
	if method == Link && os.Link(from, to) == nil {
		return f.read(ctx, from, io.Discard)
	}
	if err := f.copy(ctx, from, to); err != nil {
		return err
	}
	return os.Chtimes(to, f.Modified, f.Modified)
}

// StoredFile verifies the stored file for a path in the node's home and returns its location.
func (b *Backup) StoredFile(ctx context.Context, path string) (string, error) {
	for _, f := range b.Files {
		if f.Path == path {
			stored := within(b.Dir, f.storedName())
			return stored, f.read(ctx, stored, io.Discard)
		}
	}
	return "", fmt.Errorf("the backup in %s has no %s: %w", b.Dir, path, fs.ErrNotExist)
}

// copy durably copies a file. It fails if the file's content does not match f.
func (f *File) copy(ctx context.Context, from, to string) error {
	return atomicfile.Write(to, 0o600, func(w io.Writer) error { return f.read(ctx, from, w) })
}

// read writes a file's content to w, and returns ErrDamaged if the content does not match f.
func (f *File) read(ctx context.Context, from string, w io.Writer) error {
	hash, size, err := hashFile(ctx, from, w)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("the backup is %w: %s is missing", ErrDamaged, from)
	case err == nil && (hash != f.SHA256 || size != f.Bytes):
		return fmt.Errorf("%s is %w: it does not match its checksum", from, ErrDamaged)
	}
	return err
}

// hashFile writes a regular file's content to w, and returns its SHA-256 and size.
func hashFile(ctx context.Context, path string, w io.Writer) (hash crypto.Hash, size int64, err error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() { // opening a pipe would block
		return hash, 0, fmt.Errorf("the backup is %w: %s is not a regular file", ErrDamaged, path)
	}
	source, err := os.Open(path)
	if err != nil {
		return hash, 0, err
	}
	defer source.Close()
	sum := sha256.New()
	size, err = io.Copy(io.MultiWriter(sum, w), &interruptible{ctx, source})
	return crypto.Hash(sum.Sum(nil)), size, err
}

// interruptible is a reader that fails once its context is cancelled.
type interruptible struct {
	ctx context.Context
	io.Reader
}

func (r *interruptible) Read(p []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.Reader.Read(p)
}
