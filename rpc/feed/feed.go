package feed

import (
	"container/list"
	"context"
	"fmt"
	"runtime"
	"sync"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Source is the feed's interface to the chain, a subset of rpc.Backend. Its
// methods must be safe for concurrent use.
type Source interface {
	// Height returns the highest height that can be read.
	Height() ledger.Height
	// WaitHeight waits until Height is at least height, or until ctx ends.
	WaitHeight(ctx context.Context, height ledger.Height) error
	// Segment returns a block's results from the receipt with the index `first`, or nil if the block is pruned. It may
	// stop once it has SegmentEvents receipts and events. It must include the block-level events if first is 0 or Head, and
	// needs no receipts if it is Head. Height 0 is the genesis.
	Segment(height ledger.Height, first int) (*BlockResults, error)
	// Block returns the block itself, or nil if it is pruned.
	Block(height ledger.Height) (*wire.Block, error)
	// Member returns an account's sponsor as of the end of the block at height, or zero if it has none.
	Member(height ledger.Height, account crypto.Address) (crypto.Address, error)
	// Seek returns the lowest height >= `from` whose block may match filter. If the source cannot tell, Seek
	// returns `from`. If nothing matches yet, it returns any height above Height.
	Seek(filter *Filter, from ledger.Height) (ledger.Height, error)
}

// SegmentEvents is the size at which a segment ends. A block can have 45 times as many events, which would take 400 MB.
const SegmentEvents = 4096

// Head selects the segment of a block that has no receipts.
const Head = -1

// segmentKey is the arguments of Source.Segment.
type segmentKey struct {
	height ledger.Height
	first  int
}

// Feed serves a chain's blocks to many readers. It is safe for concurrent use.
type Feed struct {
	source  Source
	ctx     context.Context // cancels all waits
	reading chan struct{}   // semaphore for loading older blocks
	newest  chan struct{}   // semaphore for loading the newest blocks, so that they never wait for older ones
	lagging chan struct{}   // semaphore for readers that are far behind

	mu        sync.Mutex // guards the fields below
	waiting   map[*waiter]struct{}
	following bool
	failure   error // the error that stopped follow
	kept      map[segmentKey]*list.Element
	order     *list.List // LRU list of *entry, most recently used first
	weight    int
}

// Limits on the cache and on concurrency.
const (
	maxKept   = 256      // segments
	maxWeight = 64 << 20 // approximate bytes; one segment is always cached, however large
	wakeBatch = 8        // readers
)

// New returns a feed of source. All waits end when ctx ends.
func New(ctx context.Context, source Source) *Feed {
	some := max(1, runtime.GOMAXPROCS(0)/2)
	return &Feed{
		source: source, ctx: ctx,
		reading: make(chan struct{}, some), newest: make(chan struct{}, some), lagging: make(chan struct{}, some),
		waiting: map[*waiter]struct{}{}, kept: map[segmentKey]*list.Element{}, order: list.New(),
	}
}

// Height returns the highest height that can be read.
func (f *Feed) Height() ledger.Height { return f.source.Height() }

// Waiting returns the number of readers that have read up to height and are
// waiting for more.
func (f *Feed) Waiting(height ledger.Height) (count int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for w := range f.waiting {
		if w.height > height {
			count++
		}
	}
	return count
}

// waiter waits for a height.
type waiter struct {
	height ledger.Height
	ready  chan struct{} // closed when the height is reached, or follow has failed
}

// Wait waits until the chain reaches height. It returns an error if ctx or the
// feed's context ends, or the source fails.
func (f *Feed) Wait(ctx context.Context, height ledger.Height) error {
	if f.source.Height() >= height {
		return nil
	}
	w := &waiter{height, make(chan struct{})}
	f.mu.Lock()
	if f.failure != nil {
		f.mu.Unlock()
		return f.failure
	}
	f.waiting[w] = struct{}{}
	// The block may have arrived since the first check, and its waiters may
	// already have been woken.
	if f.source.Height() >= height {
		delete(f.waiting, w)
		f.mu.Unlock()
		return nil
	}
	if !f.following {
		f.following = true
		go f.follow()
	}
	f.mu.Unlock()
	defer f.forget(w)
	select {
	case <-w.ready:
		f.mu.Lock()
		defer f.mu.Unlock()
		return f.failure
	case <-ctx.Done():
		return ctx.Err()
	case <-f.ctx.Done():
		return f.ctx.Err()
	}
}

func (f *Feed) forget(w *waiter) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.waiting, w)
}

