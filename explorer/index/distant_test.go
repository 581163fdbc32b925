package index

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallystick/tallystick/client/awake"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/ledger"
)

const (
	distantBlocks    = 60
	distantRoundTrip = 120 * time.Millisecond
)

// distant is a source that commits each block before the previous one has been fetched.
type distant struct {
	explorer.Source
	start time.Time
}

func (d distant) head() ledger.Height {
	return ledger.Height(min(time.Since(d.start)/pace, distantBlocks))
}

func (d distant) Height(ctx context.Context) (ledger.Height, error) {
	awake.Sleep(ctx, distantRoundTrip)
	return d.head(), nil
}

func (d distant) WaitHeight(ctx context.Context, h ledger.Height) error {
	for d.head() < h && awake.Sleep(ctx, 10*time.Millisecond) {
	}
	return ctx.Err()
}

func (d distant) Block(ctx context.Context, h ledger.Height) (*explorer.Block, error) {
	if h > d.head() {
		return nil, nil
	}
	awake.Sleep(ctx, 3*distantRoundTrip)
	b, err := d.Source.Block(ctx, h)
	if b != nil {
		b.Time = ledger.UnixTime(d.start.Add(time.Duration(h) * pace).Unix())
	}
	return b, err
}

func TestAnIndexThatIsAlwaysOneBlockBehindCommitsPromptly(t *testing.T) {
	const height = 15
	chain := newFinished(t, 10, distantBlocks*busyWork, busyWork)
	synctest.Test(t, func(t *testing.T) {
		db, start := explorertest.SQLite(t).Open(t), time.Now()
		run(t, db, distant{chain, start}, height, Options{AtOnce: 8})
		if lag := time.Since(start) - height*pace; lag > 2*time.Second {
			t.Errorf("block %d became visible after %s of simulated time", height, lag)
		}
	})
}
