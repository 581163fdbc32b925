// Package checkpoint creates the source of a backup: a copy of a home at one moment, in which large files are
// hard links to the originals. A running node creates the checkpoint without pausing, and the backup process
// copies it. The node therefore needs no access to the backup directory.
package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/gofrs/flock"

	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/control"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/backup"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/storage/disk"
)

// These are the file names in nodehome.CheckpointDir.
const (
	lockName    = "lock"    // held by the backup process; if it is free, all other entries are abandoned
	liveName    = "live"    // contains the checkpoints that a running node has created
	stoppedName = "stopped" // the checkpoint of a stopped node
)

// leftoverNames are the entries that an interrupted backup of release 0.2.0 can have left in nodehome.CheckpointDir.
var leftoverNames = []string{"wanted", "begun", "made", "failed"}

// Timeouts limit the wait for a running node to accept a request, and to complete it.
type Timeouts struct{ Accept, Complete time.Duration }

// DefaultTimeouts are the timeouts that `tally backup` uses.
var DefaultTimeouts = Timeouts{Accept: 30 * time.Second, Complete: 10 * time.Minute}

// Lock prevents concurrent backups of the node in home. The returned function removes the checkpoint and
// releases the lock.
func Lock(ctx context.Context, home nodehome.Dir) (release func() error, err error) {
	dir := home.CheckpointDir()
	if err := errors.Join(datadir.RefuseLink(dir), datadir.RefuseLink(filepath.Join(dir, lockName))); err != nil {
		return nil, err
	}
	if err := errors.Join(os.MkdirAll(dir, 0o700), disk.ChownLike(dir, home.DataDir())); err != nil {
		return nil, err
	}
	lock := flock.New(filepath.Join(dir, lockName))
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second) // the node may be removing leftovers
	defer cancel()
	if locked, err := lock.TryLockContext(ctx, 100*time.Millisecond); errors.Is(err, context.DeadlineExceeded) {
		return nil, fmt.Errorf("another backup of the node in %s is running: wait for it to finish", home)
	} else if !locked {
		return nil, fmt.Errorf("lock %s: %w", dir, err)
	}
	// Keep the checkpoints that a running node creates, because the node may still be writing a checkpoint that a
	// killed backup requested.
	if err := errors.Join(disk.ChownLike(lock.Path(), home.DataDir()), removeOffline(dir)); err != nil {
		return nil, errors.Join(err, lock.Unlock())
	}
	return func() error {
		_ = removeAll(dir) // fails if the node is still writing, and the node then cleans up
		return errors.Join(removeOffline(dir), lock.Unlock())
	}, nil
}

// removeAll removes all checkpoints in dir. The caller holds the lock.
func removeAll(dir string) error {
	if err := removeOffline(dir); err != nil {
		return err
	}
	return os.RemoveAll(filepath.Join(dir, liveName))
}

// removeOffline is like removeAll, but keeps the checkpoints that were requested through the socket.
func removeOffline(dir string) (err error) {
	if err := datadir.RefuseLink(dir); err != nil {
		return err
	}
	for _, name := range append([]string{stoppedName}, leftoverNames...) {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, name)))
	}
	return err
}

// Create returns a checkpoint of the node in home, which may be running. The caller holds the Lock.
func Create(ctx context.Context, home nodehome.Dir, limits Timeouts, progress backup.Progress) (nodehome.Dir, error) {
	dir := home.CheckpointDir()
	stopped := nodehome.Dir(filepath.Join(dir, stoppedName))
	client := control.Client{
		DataDir:       home.DataDir(),
		AcceptTimeout: limits.Accept,
		Timeout:       limits.Complete,
		Reporter:      control.Reporter{Progress: progress, Notify: progress},
	}
	for waited := time.Duration(0); ; waited += control.PollInterval {
		name, err := client.Call(ctx, control.Request{Command: control.Checkpoint})
		if err == nil {
			return liveCheckpoint(dir, name)
		}
		if !errors.Is(err, control.ErrNotListening) && !errors.Is(err, control.ErrStopped) {
			return "", err
		}
		if err := createOffline(home, stopped); !errors.Is(err, store.ErrLocked) {
			return stopped, err
		}
		if waited > limits.Accept {
			return "", fmt.Errorf("the node in %s did not respond within %s: if it is still starting or another tally command is using its data, "+
				"try again later; if it has no control socket, stop it first", home, limits.Accept)
		}
		progress(fmt.Sprintf("Waiting up to %s for the running node to respond.", limits.Accept))
		if !awake.Sleep(ctx, control.PollInterval) {
			return "", ctx.Err()
		}
	}
}

// OfStoppedNode reports whether Create took the checkpoint while the node was stopped. The stores of a running node are copied
// one after another, so their heights differ.
func OfStoppedNode(checkpoint nodehome.Dir) bool {
	return filepath.Base(string(checkpoint)) == stoppedName
}

// liveCheckpoint validates the checkpoint name that a running node returned. The name is not trusted, because
// the backup may run as root.
func liveCheckpoint(dir, name string) (nodehome.Dir, error) {
	parent := filepath.Join(dir, liveName)
	path := filepath.Join(parent, name)
	if filepath.Dir(path) != parent || !isDir(parent) || !isDir(path) {
		return "", fmt.Errorf("the node returned the checkpoint %q, which is not a directory in %s", name, parent)
	}
	return nodehome.Dir(path), nil
}

// isDir reports whether path is a directory, and not a link to one.
func isDir(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && info.IsDir()
}

// createOffline creates a checkpoint of a stopped node, or returns store.ErrLocked. It does not open
// the node's databases, because the backup may run as another user.
func createOffline(home, to nodehome.Dir) (err error) {
	unlock, err := datadir.Lock(home)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, unlock()) }()
	if err := removeAll(home.CheckpointDir()); err != nil { // the node may have stopped during a request
		return err
	}
	return copyFiles(home, to, slices.Concat(plainFiles, databaseFiles)...)
}

// LastBackup is the record of the last successful backup of the node in home.
func LastBackup(home nodehome.Dir) backup.LastSuccess {
	return backup.LastSuccess(filepath.Join(home.DataDir(), "last-backup"))
}
