package apikey

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/gofrs/flock"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/internal/tomlfile"
)

// ErrNoSuchKey reports that the file has no key with the given name.
var ErrNoSuchKey = errors.New("no key has this name")

// Add appends a key to the file at path, and creates the file if it is missing. It changes nothing if the result
// would be invalid. Concurrent calls of Add and Revoke take turns, also across processes.
func Add(ctx context.Context, path string, key Key) error {
	_, err := os.Lstat(path)
	created := errors.Is(err, os.ErrNotExist)
	return edit(ctx, path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, func(f *os.File, before []byte) error {
		if !bytes.HasSuffix(before, textfile.Plain(before)) {
			return fmt.Errorf("%s is encoded in UTF-16, but entries are appended in UTF-8: save the file as UTF-8", path)
		}
		if created && len(before) == 0 {
			giveToDirectoryOwner(f)
		}
		after := before
		for !endsInBlankLine(after) {
			after = append(after, '\n')
		}
		after = append(after, key.Entry()...)
		if _, err := Parse(after); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		if _, err := f.Write(after[len(before):]); err != nil {
			return errors.Join(err, f.Truncate(int64(len(before)))) // a partial entry would invalidate the file
		}
		return errors.Join(f.Sync(), atomicfile.SyncParent(path))
	})
}

// giveToDirectoryOwner lets a service read a file that root has created in the service's directory.
func giveToDirectoryOwner(f *os.File) {
	dir, err1 := os.Stat(filepath.Dir(f.Name()))
	named, err2 := os.Lstat(f.Name())
	opened, err3 := f.Stat()
	if errors.Join(err1, err2, err3) == nil && os.Geteuid() == 0 && os.SameFile(named, opened) {
		_ = f.Chown(atomicfile.Owner(dir)) // if this fails, the service's error names the file
	}
}

// Revoke removes the named key from the file at path, and returns that key. It replaces the file atomically, and
// keeps the other entries, the comment lines, the permissions and the owner. It saves a UTF-16 file as UTF-8.
func Revoke(ctx context.Context, path, name string) (revoked Key, err error) {
	err = edit(ctx, path, os.O_RDONLY, func(_ *os.File, before []byte) error {
		keys, err := Parse(before)
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		i := slices.IndexFunc(keys, func(k Key) bool { return k.Name == name })
		if i < 0 {
			return fmt.Errorf("%s: %s: %w", path, quoted(name), ErrNoSuchKey)
		}
		revoked = keys[i]
		after := withoutEntry(textfile.Plain(before), i)
		if left, err := Parse(after); err != nil || !slices.EqualFunc(left, slices.Delete(keys, i, i+1), Key.Equal) {
			return fmt.Errorf("%s: the key %q is not written as a [[key]] table: remove it with an editor", path, name)
		}
		return atomicfile.Replace(path, after)
	})
	return revoked, err
}

// withoutEntry returns text without the header and the fields of the entry with the given index.
func withoutEntry(text []byte, index int) []byte {
	kept, current := make([]byte, 0, len(text)), -1
	for _, s := range tomlfile.Statements(text) {
		if s.Element {
			current++
		}
		lines := text[s.Start:s.End]
		if current != index || s.Comment {
			kept = append(kept, lines...)
		} else if !endsInBlankLine(kept) { // keep the entry's comments separate from the next entry
			_, blank, _ := bytes.Cut(lines[len(bytes.TrimRight(lines, " \t\r\n")):], []byte("\n"))
			kept = append(kept, blank...)
		}
	}
	return kept
}

// endsInBlankLine reports whether text is empty or its last line is.
func endsInBlankLine(text []byte) bool {
	return len(text) == 0 || bytes.HasSuffix(text, []byte("\n\n")) || bytes.HasSuffix(text, []byte("\n\r\n"))
}

const (
	lockTimeout = time.Minute
	lockRetry   = 10 * time.Millisecond
)

// errReplaced reports that another process replaced the file while this one was waiting for the lock.
var errReplaced = errors.New("the file was replaced")

// edit opens the file with the given flags, locks it, and calls change with the file and its content.
func edit(ctx context.Context, path string, flags int, change func(*os.File, []byte) error) error {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() { // opening a pipe would block
		return fmt.Errorf("%s is not a regular file", path)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, lockTimeout, errors.New("another process has kept the file locked for a minute"))
	defer cancel()
	for {
		if err := tryEdit(ctx, path, flags, change); err != errReplaced {
			return err
		}
	}
}

// tryEdit is one attempt of edit. The lock is on the file itself, so that every path to the file shares it. A
// replaced file takes its lock with it, so the lock counts only if path still names the file that was opened
// first. Keeping that file open prevents the reuse of its inode number.
func tryEdit(ctx context.Context, path string, flags int, change func(*os.File, []byte) error) error {
	f, err := os.OpenFile(path, flags, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	lock := flock.New(path)
	if _, err := lock.TryLockContext(ctx, lockRetry); err != nil {
		return fmt.Errorf("lock %s: %w", path, cmp.Or(context.Cause(ctx), err))
	}
	defer lock.Close()
	opened, err := f.Stat()
	if err != nil {
		return err
	}
	text, current, err := textfile.ReadRegular(path, MaxFileBytes)
	if err != nil {
		return err
	}
	if !os.SameFile(opened, current) {
		return errReplaced
	}
	return change(f, text)
}
