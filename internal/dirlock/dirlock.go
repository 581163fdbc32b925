// Package dirlock gives one process at a time the use of a directory. The ledger's store and the remote signer
// share this lock, so that a key cannot be moved out of a running node.
package dirlock

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/gofrs/flock"
)

// FileName is the name of the lock file in the directory.
const FileName = "lock"

// ErrLocked means that the lock is already held, by this process or another.
var ErrLocked = errors.New("another process has the store open")

// Lock locks dir, which must exist, until the returned function is called or the process ends. It does not wait.
func Lock(dir string) (unlock func() error, err error) {
	lock := flock.New(filepath.Join(dir, FileName))
	if locked, err := lock.TryLock(); err != nil {
		return nil, fmt.Errorf("lock the directory: %w", err)
	} else if !locked {
		return nil, fmt.Errorf("%w: stop that process first, or use another directory", ErrLocked)
	}
	return lock.Unlock, nil
}
