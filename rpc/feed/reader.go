package feed

import (
	"context"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Pick selects the items of a block that a reader receives, starting after an
// index (see Block.Notices and Block.Whole).
type Pick func(b *Block, after int64) ([]Item, error)

// Reader reads the stream from a cursor. It is not safe for concurrent use.
type Reader struct {
	feed   *Feed
	pick   Pick
	filter *Filter       // nil: no blocks are skipped
	height ledger.Height // the next block to read
	after  int64         // the index in that block after which to start
	seen   wire.Cursor   // everything up to here has been returned
}

// Read returns a reader that starts after a cursor.
func (f *Feed) Read(pick Pick, behind wire.Cursor) *Reader {
	r := &Reader{feed: f, pick: pick, height: ledger.Height(behind.Height), after: behind.Index, seen: behind}
	if behind.Index >= wire.IndexBlockEnd {
		r.height, r.after = r.height+1, wire.IndexBlockBegin
	}
	return r
}

// ReadNotices returns a reader of the notices that match filter. While it is
// far behind, it skips blocks without matches instead of loading them.
func (f *Feed) ReadNotices(filter *Filter, behind wire.Cursor) *Reader {
	r := f.Read(func(b *Block, after int64) ([]Item, error) { return b.Notices(filter, after) }, behind)
	r.filter = filter
	return r
}

// farBehind is the lag, in blocks, above which a reader seeks to the next
// matching block; for a smaller lag, scanning is cheaper. Such readers also
// share a concurrency limit, so that they never delay readers of the latest
// block, however many there are and however little they match.
const farBehind = 16

// FarBehind reports whether the reader lags enough to be subject to the
// concurrency limit for lagging readers.
func (r *Reader) FarBehind() bool { return r.Behind() > farBehind }

// place waits for the reader's turn to read a block. Call leave afterwards.
func (r *Reader) place(ctx context.Context) (leave func(), err error) {
	if !r.FarBehind() {
		return func() {}, nil
	}
	select {
	case r.feed.looking <- struct{}{}:
		return func() { <-r.feed.looking }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-r.feed.ctx.Done():
		return nil, r.feed.ctx.Err()
	}
}

// seek advances to the next block that may match, or else to the latest.
func (r *Reader) seek() error {
	if r.filter == nil || r.after != wire.IndexBlockBegin || !r.FarBehind() {
		return nil
	}
	top := r.feed.Height()
	next, err := r.feed.source.Seek(r.filter, r.height)
	r.height = max(r.height, min(next, top))
	return err
}

// Next waits for the next block, and returns the reader's items from it and the
// cursor after it. items may be empty.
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
	block, err := r.feed.Block(ctx, r.height)
	if err != nil {
		return nil, r.seen, err
	}
	if items, err = r.pick(block, r.after); err != nil {
		return nil, r.seen, err
	}
	r.height, r.after = r.height+1, wire.IndexBlockBegin
	if end = block.End(); r.seen.Compare(end) > 0 {
		end = r.seen // the starting cursor was beyond the block's last item
	}
	r.seen = end
	return items, end, nil
}

// Return rewinds the reader to a cursor that it returned, so that the items
// after it are returned again. A caller that cannot handle all items at once
// therefore need not retain them or their block.
func (r *Reader) Return(to wire.Cursor) {
	r.height, r.after, r.seen = ledger.Height(to.Height), to.Index, to
}

// Behind returns the number of blocks that the reader has yet to read.
func (r *Reader) Behind() uint64 {
	top := r.feed.Height()
	if top < r.height {
		return 0
	}
	return uint64(top-r.height) + 1
}
