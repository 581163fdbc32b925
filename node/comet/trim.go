package comet

import (
	"context"
	"errors"
	"sort"
	"time"

	"github.com/tallystick/tallystick/client/awake"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet/wal"
)

// CometBFT stores two redundant records per block. The block's results are also in the receipt index, and the
// commit that this node first saw is superseded by the commit in the next block. On an idle network these records
// take two fifths of a block's disk space, so they are deleted for all but the newest keptResults blocks.
//
// The newest blocks keep their results because the index is not synced to disk. A power failure loses the
// last half minute of index writes, which covers thousands of blocks during block sync. Results that are
// missing from both the index and CometBFT's store must be recomputed, possibly from genesis.
const (
	keptResults     = 20_000
	resultsPerBatch = 1000
	trimResultsPoll = 10 * time.Second
)

// HasResults reports whether CometBFT still stores the results of a height.
func (c Chain) HasResults(height int64) (bool, error) { return c.StateDB.Has(resultsKey(height)) }

// TrimResults deletes redundant results and commits until ctx ends. The `indexed` function returns the height of
// the receipt index.
func (e *Engine) TrimResults(ctx context.Context, indexed func() ledger.Height) {
	for wait := time.Duration(0); awake.Sleep(ctx, wait); {
		began := time.Now()
		more, err := e.Chain.DeleteResults(int64(indexed()) - keptResults)
		if err != nil && ctx.Err() == nil {
			e.Log.Log.Warn("cannot delete old block results", "err", err)
		}
		if wait = trimResultsPoll; more && err == nil {
			wait = 4 * time.Since(began) // a long backlog must not delay new blocks
		}
	}
}

// DeleteResults deletes one batch of the oldest results up to the height `last`, and reports whether more
// remain.
func (c Chain) DeleteResults(last int64) (more bool, err error) {
	base := max(c.Base(), 1)
	first := base + int64(sort.Search(int(max(0, last-base+1)), func(i int) bool {
		has, readErr := c.HasResults(base + int64(i))
		err = errors.Join(err, readErr)
		return has
	}))
	if err != nil || first > last {
		return false, err
	}
	results, commits := c.StateDB.NewBatch(), c.BlockDB.NewBatch()
	defer results.Close()
	defer commits.Close()
	next := min(last+1, first+resultsPerBatch)
	for h := first; h < next; h++ {
		err = errors.Join(err, results.Delete(resultsKey(h)), commits.Delete(seenCommitKey(h)))
	}
	// Commits are deleted first, because the next batch starts at the first remaining result.
	return next <= last, errors.Join(err, commits.Write(), results.Write())
}

// TrimWAL deletes old WAL files until ctx ends. The `head` function returns the committed height and the time of
// that commit.
func (e *Engine) TrimWAL(ctx context.Context, head func() (ledger.Height, time.Time)) {
	started, _ := head()
	for awake.Sleep(ctx, time.Minute) {
		height, committed := head()
		if err := wal.Trim(e.Config.Consensus.WalFile(), height > started, committed); err != nil {
			e.Log.Log.Warn("cannot delete old consensus WAL files", "err", err)
		}
	}
}
