package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"time"

	"github.com/gofrs/flock"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/atomicfile"
)

// Writer has exclusive write access to a backup directory.
type Writer struct {
	// Current is the current generation, or nil if the directory has none.
	Current *Manifest

	dir  string
	lock *flock.Flock
}

// NewWriter locks dir, and creates it if it is missing. It refuses a directory that is neither
// empty nor a backup with a readable manifest. The caller must call Close.
func NewWriter(dir string) (*Writer, error) {
	if _, err := inspect(dir); err != nil { // before leaving a lock file in someone else's directory
		return nil, err
	}
	if err := atomicfile.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	w := &Writer{dir: dir, lock: flock.New(filepath.Join(dir, lockName))}
	if info, err := os.Lstat(w.lock.Path()); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file: move it away", w.lock.Path())
	}
	locked, err := w.lock.TryLock()
	if err != nil {
		return nil, fmt.Errorf("lock the backup directory: %w", err)
	}
	if !locked {
		return nil, fmt.Errorf("another backup is writing to %s: wait for it to finish", dir)
	}
	if w.Current, err = inspect(dir); err != nil {
		return nil, errors.Join(err, w.Close())
	}
	return w, nil
}

// Close unlocks the directory.
func (w *Writer) Close() error { return w.lock.Unlock() }

// inspect returns the current generation in dir, or nil if a first backup can be written there.
func inspect(dir string) (*Manifest, error) {
	const advice = "back up to a new, empty directory"
	b, err := Open(dir)
	if err == nil {
		return b.Manifest, nil
	}
	if !errors.Is(err, ErrNone) {
		return nil, fmt.Errorf("%w; an unreadable backup is never overwritten: fix the cause, or %s", err, advice)
	}
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	unfinished, err := readJournal(dir)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		name := e.Name()
		ours := name == lockName || name == journalName || atomicfile.IsTemporary(name) || name == filesName && unfinished.First
		if !ours && name != "lost+found" {
			return nil, fmt.Errorf("%s is not empty and has no backup manifest (it contains %q): %s", dir, name, advice)
		}
	}
	return nil, nil
}

// Write stores all files under source as the new current generation, and returns the number of bytes that it
// copied. The `next` argument supplies the manifest's other fields. The existing current generation becomes the
// previous one.
//
// Write compares every stored file that it reuses with the source, and repairs those that differ. It then calls
// `verify`, which may modify the source, and commits only if `verify` succeeds. After an interruption, the next
// call reuses the files that were already copied.
func (w *Writer) Write(ctx context.Context, source string, next Manifest, verify func() error, progress Progress) (b *Backup, copied int64, err error) {
	next.Format, next.Previous = Format, nil
	if next.Files, err = list(source); err != nil {
		return nil, 0, err
	}
	missing, err := w.plan(ctx, source, &next, progress)
	if err != nil {
		return nil, 0, err
	}
	if err := w.begin(&next); err != nil {
		return nil, 0, err
	}
	total := (&Manifest{Files: missing}).Bytes()
	for _, f := range missing {
		to := within(w.dir, f.storedName())
		if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
			return nil, copied, err
		}
		if err := f.copy(ctx, within(source, f.Path), to); err != nil {
			return nil, copied, err
		}
		copied += f.Bytes
		progress.bytes("Copying", copied, total)
	}
	if err := verify(); err != nil {
		return nil, copied, err
	}
	if err := w.commit(&next); err != nil {
		return nil, copied, err
	}
	if err := w.finish(); err != nil {
		return nil, copied, fmt.Errorf("the backup is complete, but its obsolete files could not be removed: %w", err)
	}
	return &Backup{&next, w.dir}, copied, nil
}

// plan computes the hash and stored name of each file in `next`, and returns the files that must be copied.
func (w *Writer) plan(ctx context.Context, source string, next *Manifest, progress Progress) (missing []File, err error) {
	listed := w.Current.storedFiles()
	done, total := int64(0), next.Bytes()
	for i := range next.Files {
		f := &next.Files[i]
		if f.SHA256, f.Bytes, err = hashFile(ctx, within(source, f.Path), io.Discard); err != nil {
			return nil, err
		}
		if err := checkDirs(w.dir, path.Dir(f.storedName())); err != nil {
			return nil, err
		}
		stored, err := w.assignName(ctx, f, listed)
		if err != nil {
			return nil, err
		}
		if !stored {
			missing = append(missing, *f)
		}
		done += f.Bytes
		progress.bytes("Comparing", done, total)
	}
	return missing, nil
}

// assignName chooses the stored name of f, and reports whether an intact copy already has that name. If a file
// with different content has that name, it advances f.Modified until the name is free.
func (w *Writer) assignName(ctx context.Context, f *File, listed map[string]crypto.Hash) (stored bool, err error) {
	for ; ctx.Err() == nil; f.Modified = f.Modified.Add(time.Nanosecond) {
		hash, ours := listed[f.storedName()]
		if ours && hash != f.SHA256 {
			continue
		}
		file := within(w.dir, f.storedName())
		info, err := os.Lstat(file)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return false, nil
		case err != nil:
			return false, err
		case !info.Mode().IsRegular():
			continue
		case f.read(ctx, file, io.Discard) == nil:
			return true, nil
		case ours: // damaged; the copy repairs it for the older generations too
			return false, nil
		}
	}
	return false, ctx.Err()
}

// commit makes the manifest `next` the current generation.
func (w *Writer) commit(next *Manifest) error {
	// Writing a file synced its directory, but not that directory's entry in its parent. Existing directories
	// are synced too, because a killed backup may have created them.
	for _, dir := range parentDirs(next.storedFiles()) {
		if err := syncDir(within(w.dir, dir)); err != nil {
			return err
		}
	}
	if w.Current != nil {
		previous := *w.Current
		previous.Previous = nil
		next.Previous = &previous
	}
	if err := writeJSON(filepath.Join(w.dir, manifestName), next); err != nil {
		return err
	}
	w.Current = next
	return nil
}

func writeJSON(file string, v any) error {
	text, err := json.MarshalIndent(v, "", " ")
	if err != nil {
		return err
	}
	return atomicfile.WriteFile(file, 0o600, append(text, '\n'))
}

// list returns the files under dir, without their hashes.
func list(dir string) (files []File, err error) {
	err = fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		info, err := e.Info()
		if err == nil {
			files = append(files, File{Path: name, Bytes: info.Size(), Modified: info.ModTime().UTC()})
		}
		return err
	})
	return files, err
}
