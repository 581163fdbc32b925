package backup

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/tallystick/tallystick/config/atomicfile"
	"github.com/tallystick/tallystick/crypto"
)

// Way is how a file leaves a backup.
type Way int

// The ways: not at all; as a copy, with the time of the original, so that the next backup of it
// copies nothing; or as a link where the disk has them, for who never writes into the file.
const (
	Leave Way = iota
	Copy
	Link
)

// Extract puts files of the backup under to, each in the way that its path has. It takes none that
// is not as the manifest says.
func (b *Backup) Extract(ctx context.Context, to string, way func(path string) Way, progress Progress) error {
	done, all := int64(0), b.Bytes()
	for _, f := range b.Files {
		if err := b.extract(ctx, &f, way(f.Path), filepath.Join(to, filepath.FromSlash(f.Path))); err != nil {
			return err
		}
		done += f.Bytes
		progress(done, all)
	}
	return nil
}

func (b *Backup) extract(ctx context.Context, f *File, way Way, to string) error {
	if way == Leave {
		return nil
	}
	from := filepath.Join(b.Dir, filepath.FromSlash(f.copyName()))
	if way == Link && errors.Join(os.MkdirAll(filepath.Dir(to), 0o700), os.Link(from, to)) == nil {
		to = "" // and is read all the same
	}
	hash, err := transfer(ctx, from, to)
	if err != nil {
		return err
	}
	if hash != f.SHA256 {
		return fmt.Errorf("%s is damaged: use another backup; the next `tally backup` copies the file anew once it is removed", from)
	}
	if to == "" {
		return nil
	}
	return os.Chtimes(to, f.Modified, f.Modified)
}

// transfer returns the SHA-256 of a file, and copies it if to names a place. The copy is there
// once it is whole and on the disk, and not before.
func transfer(ctx context.Context, from, to string) (hash crypto.Hash, err error) {
	source, err := os.Open(from)
	if err != nil {
		return hash, err
	}
	defer source.Close()
	sum := sha256.New()
	reader := io.TeeReader(&interruptible{ctx, source}, sum)
	if to == "" {
		_, err = io.Copy(io.Discard, reader)
	} else if err = os.MkdirAll(filepath.Dir(to), 0o700); err == nil {
		err = atomicfile.Write(to, 0o600, func(file io.Writer) error {
			_, err := io.Copy(file, reader)
			return err
		})
	}
	return crypto.Hash(sum.Sum(nil)), err
}

// interruptible reads until a context ends.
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
