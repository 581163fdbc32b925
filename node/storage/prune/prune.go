// Package prune removes blocks that are outside the retention period, with everything stored about
// them: CometBFT's blocks, states and results, and the receipt index's records.
//
// The retained history always starts at one of the node's snapshots, so lost data can be rebuilt from
// that snapshot and the later blocks. The validator set links that prove a snapshot (package
// chainproof) are written with the snapshot, and are never pruned.
//
// Pruning runs in the background in small steps, and resumes after an interruption. The index is pruned before the
// blocks, so if a block is missing, the index's base height shows whether that block was pruned. A power cut can
// undo the index's pruning, so the pruner repeats that before anything else.
package prune

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sort"
	"time"

	cometdb "github.com/cometbft/cometbft-db"
	"github.com/cometbft/cometbft/evidence"
	sm "github.com/cometbft/cometbft/state"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet/chaindb"
)

const (
	// pollInterval is how often an idle pruner checks for work.
	pollInterval = time.Second
	// startGrace is how long all blocks are kept for a starting reader. After that, it counts as a lagging one.
	startGrace = 10 * time.Minute
	// step is the number of heights that are removed at once.
	step = 100
	// restFactor is the ratio of idle time to working time.
	restFactor = 2
	// retryInterval is the delay after an error.
	retryInterval = time.Minute
	// resyncInterval is the delay before a Reader is synced again after an error. An attempt can take far longer than a step.
	resyncInterval = 10 * time.Minute
	// warnInterval is how often the pruner warns about a lagging Reader.
	warnInterval = 24 * time.Hour
)

// Index is the receipt index.
type Index interface {
	Base() ledger.Height
	Prune(ctx context.Context, upTo ledger.Height) error
	SyncTo(ledger.Height) error
}

// Archive is the block archive, which keeps blocks after the node has pruned them.
type Archive interface {
	// Sealed returns the height up to which the node's blocks are listed in the archive.
	Sealed() ledger.Height
	// Confirm returns nil only if blocks `first` to `last` are currently intact in the archive.
	Confirm(first, last ledger.Height) error
}

// Options configure a Pruner.
type Options struct {
	// Keep is the retention window. The zero value keeps all stored blocks, and removes only expired headers
	// below the first block.
	Keep   config.Keep
	Blocks sm.BlockStore
	States sm.Store
	// BlockDB and StateDB are the databases of Blocks and States. CometBFT never removes the headers
	// that it keeps for evidence, so the pruner deletes them directly.
	BlockDB, StateDB cometdb.DB
	Index            Index
	// Snapshots returns the heights of the node's verified snapshots in ascending order.
	Snapshots func() []ledger.Height
	// Headers is the number of earlier headers that a snapshot's proof needs.
	Headers int64
	// Readers returns the services that read every block, by name.
	Readers func() map[string]Reader
	// Archive, if not nil, must contain a block before that block is pruned.
	Archive Archive
	Log     *slog.Logger
}

// Reader is a service that reads every block at its own pace.
type Reader struct {
	Above ledger.Height // it still needs the blocks above this height
	// Starting is true until the reader has tried to load its progress. Above is then 0, but the reader is not known to lag.
	Starting bool
	// If Always is true, the pruner keeps all blocks that the reader has not read, however far behind it is. If
	// Always is false, those blocks are kept for up to twice the retention period.
	Always bool
	// SyncTo is nil if a power cut cannot move Above back. Otherwise it makes the reader's progress up to a height durable,
	// unless it already is. It returns a height that is durable, even after an error.
	SyncTo func(context.Context, ledger.Height) (ledger.Height, error)
}

// Pruner removes old blocks.
type Pruner struct {
	began time.Time // of the first check for work

	Options
	warned     map[lag]time.Time // when each warning was last logged
	syncFailed time.Time         // when a reader last failed to sync
	syncErr    error             // of that attempt
	cleared    int64             // states and results below this height have been removed; 0 if unknown
}

// A lag identifies a warning about a reader. The warning of a delay must not suppress that of lost blocks.
type lag struct {
	reader    string
	abandoned bool
}

// New returns a Pruner.
func New(o Options) *Pruner { return &Pruner{Options: o, warned: map[lag]time.Time{}} }

// Run prunes until ctx ends.
func (p *Pruner) Run(ctx context.Context) {
	for ctx.Err() == nil {
		began := time.Now()
		more, err := p.Step(ctx)
		rest := restFactor * time.Since(began)
		if !more {
			rest = max(rest, pollInterval)
		}
		if err != nil && ctx.Err() == nil {
			rest = retryInterval
			p.Log.Error("pruning failed and will be retried", "err", err, "again", rest)
		}
		awake.Sleep(ctx, rest)
	}
}

