package query

import (
	"context"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// A successor's block 0 describes the balances that it took over from its predecessor as issues. No money moved, so
// statements and payment lists start after that block. The index knows nothing about earlier times.

// origin describes how the network started.
type origin struct {
	time        ledger.UnixTime     // the genesis time
	predecessor *ledger.Predecessor // nil unless the network is a successor
}

// origin returns the network's origin, or the zero value if the index is empty.
func (q *reading) origin() (o origin) {
	if cached := q.cachedOrigin.Load(); cached != nil {
		return *cached
	}
	if q.find("the genesis block", "SELECT time_ms / 1000, (SELECT record FROM versions WHERE kind = ? AND key = ?) FROM blocks WHERE height = 0",
		[]any{int64(store.KindPredecessor), store.SingleKey}, &o.time, store.Record(&o.predecessor)) {
		q.cachedOrigin.Store(&o)
	}
	return o
}

// IsSuccessor reports whether the network continues a predecessor. It is false if the index is empty.
func (r *Reader) IsSuccessor(ctx context.Context) (bool, error) {
	return peek(ctx, r, func(q *reading) bool { return q.origin().predecessor != nil })
}

// firstPayment returns the first position at which a movement counts as a payment.
func (q *reading) firstPayment() int64 {
	if q.origin().predecessor != nil {
		return int64(store.OwnAt(1))
	}
	return 0
}

// rejectPredecessorTime fails if t is before a successor's genesis time. An empty result would wrongly suggest that
// accounts had no balance at that time.
func (q *reading) rejectPredecessorTime(field string, t ledger.UnixTime) {
	if o := q.origin(); o.predecessor != nil && t < o.time {
		q.fail(&InvalidError{
			field,
			"is before this network started on " + describe.UTC(uint64(o.time)) +
				"; earlier balances and payments are in the records of its predecessor",
		})
	}
}

// Opening reports whether the movement is a part of the genesis state: an opening balance, or a hold that a
// successor took over.
func (m Movement) Opening() bool { return m.Height == 0 }
