package replay

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/storage/datadir"
)

// Results recomputes the results of stored blocks on a scratch copy of the state. A receipt index that is being
// rebuilt needs these results, because only the lost index stored them. Results is not safe for concurrent use.
type Results struct {
	Data     *datadir.Dir
	Chain    chaindb.Chain
	App      app.Options
	Stopping <-chan struct{} // interrupts a replay, which resumes at the next start

	state *State // nil unless a replay is in progress
}

func (r *Results) dir() string { return filepath.Join(r.Data.Home.IndexDir(), "rerun") }

// Recompute executes b, after any earlier blocks that the scratch state lacks.
func (r *Results) Recompute(b *types.Block) (*ledger.ExecutedBlock, error) {
	if r.state == nil || int64(r.state.Height()) >= b.Height {
		if err := r.open(ledger.Height(b.Height) - 1); err != nil {
			return nil, fmt.Errorf("replay blocks from %d: %w", b.Height, err)
		}
	}
	for next := int64(r.state.Height()) + 1; next <= b.Height; next++ {
		select {
		case <-r.Stopping:
			return nil, context.Canceled
		default:
		}
		stored := r.Chain.LoadBlock(next)
		if stored == nil {
			return nil, fmt.Errorf("replay block %d: it is not stored", next)
		}
		if err := r.state.Run(stored); err != nil {
			return nil, fmt.Errorf("replay block %d: %w", next, err)
		}
	}
	out := r.state.Last()
	finished, err := r.Chain.HasResults(b.Height + 1)
	if finished {
		err = errors.Join(r.Close(), os.RemoveAll(r.dir()))
	}
	return &out, err
}

// open prepares a scratch state at or below height, reusing the state of an interrupted replay if possible.
func (r *Results) open(height ledger.Height) error {
	if err := r.Close(); err != nil {
		return err
	}
	c := r.Data.Config.State
	o := store.Options{CacheBytes: c.CacheBytes, BufferBytes: c.BufferBytes}
	var s *store.Store
	var err error
	if r.canResume(height) {
		s, _ = store.Open(r.dir(), o) // a damaged state is replaced
	}
	if s == nil {
		if err := errors.Join(os.RemoveAll(r.dir()), r.restore(height, o)); err != nil {
			return err
		}
		if s, err = store.Open(r.dir(), o); err != nil {
			return err
		}
	}
	s.DeferSyncs(nil) // a crash loses only progress
	r.App.Logger = r.Data.Log.With("module", "rerun")
	r.state, err = NewState(s, r.App, r.Data.Genesis)
	return err
}

// canResume reports whether there is a scratch state at or below height, without building its tree.
func (r *Results) canResume(height ledger.Height) bool {
	stored, err := store.OpenCopy(r.dir())
	if err != nil {
		return false
	}
	defer stored.Close() // read-only
	return stored.Height() <= height
}

// restore fills the scratch state from the newest snapshot at or below height. Without such a snapshot, the
// replay starts at genesis.
func (r *Results) restore(height ledger.Height, o store.Options) error {
	s, err := r.Data.FindSnapshot(slices.Backward, func(h ledger.Height) bool { return h <= height })
	if s != nil {
		return store.Restore(r.dir(), o, s.Height, s.Time, s.Root, s.State)
	}
	if base := r.Chain.Base(); err == nil && base > 1 {
		return fmt.Errorf("the oldest retained block is %d, and there is no snapshot before it", base)
	}
	return err
}

// Close closes the scratch state. It is idempotent.
func (r *Results) Close() error {
	if r.state == nil {
		return nil
	}
	state := r.state
	r.state = nil
	return state.Close()
}
