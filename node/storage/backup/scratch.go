package backup

import (
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"regexp"

	"github.com/gofrs/flock"
)

const scratchPrefix = ".tally-check-"

var scratchName = regexp.MustCompile(`^` + regexp.QuoteMeta(scratchPrefix) + `[A-Z2-7]{26,}$`)

// Scratch creates an empty directory to extract the backup into, and returns a function that removes it.
// Scratch prefers the backup directory, where hard links work, and uses the system's temporary directory if the
// backup is read-only.
func (b *Backup) Scratch() (dir string, remove func() error, err error) {
	if dir, remove, err = newScratch(b.Dir); err != nil {
		return newScratch(os.TempDir())
	}
	return dir, remove, nil
}

func newScratch(parent string) (dir string, remove func() error, err error) {
	removeAbandonedScratch(parent)
	root := filepath.Join(parent, scratchPrefix+rand.Text())
	if err := os.Mkdir(root, 0o700); err != nil {
		return "", nil, err
	}
	dir, lock := filepath.Join(root, "home"), flock.New(filepath.Join(root, lockName))
	remove = func() error { return errors.Join(os.RemoveAll(dir), lock.Unlock(), os.RemoveAll(root)) }
	// Lock before creating "home": other processes treat an unlocked scratch directory as abandoned.
	if err = lock.Lock(); err == nil {
		err = os.Mkdir(dir, 0o700)
	}
	if err != nil {
		return "", nil, errors.Join(err, remove())
	}
	return dir, remove, nil
}

// removeAbandonedScratch deletes the scratch directories of killed processes. Failures are
// ignored, because a leftover only wastes disk space.
func removeAbandonedScratch(parent string) {
	entries, _ := os.ReadDir(parent)
	for _, e := range entries {
		root := filepath.Join(parent, e.Name())
		if !e.IsDir() || !scratchName.MatchString(e.Name()) {
			continue
		}
		if _, err := os.Lstat(filepath.Join(root, "home")); err != nil {
			continue
		}
		lock := flock.New(filepath.Join(root, lockName), flock.SetFlag(os.O_RDWR))
		if free, _ := lock.TryLock(); free {
			_ = errors.Join(os.RemoveAll(filepath.Join(root, "home")), lock.Unlock(), os.RemoveAll(root))
		}
	}
}
