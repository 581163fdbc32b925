//go:build long

package index

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/ledger"
)

// distant simulates a remote node whose responses are delayed and arrive out of order. It limits concurrent requests. For
// every twentieth block, it also fails the first request.
type distant struct {
	explorer.Source
	answers int

	mu      sync.Mutex
	asked   int // requests in flight
	most    int // the peak number of requests in flight
	refused int
	lapses  map[ledger.Height]bool
}

func (d *distant) Block(ctx context.Context, h ledger.Height) (*explorer.Block, error) {
	d.mu.Lock()
	d.asked++
	d.most = max(d.most, d.asked)
	lapse := h%20 == 7 && !d.lapses[h]
	d.lapses[h] = true
	refused := d.asked > d.answers
	if refused {
		d.refused++
	}
	d.mu.Unlock()
	defer func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.asked--
	}()
	if refused {
		return nil, errors.New("too many questions")
	}
	time.Sleep(time.Duration(rand.Int64N(int64(4 * time.Millisecond))))
	if lapse {
		return nil, ctx.Err()
	}
	return d.Source.Block(ctx, h)
}

func newDistant(src explorer.Source, answers int) *distant {
	return &distant{Source: src, answers: answers, lapses: map[ledger.Height]bool{}}
}

// A lagging indexer fetches up to AtOnce blocks concurrently, and indexes them in order.
func TestPrefetchIsConcurrentBoundedAndOrdered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		chain := explorertest.New(t, 27)
		chain.Grow(120)
		want := single(t, chain)
		for _, atOnce := range []int{0, 1, 7} {
			db := explorertest.SQLite(t).Open(t)
			d := newDistant(chain.Source(), 100)
			run(t, db, d, chain.Top(), Options{AtOnce: atOnce})
			if d.most != max(atOnce, 1) || d.asked != 0 {
				t.Errorf("of %d at once, %d were asked for, and %d wait for an answer after the end", atOnce, d.most, d.asked)
			}
			same(t, dump(t, db), want)
		}
	})
}

// If the node rejects concurrent requests, the indexer sends fewer at a time. It fails only if every request is rejected.
func TestPrefetchBacksOffFromAnOverloadedSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		chain := explorertest.New(t, 30)
		chain.Grow(200)
		want := single(t, chain)
		for _, answers := range []int{1, 3} {
			db := explorertest.SQLite(t).Open(t)
			d := newDistant(chain.Source(), answers)
			run(t, db, d, chain.Top(), Options{AtOnce: 8})
			if d.refused == 0 || d.refused > 60 {
				t.Errorf("of %d that it answers at once, it refused %d", answers, d.refused)
			}
			same(t, dump(t, db), want)
		}
		x := New(explorertest.SQLite(t).Open(t), newDistant(chain.Source(), 0), Options{AtOnce: 8, Fatal: true, Reconcile: -1})
		if err := x.Run(t.Context()); err == nil || x.Problem() != "no node is responding" {
			t.Errorf("%v, and readers are told %q", err, x.Problem())
		}
	})
}

func TestPrefetchWindowAdaptsToBlockSizeAndFailures(t *testing.T) {
	w := newWindow(8)
	came := func(n int, weight int64, want int) {
		t.Helper()
		for range n {
			w.received(weight)
		}
		if w.now != want {
			t.Fatalf("after %d of %d bytes: %d, want %d", n, weight, w.now, want)
		}
	}
	came(3, 700, 1)
	came(1, 700, 2)
	came(27*4, 700, 8)
	came(1, inFlightBytes/3, 3)
	came(100, inFlightBytes/3, 3)
	came(1, prefetchBytes, 1)
	came(100, prefetchBytes, 1)
	came(4, inFlightBytes/8, 2)
	came(4, inFlightBytes/8, 3)
	w.failed()
	came(7, 700, 1)
	came(1, 700, 2)
	for range 100 {
		w.failed()
	}
	came(maxGrowAfter-1, 700, 1)
	came(1, 700, 2)
}

// Fetching large blocks one at a time limits the indexer's memory use.
func TestLargeBlocksAreFetchedOneAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		chain := explorertest.New(t, 28)
		chain.Grow(60)
		d := newDistant(heavy{chain.Source()}, 100)
		run(t, explorertest.SQLite(t).Open(t), d, chain.Top(), Options{AtOnce: 8})
		if d.most != 1 {
			t.Errorf("%d large blocks were asked for at once", d.most)
		}
	})
}

// heavy is a block source whose blocks have the maximum size.
type heavy struct{ explorer.Source }

func (h heavy) Block(ctx context.Context, height ledger.Height) (*explorer.Block, error) {
	b, err := h.Source.Block(ctx, height)
	if b != nil {
		large := *b
		large.SizeBytes = prefetchBytes
		b = &large
	}
	return b, err
}

func TestIndexerKnowsTheChainHeightBeforeItReceivesABlock(t *testing.T) {
	chain := explorertest.New(t, 29)
	chain.Grow(30)
	src := &asked{Source: silent{chain.Source()}, first: make(chan struct{})}
	ctx, cancel := context.WithCancel(t.Context())
	x := New(explorertest.SQLite(t).Open(t), src, Options{Reconcile: -1})
	ended := make(chan error, 1)
	go func() { ended <- x.Run(ctx) }()
	<-src.first
	if x.Head() != chain.Top() {
		t.Errorf("the chain has %d blocks, and the index knows of %d", chain.Top(), x.Head())
	}
	cancel()
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
}

// silent is a block source that never answers a request for a block.
type silent struct{ explorer.Source }

func (silent) Block(ctx context.Context, _ ledger.Height) (*explorer.Block, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

// converting is a block source whose blocks after the 40th are small in storage, but have very many events. Like a
// remote node, it supplies those only to a caller that is not reading ahead.
type converting struct {
	explorer.Source
	events []ledger.Event
	large  atomic.Int32 // the number of such blocks that it has supplied
}

func (c *converting) Block(ctx context.Context, height ledger.Height) (*explorer.Block, error) {
	b := &explorer.Block{ExecutedBlock: ledger.ExecutedBlock{Height: height}, SizeBytes: 1000}
	if height > 40 {
		if explorer.IsReadingAhead(ctx) {
			return nil, errors.New("too large")
		}
		c.large.Add(1)
		b.Results = []ledger.TxResult{{Events: c.events}}
	}
	return b, nil
}

func TestAtMostTwoBlocksOfBatchesAreInMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src := &converting{events: make([]ledger.Event, 3*3*ledger.MaxLegs)}
		x := New(nil, src, Options{AtOnce: 8})
		x.head.Store(100)
		ctx, cancel := context.WithCancel(t.Context())
		f := x.newPrefetcher(ctx, 1)
		for range 40 {
			f.release(<-f.blocks)
		}
		if synctest.Wait(); src.large.Load() != 2 {
			t.Errorf("%d large blocks were fetched before the first was indexed", src.large.Load())
		}
		cancel()
		f.wait()
	})
}
