package query

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// AsOf identifies the last block that a result reflects.
type AsOf struct {
	Height      uint64 `json:"height" doc:"The last block that the response reflects"`
	Time        uint64 `json:"time" doc:"The time of that block; 0 if the index is empty"`
	Provisional bool   `json:"provisional,omitempty" doc:"True if the index has no block after the requested time yet, so the response can still change"`
}

// Stamp is embedded in results that can change from block to block. Reader sets it on
// lists, statements and results for a Moment. It is zero on the items of a list.
type Stamp struct {
	AsOf AsOf `json:"asOf,omitzero"`
}

// Stamped gives access to the Stamp of any result that embeds one.
func (s *Stamp) Stamped() *AsOf { return &s.AsOf }

// snapshot is one read transaction. It belongs to one goroutine.
type snapshot struct {
	v           store.Read
	head        ledger.Height // the node's height when the request arrived
	tip         *AsOf         // the newest indexed block; nil until it is read
	provisional bool          // a query asked for a time at or after the newest indexed block
}

// snapshotKey is the context key of a *snapshot.
type snapshotKey struct{}

// catchUpTimeout bounds how long a request waits for blocks that are being indexed.
const catchUpTimeout = 2 * time.Second

// Reader.Together serves all queries that use f's context from one database snapshot. The queries must be
// sequential. On a busy chain the index always trails the node slightly, so if f fails with a *NotIndexedError,
// Together waits briefly for the node's blocks and calls f once more.
func (r *Reader) Together(ctx context.Context, f func(context.Context) error) error {
	if ctx.Value(snapshotKey{}) != nil {
		return f(ctx)
	}
	var head ledger.Height
	if r.follower != nil {
		head = r.follower.Head()
	}
	read := func() error {
		release, ok := r.readers.Acquire(ctx)
		if !ok {
			return ctx.Err()
		}
		defer release()
		return r.db.View(ctx, func(v store.Read) error {
			return f(context.WithValue(ctx, snapshotKey{}, &snapshot{v: v, head: head}))
		})
	}
	err := read()
	if behind, ok := errors.AsType[*NotIndexedError](err); !ok || behind.Tip.Height >= uint64(head) || r.follower.Problem() != "" {
		return err
	}
	wait, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	if r.db.Wait(wait, head) != nil {
		return err
	}
	return read()
}

// AsOf returns the newest indexed block. Queries in the same Together call also reflect this block, unless the
// Stamp of a query's result gives a different height.
func (r *Reader) AsOf(ctx context.Context) (AsOf, error) {
	return peek(ctx, r, func(q *reading) AsOf { return q.stamp(math.MaxInt64).AsOf })
}

// newest returns the last block that the query's result may reflect. If the page cursor is pinned to a block,
// newest returns that block. Otherwise it returns the newest indexed block.
func (q *reading) newest() AsOf {
	if q.pinned != nil {
		return *q.pinned
	}
	if q.tip == nil {
		q.tip = new(AsOf)
		q.tip.Provisional = !q.find("the newest block",
			"SELECT height, time_ms / 1000 FROM blocks ORDER BY height DESC LIMIT 1", nil, &q.tip.Height, &q.tip.Time)
	}
	return *q.tip
}

// indexedBlock fails with ErrNotFound if the height is not indexed.
func (q *reading) indexedBlock(height ledger.Height) AsOf {
	at := AsOf{Height: uint64(height)}
	q.row("block", "SELECT time_ms / 1000 FROM blocks WHERE height = ?", []any{int64(height)}, &at.Time)
	return at
}

// stamp returns the Stamp of a result that reflects all chain positions before `end`.
func (q *reading) stamp(end int64) Stamp {
	at := q.newest()
	if height := store.Position(max(end-1, 0)).Height(); uint64(height) < at.Height {
		at = q.indexedBlock(height)
	}
	at.Provisional = at.Provisional || q.provisional
	return Stamp{at}
}

// pin makes every page of a list reflect the same block as its first page. Call it directly after
// q.matchCursor. It returns p with the height removed from its cursor. The caller must ignore all positions at or after
// q.end().
//
// A cursor from release 0.2.0 or earlier has no height. With such a cursor, each remaining page of the list
// reflects the newest block.
func (q *reading) pin(p Page) Page {
	height, plain, ok := splitPinned(p.Cursor)
	q.pinNext = ok || p.Cursor == ""
	if !ok && p.Height != nil {
		q.newest() // reading.outdated needs the newest block
		q.pinned = new(q.indexedBlock(*p.Height))
	}
	if !ok {
		return p
	}
	if uint64(height) > q.newest().Height {
		q.fail(&InvalidError{"cursor", "refers to a block that this explorer has not indexed; retry later, or request the first page again"})
	}
	at := q.indexedBlock(height)
	q.pinned, p.Cursor = &at, plain
	return p
}

// reading.outdated reports whether blocks were indexed after the pinned block.
func (q *reading) outdated() bool { return q.pinned != nil && q.pinned.Height < q.tip.Height }

// reading.end returns the first chain position that the result must ignore, or math.MaxInt64 if there is no
// limit.
func (q *reading) end() int64 {
	if !q.outdated() {
		return math.MaxInt64
	}
	return int64(store.OwnAt(ledger.Height(q.pinned.Height + 1)))
}
