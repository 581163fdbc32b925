package index

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/ledger"
)

// Limits on reading ahead.
const (
	prefetchBlocks = 512
	prefetchBytes  = 8 << 20 // total weight of buffered blocks; a larger block is buffered alone
	inFlightBytes  = 1 << 20 // estimated total size of concurrent requests
	eventBytes     = 320     // the memory of a decoded event
)

// prefetcher fetches blocks in order, before the index needs them.
type prefetcher struct {
	blocks chan *fetched // closed when the prefetcher stops
	err    error         // why it stopped; read only after blocks is closed
	memory *semaphore.Weighted
}

type fetched struct {
	block  *explorer.Block
	weight int64
}

// work estimates the cost of indexing a block, in events. A transaction without events counts as one.
func work(b *explorer.Block) (events int) {
	for i := range b.Results {
		events += max(len(b.Results[i].Events), 1)
	}
	return events + len(b.Events)
}

// weight estimates the memory of a block. Its stored size omits the events, which take fifteen times as much in a batch
// of conversions. That size is taken to cover each transaction's first event.
func weight(b *explorer.Block) int64 {
	return min(int64(b.SizeBytes)+eventBytes*int64(work(b)-len(b.Results))+1, prefetchBytes)
}

func (x *Index) newPrefetcher(ctx context.Context, next ledger.Height) *prefetcher {
	f := &prefetcher{blocks: make(chan *fetched, prefetchBlocks), memory: semaphore.NewWeighted(prefetchBytes)}
	go func() {
		f.err = recovered(func() error { return f.run(ctx, x.src, next, &x.head, x.o.AtOnce) })
		close(f.blocks)
	}()
	return f
}

// wait blocks until the prefetcher has stopped. Its context must have ended.
func (f *prefetcher) wait() {
	for range f.blocks {
	}
}

func (f *prefetcher) run(ctx context.Context, src explorer.Source, next ledger.Height, head *atomic.Uint64, limit int) error {
	requests, width := blockRequests{src: src, next: next}, newWindow(limit)
	defer func() { requests.reset(next) }()
	for {
		requests.fill(ctx, ledger.Height(head.Load()), width.now)
		b, alone, err := requests.first()
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil && alone:
			return sourceError(fmt.Errorf("read block %d: %w", next, err))
		case err != nil: // the source may be overloaded, or the block large: retry it alone
			width.failed()
			requests.reset(next)
			continue
		case b == nil:
			requests.reset(next)
			if err := f.idle(ctx, src, next, head); err != nil {
				return err
			}
			continue
		}
		// Blocks beyond the known head are requested one at a time, so the head must not stay outdated. After a large
		// block, the index needs to know whether it is behind.
		if known := ledger.Height(head.Load()); next%256 == 255 || next > known || next == known && work(b) >= busyWork {
			if err := requests.refreshHead(ctx, head); err != nil {
				return err
			}
		}
		if uint64(next) > head.Load() {
			head.Store(uint64(next))
		}
		got := &fetched{b, weight(b)}
		width.received(got.weight)
		if err := f.memory.Acquire(ctx, got.weight); err != nil {
			return err
		}
		select {
		case f.blocks <- got:
		case <-ctx.Done():
			return ctx.Err()
		}
		next++
	}
}

// idle waits for the next block.
func (f *prefetcher) idle(ctx context.Context, src explorer.Source, next ledger.Height, head *atomic.Uint64) error {
	if err := src.WaitHeight(ctx, next); err != nil {
		return sourceError(fmt.Errorf("wait for block %d: %w", next, err))
	}
	return refreshHead(ctx, src, head)
}

// refreshHead stores the source's height in head.
func refreshHead(ctx context.Context, src explorer.Source, head *atomic.Uint64) error {
	height, err := src.Height(ctx)
	if err != nil {
		return sourceError(fmt.Errorf("request the node's height: %w", err))
	}
	head.Store(uint64(height))
	return nil
}

// prefetcher.ready returns the next block if it has been fetched, or nil.
func (f *prefetcher) ready() *fetched {
	select {
	case b := <-f.blocks: // nil if the channel is closed
		return b
	default:
		return nil
	}
}

