package live

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
)

// counted is a fake ledger that tracks concurrent block reads, and panics a configured number of times.
type counted struct {
	*growing
	now, most, crashes atomic.Int64
}

func (c *counted) Block(ctx context.Context, h ledger.Height) (*query.Block, error) {
	n := c.now.Add(1)
	defer c.now.Add(-1)
	for old := c.most.Load(); n > old && !c.most.CompareAndSwap(old, n); old = c.most.Load() {
	}
	time.Sleep(time.Millisecond) // simulates database latency
	return c.growing.Block(ctx, h)
}

func (c *counted) Status(ctx context.Context) (*query.Status, error) {
	if c.crashes.Add(-1) >= 0 {
		panic("a status that nobody thought of")
	}
	return c.growing.Status(ctx)
}

// Many stream clients that reconnect at once must not monopolise the database.
func TestConcurrentDatabaseReadsForReconnectingClientsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &counted{growing: newLedger(60)}
		_, network := served(t, c, Options{})
		var viewers []*viewer
		for range 20 {
			viewers = append(viewers, view(t, network.Client("192.0.2.1"), events, "1"))
		}
		for _, v := range viewers {
			v.wantBlocks(2, 60)
		}
		if most := c.most.Load(); most != maxUnboundReads {
			t.Errorf("%d blocks were read at once", most)
		}
	})
}

func TestEventBroadcastingContinuesAfterAPanic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &counted{growing: newLedger(20)}
		c.crashes.Store(1)
		_, network := served(t, c, Options{})
		v := view(t, network.Client("192.0.2.1"), events, "20")
		c.Grow(1)
		v.wantBlocks(21, 21)
		if c.crashes.Load() >= 0 {
			t.Error("there was no panic")
		}
	})
}
