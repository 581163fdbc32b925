package comet

import (
	"context"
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
	trimResultsPoll = 10 * time.Second
)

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
