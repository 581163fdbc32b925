package index

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
)

const (
	farRoundTrip       = 150 * time.Millisecond
	blocksPerRoundTrip = 5
)

// farChain is a chain of empty blocks, on which each request takes one round trip of simulated time.
type farChain struct {
	explorer.Source
	start    time.Time
	limited  bool // it refuses to give its height while it serves blocks
	inFlight atomic.Int32
}

func (c *farChain) head() ledger.Height {
	return ledger.Height(time.Since(c.start) * blocksPerRoundTrip / farRoundTrip)
}

func (c *farChain) Height(ctx context.Context) (ledger.Height, error) {
	awake.Sleep(ctx, farRoundTrip/2)
	if c.limited && c.inFlight.Load() > 0 {
		return 0, errors.New("rate limited")
	}
	defer awake.Sleep(ctx, farRoundTrip/2)
	return c.head(), nil
}

func (c *farChain) Block(ctx context.Context, height ledger.Height) (*explorer.Block, error) {
	c.inFlight.Add(1)
	defer c.inFlight.Add(-1)
	awake.Sleep(ctx, farRoundTrip)
	return &explorer.Block{ExecutedBlock: ledger.ExecutedBlock{Height: height}}, nil
}

func TestPrefetcherStaysAFewRoundTripsBehindAFastChain(t *testing.T) {
	for _, limited := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			chain := &farChain{start: time.Now(), limited: limited}
			ctx, cancel := context.WithCancel(t.Context())
			f := New(nil, chain, Options{AtOnce: 8}).newPrefetcher(ctx, 1)
			defer f.wait()
			defer cancel()
			for range 3000 {
				got, ok := <-f.blocks
				if !ok {
					t.Fatal(f.err)
				}
				f.release(got)
				if trips := (chain.head() - got.block.Height) / blocksPerRoundTrip; trips > 12 {
					t.Fatalf("block %d arrived after %d round trips", got.block.Height, trips)
				}
			}
		})
	}
}
