package comet

import (
	"context"
	"time"

	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/comet/wal"
)

// CometBFT stores two redundant records per block. The block's results are also in the receipt index, and the
// commit that this node first saw is superseded by the commit in the next block. On an idle network these records
// take two fifths of a block's disk space, so they are deleted for all but the newest keptResults blocks.
//
// Results that are missing from both the index and CometBFT's store must be recomputed, possibly from genesis. The
// index does not sync its writes, so it is synced before results are deleted, which is needed once per keptResults blocks.
const (
	keptResults     = 20_000
	trimResultsPoll = 10 * time.Second
)

// Index is the receipt index.
type Index interface {
	Height() ledger.Height
	// SyncTo makes the indexed blocks durable, at least up to a height.
	SyncTo(ledger.Height) error
}

// TrimResults deletes redundant results and commits until ctx ends.
func (e *Engine) TrimResults(ctx context.Context, index Index) {
	for wait := time.Duration(0); awake.Sleep(ctx, wait); {
		began := time.Now()
		more, err := trimResults(e.Chain, index, keptResults)
		if err != nil && ctx.Err() == nil {
			e.Log.Log.Warn("cannot delete old block results", "err", err)
		}
		if wait = trimResultsPoll; more && err == nil {
			wait = 4 * time.Since(began) // a long backlog must not delay new blocks
		}
	}
}

// trimResults deletes some of the results that are more than `kept` blocks below the index's height, and reports whether more remain.
func trimResults(chain chaindb.Chain, index Index, kept ledger.Height) (more bool, err error) {
	last := max(index.Height(), kept) - kept
	if err := index.SyncTo(last); err != nil {
		return false, err
	}
	return chain.DeleteResults(int64(last))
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
