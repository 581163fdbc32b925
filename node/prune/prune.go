// Package prune removes the blocks that a node need not keep, with everything that was stored
// about them: CometBFT's blocks, states and results, and the receipt index's records.
//
// What is left begins with one of the node's snapshots. So whatever is lost can be made anew
// from the snapshot and the blocks above it, as on a node that has joined there. The links that
// prove a snapshot (chainproof) are never removed, and were written with the snapshot.
//
// It works beside consensus, in steps of a few blocks with rests between them, and goes on
// after an interruption where it was. The index goes first, then the blocks: so a reader who
// still finds a block missing learns from the index's base that it is gone.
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
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/chainproof"
)

const (
	// look is how often the pruner looks for something to do.
	look = time.Second
	// step is how many heights are removed at once, and restFor how long the pruner rests
	// after each step, in times of what the step took.
	step    = 100
	restFor = 2
	// afterError is how long it waits to try again.
	afterError = time.Minute
	// again is how often the log names who holds the pruning back.
	again = 24 * time.Hour
)

// Index is the receipt index.
type Index interface {
	Base() ledger.Height
	Prune(ctx context.Context, upTo ledger.Height) error
}

// Archive is the copy that outlasts pruned blocks.
type Archive interface {
	// Sealed returns the height up to which the archive lists the node's blocks.
	Sealed() ledger.Height
	// Confirm returns nil only if blocks first to last are intact in the archive now.
	Confirm(first, last ledger.Height) error
}

// Options are what a pruner works on.
type Options struct {
	// Keep is what stays. The zero value keeps all blocks that there are: only headers go, from
	// before them.
	Keep   config.Keep
	Blocks sm.BlockStore
	States sm.Store
	// BlockDB and StateDB are where the two keep things. CometBFT never comes back to the
	// headers that it keeps for evidence.
	BlockDB, StateDB cometdb.DB
	Index            Index
	// Snapshots are the heights of those that there are, ascending.
	Snapshots func() []ledger.Height
	// Headers is how many headers below it a snapshot needs, and so the next one too.
	Headers int64
	// Readers are who else reads each block, by their names.
	Readers func() map[string]Reader
	// Archive must have every block that is pruned; nil if there is no archive.
	Archive Archive
	Log     *slog.Logger
}

// Reader is one who reads each block, at its own speed.
type Reader struct {
	Above ledger.Height // it still needs the blocks above this
	// Always keeps them however far behind it is. Else it loses them once it is further behind
	// than twice what is asked for.
	Always bool
}

// Pruner removes old blocks.
type Pruner struct {
	Options
	told    map[string]time.Time // when the log named a reader
	cleared int64                // before which no states and results are left; 0: not known
}

// New makes a pruner.
func New(o Options) *Pruner { return &Pruner{Options: o, told: map[string]time.Time{}} }

// Run removes what need not be kept until ctx ends.
func (p *Pruner) Run(ctx context.Context) {
	for ctx.Err() == nil {
		began := time.Now()
		more, err := p.Step(ctx)
		rest := restFor * time.Since(began)
		if !more {
			rest = max(rest, look)
		}
		if err != nil && ctx.Err() == nil {
			rest = afterError
			p.Log.Error("old blocks could not be removed", "err", err, "again", rest)
		}
		select {
		case <-ctx.Done():
		case <-time.After(rest):
		}
	}
}

// Step prunes a few blocks or headers, and reports whether more can be pruned.
func (p *Pruner) Step(ctx context.Context) (more bool, err error) {
	state, err := p.States.Load()
	if err != nil || state.LastBlockHeight == 0 {
		return false, err
	}
	// Headers first: those that are left never have a gap, which expire would not find.
	if more, err := p.expire(&state); more || err != nil || p.Keep == (config.Keep{}) {
		return more, err
	}
	base, first := p.base(&state), p.Blocks.Base()
	if end := min(base, ledger.Height(first+step)); p.Archive != nil && int64(end) > first {
		if err := p.Archive.Confirm(ledger.Height(first), end-1); err != nil {
			return false, fmt.Errorf("verify the archived copy: %w", err)
		}
	}
	if first := p.Index.Base(); base > first {
		if err := p.Index.Prune(ctx, min(base, first+step)); err != nil {
			return false, err
		}
	}
	// A rebuilt index may begin above the blocks that are to be kept.
	if last := min(int64(base), int64(p.Index.Base()), first+step); last > first {
		if _, _, err := p.Blocks.PruneBlocks(last, state); err != nil {
			return true, err
		}
		from := p.cleared
		if from == 0 { // the process may have ended here after the blocks of a step were gone
			from = max(1, first-step)
		}
		if err := p.States.PruneStates(from, last, chainproof.FirstHeader(p.Blocks)); err != nil { // the validators of each header stay
			return true, err
		}
		p.cleared = last
		return true, nil
	}
	return false, nil
}

// base is where the blocks may begin: at the last snapshot of which nobody needs what was before.
func (p *Pruner) base(state *sm.State) ledger.Height {
	most := p.outside(state, 1)
	for name, reader := range p.Readers() {
		at, least := reader.Above, ledger.Height(0)
		if at >= most {
			continue
		}
		if !reader.Always {
			least = p.outside(state, 2) // a reader that is gone must not fill the disk
		}
		if now := time.Now(); now.Sub(p.told[name]) > again {
			p.told[name] = now
			text := "old blocks are kept for a reader that is behind"
			if at < least {
				text = "old blocks are removed that a reader still needs: it is further behind than twice what storage.keep asks for"
				if p.Archive != nil {
					text += "; it can read them where an archive has them"
				}
			}
			p.Log.Warn(text, "reader", name, "height", at)
		}
		most = min(most, max(at, least))
	}
	if p.Archive != nil {
		most = min(most, p.Archive.Sealed())
	}
	snapshots := p.Snapshots()
	above, _ := slices.BinarySearch(snapshots, most+1)
	above = min(above, len(snapshots)-1) // a newcomer may be fetching the last but one, and needs the blocks since
	if above <= 0 {
		return 0
	}
	return snapshots[above-1]
}

// outside is the last height that need not be kept, if so many times of what is asked for are.
func (p *Pruner) outside(state *sm.State, times int64) ledger.Height {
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

// expire removes what was kept of removed blocks for evidence, and is too old for that.
func (p *Pruner) expire(state *sm.State) (more bool, err error) {
	base, oldest := p.Blocks.Base(), chainproof.FirstHeader(p.Blocks)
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
	return true, chainproof.RemoveHeaders(p.BlockDB, p.StateDB, oldest, next)
}
