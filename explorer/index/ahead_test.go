package index

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
)

const (
	aheadBlocks    = 60
	aheadRoundTrip = 120 * time.Millisecond
)

// ahead is a fake block source whose fetch latency exceeds its block interval, so the indexer never catches up.
type ahead struct {
	explorer.Source
	start time.Time
}

func (a ahead) head() ledger.Height {
	return ledger.Height(min(time.Since(a.start)/pace, aheadBlocks))
}

func (a ahead) Height(ctx context.Context) (ledger.Height, error) {
	awake.Sleep(ctx, aheadRoundTrip)
	return a.head(), nil
}

func (a ahead) WaitHeight(ctx context.Context, h ledger.Height) error {
	for a.head() < h && awake.Sleep(ctx, 10*time.Millisecond) {
	}
	return ctx.Err()
}

func (a ahead) Block(ctx context.Context, h ledger.Height) (*explorer.Block, error) {
	if h > a.head() {
		return nil, nil
	}
	awake.Sleep(ctx, 3*aheadRoundTrip)
	b, err := a.Source.Block(ctx, h)
	if b != nil {
		b.Time = ledger.UnixTime(a.start.Add(time.Duration(h) * pace).Unix())
	}
	return b, err
}

func TestIndexerCommitsPromptlyEvenIfItNeverCatchesUp(t *testing.T) {
	const height = 15
	chain := newFinished(t, 10, aheadBlocks*busyWork, busyWork)
	synctest.Test(t, func(t *testing.T) {
		db, start := explorertest.SQLite(t).Open(t), time.Now()
		run(t, db, ahead{chain, start}, height, Options{AtOnce: 8})
		if lag := time.Since(start) - height*pace; lag > 2*time.Second {
			t.Errorf("block %d became visible after %s of simulated time", height, lag)
		}
	})
}
