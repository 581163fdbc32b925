package txfile

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"

	"github.com/gofrs/flock"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/textfile"
)

// RecordWriter keeps the record of one payment up to date. Each attempt must be written before it is sent, so
// that a missing record proves that no attempt was sent.
type RecordWriter struct {
	Path string
	// locks has one lock for each version of the file. All are held until Close, so a reader sees a lock even if it
	// opened a version that has since been replaced.
	locks []*flock.Flock
}

// Written reports whether this writer has created the record.
func (w *RecordWriter) Written() bool { return len(w.locks) > 0 }

// Write stores an attempt durably. The first call never replaces an existing file.
func (w *RecordWriter) Write(f *File) error {
	data, err := f.Marshal()
	if err != nil {
		return err
	}
	return atomicfile.Install(w.Path, 0o600, atomicfile.Bytes(data), func(temporary, path string) error {
		lock, install := flock.New(temporary), os.Rename
		if !w.Written() {
			install = os.Link
		}
		if err := lock.Lock(); err != nil {
			return err
		}
		if err := install(temporary, path); err != nil {
			return errors.Join(err, lock.Close())
		}
		w.locks = append(w.locks, lock)
		return nil
	})
}

// Discard deletes the record of a failed payment, if this writer created it.
func (w *RecordWriter) Discard() error {
	if !w.Written() {
		return nil
	}
	if err := os.Remove(w.Path); err != nil {
		return err
	}
	return atomicfile.SyncDir(filepath.Dir(w.Path))
}

// Close unlocks the record. The payment must not be signed again afterwards.
func (w *RecordWriter) Close() {
	for _, lock := range w.locks {
		_ = lock.Close()
	}
}

// InUse reports whether the record at path still has a writer, or has been replaced since f was
// read from it. In either case, the payment may succeed even though the attempt in f failed.
func (f *File) InUse(path string) (bool, error) {
	lock := flock.New(path, flock.SetFlag(os.O_RDONLY))
	defer lock.Close()
	free, err := lock.TryRLock()
	if err != nil {
		return false, fmt.Errorf("lock %s: %w", path, err)
	}
	data, err := textfile.Read(path, MaxBytes) // the writer may have signed again just before it closed
	if err != nil {
		return false, err
	}
	latest, err := Parse(textfile.Plain(data))
	if err != nil {
		return false, fmt.Errorf("transaction file %s: %w", path, err)
	}
	return !free || !reflect.DeepEqual(f, latest), nil
}
