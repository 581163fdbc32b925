package feed

import (
	"context"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/budget"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Pick selects which of a segment's items a reader receives. It considers only the items after a given index (see
// Block.Notices and Block.Whole).
type Pick func(b *Block, after int64) ([]Item, error)

// Reader reads the stream from a cursor. It is not safe for concurrent use.
type Reader struct {
	// Memory is optional. Next then reserves each segment before it selects items, and can return a *budget.FullError.
	Memory *budget.Reservation

	feed   *Feed
	pick   Pick
	seeks  []*Filter                // a block that matches none of these can be skipped; nil: no blocks are skipped
	end    func(*Block) wire.Cursor // returns the cursor after a block
	parts  partFinder               // finds the parts of a successor's block 0; nil: they are skipped
	filter *Filter                  // selects the events of those parts
	shown  eventFilter              // removes what a bound key must not see of them; nil: nothing
	height ledger.Height            // the next block to read
	after  int64                    // the index in that block after which to start
	first  int                      // the index in that block at which the next segment starts
	heads  bool                     // it needs no receipts
	latest segmentKey               // the segment that Next read last
	seen   wire.Cursor              // everything up to here has been returned
}

// Read returns a reader that starts after a cursor.
func (f *Feed) Read(pick Pick, behind wire.Cursor) *Reader {
	r := &Reader{feed: f, pick: pick, end: (*Block).End, height: ledger.Height(behind.Height), after: behind.Index, seen: behind}
	if behind.Index >= wire.IndexBlockEnd {
		r.height, r.after = r.height+1, wire.IndexBlockBegin
	}
	return r
}

// ReadHeads is like Read, for a pick that needs no receipts. It gets each block once.
func (f *Feed) ReadHeads(pick Pick, behind wire.Cursor) *Reader {
	r := f.Read(pick, behind)
	r.heads = true
	return r
}

// ReadNotices returns a reader of the notices that match filter. While the reader is far behind, it skips
// blocks without matches instead of loading them.
func (f *Feed) ReadNotices(filter *Filter, behind wire.Cursor) *Reader {
	r := f.Read(func(b *Block, after int64) ([]Item, error) { return b.Notices(filter, after) }, behind)
	r.seeks = []*Filter{filter}
	r.parts = filter.findPart
	r.filter = filter
	return r
}

// farBehind is the lag, in blocks, above which a reader skips to the next matching block instead of scanning
// every block. Readers that lag this far also share a concurrency limit, so that any number of them cannot
// delay readers of the latest block.
const farBehind = 16

// FarBehind reports whether the reader lags enough to be subject to the
// concurrency limit for lagging readers.
func (r *Reader) FarBehind() bool { return r.Behind() > farBehind }

// Reader.place waits until the concurrency limit allows the reader to read a block. Call the returned function
// after reading.
func (r *Reader) place(ctx context.Context) (leave func(), err error) {
	if !r.FarBehind() {
		return func() {}, nil
	}
	select {
	case r.feed.lagging <- struct{}{}:
		return func() { <-r.feed.lagging }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-r.feed.ctx.Done():
		return nil, r.feed.ctx.Err()
	}
}

// seek advances to the next block that may match a filter, or to the latest block if none does.
func (r *Reader) seek() error {
	if r.seeks == nil || r.InBlock() || !r.FarBehind() {
		return nil
	}
	first := r.feed.Height()
	for _, filter := range r.seeks {
		next, err := r.feed.source.Seek(filter, r.height)
		if err != nil {
			return err
		}
		first = min(first, next)
	}
	r.height = max(r.height, first)
	return nil
}

// InBlock reports whether the reader has passed the start of its next block.
func (r *Reader) InBlock() bool { return r.after != wire.IndexBlockBegin || r.first > 0 }

// Next waits for the next segment, and returns the items selected from it and the cursor after them. That is the block's
// end if the segment is its last. items may be empty. A successor's block 0 takes one call for each part (see PartEvents).
func (r *Reader) Next(ctx context.Context) (items []Item, end wire.Cursor, err error) {
	if err := r.feed.Wait(ctx, r.height); err != nil {
		return nil, r.seen, err
	}
	leave, err := r.place(ctx)
	if err != nil {
		return nil, r.seen, err
	}
	defer leave()
	if err := r.seek(); err != nil {
		return nil, r.seen, err
	}
	if r.latest = (segmentKey{r.height, r.first}); r.heads {
		r.latest.first = Head
	}
	block, err := r.feed.Segment(ctx, r.height, r.latest.first)
	if err == nil {
		err = r.Memory.Fit(block.WorkBytes())
	}
	if err != nil {
		return nil, r.seen, err
	}
	items, end, isPart, err := r.nextPart(block)
	if err != nil {
		return nil, r.seen, err
	}
	if isPart {
		r.after, r.seen = end.Index, end
		return items, end, nil
	}
	if items, err = r.pick(block, r.after); err != nil {
		return nil, r.seen, err
	}
	if !r.heads && block.After > 0 { // the segment's own end would show a bound key how many transactions there are
		if r.first = block.Before + len(block.Receipts); len(items) > 0 {
			r.seen = items[len(items)-1].Cursor
		}
		return items, r.seen, nil
	}
	r.height, r.after, r.first = r.height+1, wire.IndexBlockBegin, 0
	if end = r.end(block); r.seen.Compare(end) > 0 {
		end = r.seen // the starting cursor was beyond the block's last item
	}
	r.seen = end
	return items, end, nil
}

// Return rewinds the reader to a cursor from an earlier call of Next, so that the items after that cursor are
// read again. This lets a caller discard the items that it cannot handle yet, instead of keeping them and their
// segment in memory.
func (r *Reader) Return(to wire.Cursor) {
	r.height = ledger.Height(to.Height)
	r.after, r.first = to.Index, 0
	if r.latest.height == r.height && int64(r.latest.first) <= to.Index+1 { // the earlier segments are not needed
		r.first = max(r.latest.first, 0)
	}
	r.seen = to
}

// Behind returns the number of blocks that the reader has yet to read.
func (r *Reader) Behind() uint64 {
	top := r.feed.Height()
	if top < r.height {
		return 0
	}
	return uint64(top-r.height) + 1
}