// follow wakes waiters as blocks arrive, and exits when there are none left.
func (f *Feed) follow() {
	seen := f.source.Height()
	for {
		f.wake(f.ready(seen))
		f.mu.Lock()
		if len(f.waiting) == 0 {
			f.following = false
			f.mu.Unlock()
			return
		}
		f.mu.Unlock()
		if err := f.source.WaitHeight(f.ctx, seen+1); err != nil {
			f.fail(err)
			return
		}
		seen = f.source.Height()
	}
}

// ready removes and returns the waiters whose height has been reached.
func (f *Feed) ready(top ledger.Height) []*waiter {
	f.mu.Lock()
	defer f.mu.Unlock()
	var out []*waiter
	for w := range f.waiting {
		if w.height <= top {
			out = append(out, w)
			delete(f.waiting, w)
		}
	}
	return out
}

// wake wakes readers a few at a time, yielding in between so that other
// runnable goroutines, such as consensus, go first.
func (f *Feed) wake(ready []*waiter) {
	for i, w := range ready {
		if i%wakeBatch == wakeBatch-1 {
			runtime.Gosched()
		}
		close(w.ready)
	}
}

// fail ends all waits with err.
func (f *Feed) fail(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.failure = err
	for w := range f.waiting {
		close(w.ready)
	}
	clear(f.waiting)
}

// entry is a segment that is cached or being loaded.
type entry struct {
	segmentKey
	ready  chan struct{} // closed when the fields below are set
	block  *Block
	err    error
	weight int // guarded by Feed.mu
}

// Block returns the segment Head of a block.
func (f *Feed) Block(ctx context.Context, height ledger.Height) (*Block, error) {
	return f.Segment(ctx, height, Head)
}

// Segment returns the segment of a block that starts at a receipt. The chain must have reached the height. Errors
// include ErrNotKept and ctx's error. Concurrent requests for one segment share a single read.
func (f *Feed) Segment(ctx context.Context, height ledger.Height, first int) (*Block, error) {
	key := segmentKey{height, first}
	if height == 0 { // it has no receipts
		key.first = Head
	}
	f.mu.Lock()
	element := f.kept[key]
	if element == nil {
		element = f.order.PushFront(&entry{segmentKey: key, ready: make(chan struct{})})
		f.kept[key] = element
		go f.read(element)
	} else {
		f.order.MoveToFront(element)
	}
	f.mu.Unlock()
	e := element.Value.(*entry)
	select {
	case <-e.ready:
		return e.block, e.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// read loads an entry's block, and evicts other entries to stay within the limits.
func (f *Feed) read(element *list.Element) {
	e := element.Value.(*entry)
	places := f.reading
	if e.height+farBehind > f.source.Height() {
		places = f.newest
	}
	places <- struct{}{}
	done, err := f.source.Segment(e.height, e.first)
	<-places
	switch {
	case err != nil:
		e.err = fmt.Errorf("block %d: %w", e.height, err)
	case done == nil:
		e.err = fmt.Errorf("block %d: %w", e.height, ErrNotKept)
	default:
		e.block = newBlock(f.source, done)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	defer close(e.ready)
	if e.err != nil {
		f.drop(element)
		return
	}
	e.weight = e.block.weight()
	f.weight += e.weight
	for f.order.Len() > maxKept || f.weight > maxWeight {
		oldest := f.oldest(element)
		if oldest == nil {
			break
		}
		f.drop(oldest)
	}
}

// oldest returns the loaded entry that was used least recently, ignoring the entry `except`.
func (f *Feed) oldest(except *list.Element) *list.Element {
	for e := f.order.Back(); e != nil; e = e.Prev() {
		if e != except && e.Value.(*entry).weight > 0 {
			return e
		}
	}
	return nil
}

func (f *Feed) drop(element *list.Element) {
	e := f.order.Remove(element).(*entry)
	delete(f.kept, e.segmentKey)
	f.weight -= e.weight
}
