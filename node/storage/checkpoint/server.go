package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/gofrs/flock"

	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/node/control"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/storage/disk"
)

// cleanupInterval is how often the node checks for the checkpoint of a killed backup.
const cleanupInterval = time.Second

// Server creates checkpoints of a running node.
type Server struct {
	Data *datadir.Dir
	mu   sync.Mutex // held while a checkpoint is created or removed
}

// Handle is the control.Handler that creates a checkpoint. Each request gets a new directory, so a late
// request from a killed backup cannot change the checkpoint of the next backup.
func (s *Server) Handle(ctx context.Context, _ control.Request, report control.Reporter) (name string, err error) {
	report.Progress("Waiting for the node to finish its checkpoint.")
	s.mu.Lock()
	defer s.mu.Unlock()
	began, parent := time.Now(), filepath.Join(s.Data.Home.CheckpointDir(), liveName)
	if err := ctx.Err(); err != nil {
		return "", err
	}
	if err := makeDirs(parent); err != nil {
		return "", err
	}
	dir, err := os.MkdirTemp(parent, "")
	if err == nil {
		err = create(s.Data, nodehome.Dir(dir))
	}
	if err != nil {
		return "", fmt.Errorf("the node could not create a checkpoint: %w", datadir.Advise(err, s.Data.Home))
	}
	s.Data.Log.Info("created a checkpoint for a backup", "height", s.Data.Ledger.Height(), "took", time.Since(began).Round(time.Millisecond))
	return filepath.Base(dir), nil
}

// create copies the stores one at a time while consensus continues. It copies the derived stores first and the
// blocks last, so that no store is ahead of the data from which it is derived.
func create(d *datadir.Dir, to nodehome.Dir) error {
	if err := errors.Join(disk.CheckSpare(d.Home.DataDir(), "backups", "free some space"),
		copyFiles(d.Home, to, plainFiles...), os.MkdirAll(to.IndexDir(), 0o700)); err != nil {
		return err
	}
	if err := d.Index.Checkpoint(to.IndexDir()); err != nil {
		return err
	}
	if err := d.Ledger.Checkpoint(to.LedgerDir()); err != nil {
		return err
	}
	return d.Databases.Checkpoint(to.DataDir())
}

// RemoveAbandoned runs until ctx ends. It removes the checkpoints of killed backups, whose hard links would
// keep obsolete files on disk. A backup counts as killed once it no longer holds the backup lock. A closed
// control connection is not enough, because the backup process may still be running.
func (s *Server) RemoveAbandoned(ctx context.Context) {
	dir := s.Data.Home.CheckpointDir()
	for awake.Sleep(ctx, cleanupInterval) {
		if entries, err := os.ReadDir(dir); err != nil || len(entries) < 2 { // the lock file is permanent
			continue
		}
		s.mu.Lock()
		lock := flock.New(filepath.Join(dir, lockName))
		if free, err := lock.TryLock(); err == nil && free {
			if err := errors.Join(removeAll(dir), lock.Unlock()); err != nil {
				s.Data.Log.Warn("cannot remove the checkpoint of an interrupted backup", "dir", dir, "err", err)
			}
		}
		s.mu.Unlock()
	}
}