// prefetcher.await returns the next block, or nil if it is not fetched within the timeout.
func (f *prefetcher) await(timeout time.Duration) *fetched {
	select {
	case b := <-f.blocks: // nil if the channel is closed
		return b
	case <-time.After(timeout):
		return nil
	}
}

func (f *prefetcher) release(b *fetched) { f.memory.Release(b.weight) }

// blockRequests is the ordered queue of in-flight block requests. Pipelining hides the latency of a
// remote node.
type blockRequests struct {
	src      explorer.Source
	next     ledger.Height // the next height to request
	inFlight []*blockRequest
	ctx      context.Context // shared by the in-flight requests
	cancel   context.CancelFunc
}

type blockRequest struct {
	overlapped bool // other requests were in flight when it started
	ended      chan struct{}
	block      *explorer.Block // valid after ended is closed
	err        error
}

// blockRequests.fill requests blocks up to height `head`, until `width` requests are in flight. If no request
// is in flight, it starts one regardless of `head` and `width`.
func (a *blockRequests) fill(ctx context.Context, head ledger.Height, width int) {
	if a.cancel == nil {
		a.ctx, a.cancel = context.WithCancel(ctx)
	}
	for len(a.inFlight) == 0 || len(a.inFlight) < width && a.next <= head {
		ctx, height := a.ctx, a.next
		q := &blockRequest{overlapped: len(a.inFlight) > 0, ended: make(chan struct{})}
		if q.overlapped {
			ctx = explorer.ReadingAhead(ctx)
		}
		go func() {
			defer close(q.ended)
			q.err = recovered(func() (err error) {
				q.block, err = a.src.Block(ctx, height)
				return err
			})
		}()
		a.inFlight = append(a.inFlight, q)
		a.next++
	}
}

// blockRequests.first waits for the oldest request. `alone` is true if no other request ran at the same time.
func (a *blockRequests) first() (b *explorer.Block, alone bool, err error) {
	q := a.inFlight[0]
	alone = !q.overlapped && len(a.inFlight) == 1
	a.inFlight = slices.Delete(a.inFlight, 0, 1) // which also drops the reference to the block
	<-q.ended
	return q.block, alone, q.err
}

// blockRequests.refreshHead is like refreshHead. The in-flight requests may use up the source's rate limit, so after a failure
// it waits for them and tries again.
func (a *blockRequests) refreshHead(ctx context.Context, head *atomic.Uint64) error {
	if err := refreshHead(ctx, a.src, head); err == nil || len(a.inFlight) == 0 {
		return err
	}
	for _, q := range a.inFlight {
		<-q.ended
	}
	return refreshHead(ctx, a.src, head)
}

// reset cancels all in-flight requests, waits for them, and restarts from height `next`.
func (a *blockRequests) reset(next ledger.Height) {
	if a.cancel != nil {
		a.cancel()
		a.cancel = nil
	}
	for len(a.inFlight) > 0 {
		_, _, _ = a.first()
	}
	a.next = next
}

// window is the number of concurrent block requests. The number grows by one after several consecutive small
// blocks, and shrinks after a failure or a large block.
type window struct {
	now, limit int
	small      int // consecutive small blocks since the last change
	growAfter  int // number of small blocks after which the window grows; doubles after each failure
}

const (
	minGrowAfter = 4
	maxGrowAfter = 256
)

func newWindow(limit int) *window { return &window{now: 1, limit: limit, growAfter: minGrowAfter} }

// window.received records the size of a received block. It adjusts the window to keep the total size of
// in-flight blocks under inFlightBytes. The total can briefly be higher when large blocks follow small ones.
func (w *window) received(weight int64) {
	fit := int(max(1, min(inFlightBytes/weight, int64(w.limit))))
	switch w.small++; {
	case fit < w.now:
		w.now, w.small = fit, 0
	case w.small >= w.growAfter && w.now < fit:
		w.now, w.small = w.now+1, 0
	}
}

// window.failed records a failed request.
func (w *window) failed() {
	w.now = 1
	w.small = 0
	w.growAfter = min(2*w.growAfter, maxGrowAfter)
}
