package snapshot

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/tallystick/tallystick/ledger"
)

// reportEvery is how often Request says what it is waiting for.
const reportEvery = 5 * time.Second

// Request is a snapshot that a running node was asked for.
type Request struct {
	Dir     string        // of the node's snapshots
	Above   ledger.Height // the newest snapshot before Ask was called
	Timeout time.Duration // limits the time without progress
	Running func() error  // fails if the node has stopped
	Report  func(string)  // receives what is being waited for
}

// Await waits for the snapshot that Ask requested. On failure, it cancels the request unless the
// node has accepted it.
func (r Request) Await(ctx context.Context) (*Snapshot, error) {
	defer os.Remove(filepath.Join(r.Dir, wanted))
	var stage string
	var changed, reported time.Time
	for {
		all, err := List(r.Dir)
		if err != nil {
			return nil, err
		}
		if n := len(all); n > 0 && all[n-1].Height > r.Above {
			return all[n-1], nil
		}
		if err := Failed(r.Dir); err != nil {
			return nil, fmt.Errorf("the node could not take a snapshot: %w", err)
		}
		if now := r.stage(); now != stage {
			stage, changed = now, time.Now()
		} else if time.Since(changed) >= r.Timeout {
			return nil, fmt.Errorf("no progress for %s while waiting for %s: `tally doctor` shows whether the chain is halted; "+
				"a snapshot that has begun is completed when blocks resume", r.Timeout, stage)
		}
		if time.Since(reported) >= reportEvery {
			if err := r.Running(); err != nil {
				return nil, err
			}
			r.Report("Waiting for " + stage + ".")
			reported = time.Now()
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// stage describes how far the node is. It changes with every chunk.
func (r Request) stage() string {
	if _, err := os.Stat(filepath.Join(r.Dir, wanted)); !errors.Is(err, os.ErrNotExist) {
		return "the node to accept the request"
	}
	parts, _ := os.ReadDir(filepath.Join(r.Dir, partial)) // missing until the first chunk
	return fmt.Sprintf("the node to write the state (%d parts so far) and commit the two blocks that prove it", len(parts))
}
