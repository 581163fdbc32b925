package recovery

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/control"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/storage/snapshot"
	"github.com/tallystick/tallystick/node/validator/signer"
)

// ErrNotRunning means that a snapshot was requested from a stopped node.
var ErrNotRunning = errors.New("no node is running")

// CreateSnapshot makes the running node in home take a snapshot, and waits until the snapshot is complete. It
// fails if the node reports no progress for the duration `timeout`.
func CreateSnapshot(ctx context.Context, home nodehome.Dir, timeout time.Duration, report control.Reporter) (*snapshot.Snapshot, error) {
	client := control.Client{DataDir: home.DataDir(), Timeout: timeout, Reporter: report}
	name, err := client.CallOr(ctx, control.Request{Command: control.Snapshot}, func() error {
		unlock, err := datadir.Lock(home)
		if err == nil {
			err = unlock()
		}
		if err == nil || errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%w in %s", ErrNotRunning, home)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return snapshot.Open(filepath.Join(home.SnapshotsDir(), filepath.Base(name)))
}

// ImportSnapshot verifies an exported snapshot against the genesis document, and restores it into a
// home that has no blocks. A validator then pauses voting.
func ImportSnapshot(c config.Config, home, file string) (*Block, error) {
	return restoreInto(c, home, func(h *emptyHome) (*Block, error) {
		from, err := os.Open(file)
		if err != nil {
			return nil, err
		}
		defer from.Close()
		dir := filepath.Join(h.home.JoinDir(), "imported")
		if err := snapshot.Remove(dir); err != nil {
			return nil, err
		}
		var proven *snapshot.Proven
		s, err := snapshot.Extract(from, dir)
		if err == nil {
			proven, err = s.Prove(h.genesis)
		}
		if err == nil {
			err = signer.PauseRestored(h.home.ValidatorPauseFile())
		}
		if err == nil {
			err = datadir.StageSnapshot(h.home, proven, c.State)
		}
		if err != nil {
			return nil, errors.Join(fmt.Errorf("%s: %w", file, err), snapshot.Remove(dir))
		}
		return lastBlockOf(proven.CometState), nil
	})
}

// VerifySnapshot verifies a whole snapshot against the genesis document in a file. `scratch` is a directory for
// data that does not fit in memory.
func VerifySnapshot(document string, s *snapshot.Snapshot, scratch string) (*Block, error) {
	g, err := genesis.Read(document)
	if err != nil {
		return nil, err
	}
	proven, err := s.Prove(g)
	if err != nil {
		return nil, err
	}
	return lastBlockOf(proven.CometState), s.Verify(scratch)
}
