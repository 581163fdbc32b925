package snapshot

import (
	"context"
	"time"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/setup/genesis"
)

// Replay takes snapshots while a stopped node executes old blocks. Pruning advances only to a snapshot, so without them
// it could not begin for a whole retention period. Replay takes none if the node does not prune.
type Replay struct {
	keeper   *Keeper
	end      Manifest      // only Height and Time, of the last block that will be executed
	previous *Manifest     // likewise, of the newest snapshot or attempt; nil if there is none
	pinned   *store.Pinned // the state that awaits its proof, or nil
}

// NewReplay returns a Replay that will end at the given block. The caller must close it.
func NewReplay(o Options, last ledger.Height, at ledger.UnixTime) (*Replay, error) {
	k, err := NewKeeper(o)
	if err != nil {
		return nil, err
	}
	k.rest = 0
	r := &Replay{keeper: k, end: Manifest{Height: last, Time: at}}
	if steps := o.Retention.Steps(k.all, o.Base()); len(steps) > 0 {
		r.previous = steps[len(steps)-1].Manifest
	}
	return r, nil
}

// RestoreLinks calls Keeper.RestoreLinks, and must precede Committed. Otherwise a proof could recreate a lost directory with
// only the new links, and the node would never restore the earlier ones.
func (r *Replay) RestoreLinks(g *genesis.Document, dir string) error {
	return r.keeper.RestoreLinks(g, dir)
}

// Committed must be called after each block. It only logs a failure, because the blocks matter more than the snapshots.
func (r *Replay) Committed(ctx context.Context) {
	k := r.keeper
	now := &Manifest{Height: k.Store.Height(), Time: k.Store.Time()}
	var err error
	switch {
	case r.pinned != nil && now.Height >= r.pinned.Height()+2: // two more blocks prove the state
		_, err = k.save(ctx, r.pinned)
		r.pinned = nil
	case r.pinned == nil && r.due(now):
		r.previous = now
		r.pinned, err = k.Store.Pin()
	}
	if err != nil && ctx.Err() == nil {
		k.Log.Warn("cannot take a snapshot, so pruning may be delayed", "height", r.previous.Height, "err", err)
	}
}

// due selects one block per step of the retention, starting one step before the history that the node must keep.
func (r *Replay) due(now *Manifest) bool {
	keep := r.keeper.Retention
	if !keep.prunes() || now.Height < minHeight || r.previous != nil && !keep.stepApart(r.previous, now) {
		return false
	}
	age := time.Duration(r.end.Time-now.Time) * time.Second
	return now.Height+keep.blocks()+keep.blocks()/pruneSteps >= r.end.Height ||
		keep.Keep.Period > 0 && age-keep.Keep.Period/pruneSteps <= keep.Keep.Period
}

// Close releases any pinned state.
func (r *Replay) Close() {
	if r.pinned != nil {
		_ = r.pinned.Close() // the state was only read
	}
}