// Step prunes a few blocks or headers, and reports whether more can be pruned.
func (p *Pruner) Step(ctx context.Context) (more bool, err error) {
	state, err := p.States.Load()
	if err != nil || state.LastBlockHeight == 0 {
		return false, err
	}
	// The block store syncs its pruning, but the index does not.
	if first, indexed := ledger.Height(p.Blocks.Base()), p.Index.Base(); first > 1 && indexed < first {
		return true, p.Index.Prune(ctx, min(first, indexed+step))
	}
	// Remove expired headers before blocks, because the expire method needs the remaining headers to be consecutive.
	if more, err := p.expire(&state); more || err != nil || p.Keep == (config.Keep{}) {
		return more, err
	}
	base, first := p.base(ctx, &state), p.Blocks.Base()
	if end := min(base, ledger.Height(first+step)); p.Archive != nil && int64(end) > first {
		if err := p.Archive.Confirm(ledger.Height(first), end-1); err != nil {
			return false, fmt.Errorf("cannot verify the archived copy: %w", err)
		}
	}
	if first := p.Index.Base(); base > first {
		if err := p.Index.Prune(ctx, min(base, first+step)); err != nil {
			return false, err
		}
	}
	// A rebuilt index may start at a later height than the oldest block to keep.
	if last := min(int64(base), int64(p.Index.Base()), first+step); last > first {
		if err := p.Index.SyncTo(ledger.Height(last)); err != nil { // otherwise a power cut could leave it behind the oldest block
			return true, err
		}
		if _, _, err := p.Blocks.PruneBlocks(last, state); err != nil {
			return true, err
		}
		from := p.cleared
		if from == 0 { // the previous process may have been killed between pruning blocks and states
			from = max(1, first-step)
		}
		if err := p.States.PruneStates(from, last, chaindb.FirstHeader(p.Blocks)); err != nil { // keeps the validators of every retained header
			return true, err
		}
		p.cleared = last
		return true, nil
	}
	return false, nil
}

// base returns the height of the newest snapshot below which no block is needed, or 0.
func (p *Pruner) base(ctx context.Context, state *sm.State) ledger.Height {
	if p.began.IsZero() {
		p.began = time.Now()
	}
	limit, snapshots := p.lastExpired(state, 1), p.Snapshots()
	for name, reader := range p.Readers() {
		if reader.Starting && time.Since(p.began) < startGrace {
			return 0
		}
		at, floor := reader.Above, ledger.Height(0)
		var unsynced error
		if reader.SyncTo != nil { // at most one sync for each snapshot
			needed := snapshotUpTo(snapshots, min(at, limit))
			if durable, err := p.sync(ctx, reader, needed); durable < needed {
				at, unsynced = durable, err
			}
		}
		if at >= limit {
			continue
		}
		if !reader.Always {
			floor = p.lastExpired(state, 2) // a stalled reader must not fill the disk
		}
		p.warn(name, at, at < floor, unsynced)
		limit = min(limit, max(at, floor))
	}
	if p.Archive != nil {
		limit = min(limit, p.Archive.Sealed())
	}
	return snapshotUpTo(snapshots, limit)
}

// sync calls the reader's SyncTo. Soon after an error, it only asks for the height that is already durable, and repeats the error.
func (p *Pruner) sync(ctx context.Context, reader Reader, height ledger.Height) (durable ledger.Height, err error) {
	if time.Since(p.syncFailed) < resyncInterval {
		durable, _ = reader.SyncTo(ctx, 0) // needs no sync, so it cannot fail
		return durable, p.syncErr
	}
	if durable, err = reader.SyncTo(ctx, height); err != nil {
		p.syncFailed, p.syncErr = time.Now(), err
	}
	return durable, err
}

// snapshotUpTo returns the newest snapshot up to a height at which the retained history may start, or 0.
func snapshotUpTo(snapshots []ledger.Height, limit ledger.Height) ledger.Height {
	above, _ := slices.BinarySearch(snapshots, limit+1)
	above = min(above, len(snapshots)-1) // a joining node may be fetching the second newest, and needs the later blocks
	if above <= 0 {
		return 0
	}
	return snapshots[above-1]
}

// warn logs a lagging reader, at most once per warnInterval. `unsynced` is the error from syncing its progress, or nil.
func (p *Pruner) warn(name string, at ledger.Height, abandoned bool, unsynced error) {
	if time.Since(p.warned[lag{name, abandoned}]) <= warnInterval {
		return
	}
	p.warned[lag{name, abandoned}] = time.Now()
	text := "pruning is delayed by a lagging reader"
	if abandoned {
		text = "pruning blocks that a reader still needs, because it lags by more than twice storage.keep"
		if p.Archive != nil {
			text += "; the blocks remain in the archive"
		}
	}
	log := p.Log.With("reader", name, "height", at)
	if unsynced != nil {
		log = log.With("err", unsynced)
	}
	log.Warn(text)
}

// lastExpired returns the highest block whose age exceeds `times` retention periods.
func (p *Pruner) lastExpired(state *sm.State, times int64) ledger.Height {
	top, first := state.LastBlockHeight, p.Blocks.Base()
	last := top - p.Headers
	if p.Keep.Blocks > 0 {
		last = min(last, top-times*int64(p.Keep.Blocks))
	}
	if p.Keep.Period > 0 {
		oldest := state.LastBlockTime.Add(-time.Duration(times) * p.Keep.Period)
		young := sort.Search(int(top-first), func(i int) bool {
			meta := p.Blocks.LoadBlockMeta(first + int64(i))
			return meta == nil || !meta.Header.Time.Before(oldest)
		})
		last = min(last, first+int64(young)-1)
	}
	return ledger.Height(max(last, 0))
}

// expire removes pruned blocks' headers and commits once evidence can no longer refer to them.
func (p *Pruner) expire(state *sm.State) (more bool, err error) {
	base, oldest := p.Blocks.Base(), chaindb.FirstHeader(p.Blocks)
	next := oldest
	for ; next < min(base, oldest+step); next++ {
		meta := p.Blocks.LoadBlockMeta(next)
		if meta != nil && !evidence.IsEvidenceExpired(state.LastBlockHeight, state.LastBlockTime, next, meta.Header.Time, state.ConsensusParams.Evidence) {
			break
		}
	}
	if next == oldest {
		return false, nil
	}
	return true, chaindb.RemoveHeaders(p.BlockDB, p.StateDB, oldest, next)
}
