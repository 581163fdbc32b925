package query

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// A `reading` holds the state of one call to a query method. After the first error, its methods run no more SQL
// and return zero values, and the `view` function returns that error. Callers therefore need not check for
// errors after each step.
type reading struct {
	*Reader
	*snapshot
	ctx context.Context
	err error // the first error

	pinned  *AsOf // the block that the request's cursor is pinned to; nil if none
	pinNext bool  // pin the next page's cursor to the block that the result reflects

	filterDigest []byte // for the next page's cursor; set by matchCursor
}

// The `view` function builds a result from one database snapshot.
func view[T any](ctx context.Context, r *Reader, build func(*reading) T) (out T, err error) {
	err = r.Together(ctx, func(ctx context.Context) (err error) {
		out, err = peek(ctx, r, build)
		return err
	})
	return out, err
}

// peek is like view, but does not start a read transaction. Use it for a single query, or for queries that need
// not see the same snapshot.
func peek[T any](ctx context.Context, r *Reader, build func(*reading) T) (out T, err error) {
	s, ok := ctx.Value(snapshotKey{}).(*snapshot)
	if !ok {
		release, admitted := r.readers.Acquire(ctx)
		if !admitted {
			return out, ctx.Err()
		}
		defer release()
		s = &snapshot{v: r.db}
	}
	q := &reading{Reader: r, snapshot: s, ctx: ctx}
	result := build(q)
	if !ok {
		q.err = cmp.Or(r.db.CheckSchema(ctx), q.err)
	}
	if q.err == nil {
		out = result
	}
	return out, q.err
}

func (q *reading) fail(err error) { q.err = cmp.Or(q.err, err) }

// reading.each runs a query and calls `visit` for each row.
func (q *reading) each(what string, visit func(scan store.Scanner) error, query string, args ...any) {
	if q.err != nil {
		return
	}
	if err := store.Each(q.ctx, q.v, visit, query, args...); err != nil {
		q.fail(fmt.Errorf("read %s: %w", what, err))
	}
}

// reading.rows runs a query, and yields after it has scanned each row. The next row overwrites the destinations.
func (q *reading) rows(what, query string, args []any, into ...any) func(yield func() bool) {
	return func(yield func() bool) {
		more := true
		q.each(what, func(scan store.Scanner) (err error) {
			if more {
				err = scan(into...)
				more = err == nil && yield()
			}
			return err
		}, query, args...)
	}
}

// find scans the first row of a query, and reports whether a row exists.
func (q *reading) find(what, query string, args []any, into ...any) bool {
	if q.err != nil {
		return false
	}
	err := q.v.QueryRow(q.ctx, query, args...).Scan(into...)
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		q.fail(fmt.Errorf("read %s: %w", what, err))
	}
	return err == nil
}

// reading.row is like reading.find, but fails with ErrNotFound if there is no row.
func (q *reading) row(what, query string, args []any, into ...any) {
	if !q.find(what, query, args, into...) {
		q.fail(ErrNotFound)
	}
}

// The `all` function runs a query and returns one item per row. Its `show` argument converts a row to an item.
func all[T any](q *reading, what string, show func(store.Scanner) (T, error), query string, args ...any) []T {
	out := []T{}
	q.each(what, func(scan store.Scanner) error {
		item, err := show(scan)
		out = append(out, item)
		return err
	}, query, args...)
	return out
}

// The `one` function returns the first row of a query, or fails with ErrNotFound.
func one[T any](q *reading, what string, show func(store.Scanner) (T, error), query string, args ...any) *T {
	list := all(q, what, show, query, args...)
	if len(list) == 0 {
		q.fail(ErrNotFound)
		return new(T)
	}
	return &list[0]
}

// scanNumber scans a single number, for use as an argument of another query.
func scanNumber(scan store.Scanner) (n any, err error) {
	err = scan(&n)
	return n, err
}

// placeOf builds a Place from a chain position and the block's time in milliseconds.
func placeOf(position int64, ms int64) Place {
	p := store.Position(position)
	place := Place{Height: uint64(p.Height()), Time: uint64(ms / 1000)}
	if i, ok := p.Index(); ok {
		place.Index = &i
	}
	return place
}

// position is the inverse of placeOf.
func (p Place) position() int64 {
	if p.Index == nil {
		return int64(store.OwnAt(ledger.Height(p.Height)))
	}
	return int64(store.TxAt(ledger.Height(p.Height), int(*p.Index)))
}

// reading.places converts chain positions to Place values. It fails with ErrNotFound if a block is not indexed.
func (q *reading) places(positions ...store.Position) map[store.Position]Place {
	const unknown = -1
	times := map[ledger.Height]int64{}
	var heights []any
	for _, p := range positions {
		if _, seen := times[p.Height()]; !seen {
			times[p.Height()] = unknown
			heights = append(heights, int64(p.Height()))
		}
	}
	for part := range slices.Chunk(heights, batchSize) {
		var height ledger.Height
		var ms int64
		for range q.rows("blocks' times", "SELECT height, time_ms FROM blocks WHERE height IN ("+store.Marks(len(part))+")", part, &height, &ms) {
			times[height] = ms
		}
	}
	out := map[store.Position]Place{}
	for _, p := range positions {
		if times[p.Height()] == unknown {
			q.fail(ErrNotFound)
		}
		out[p] = placeOf(int64(p), times[p.Height()])
	}
	return out
}

// span is an inclusive range of positions.
type span struct{ low, high int64 }

var everything = span{0, math.MaxInt64}

// reading.during returns the chain positions of the blocks in an inclusive period.
func (q *reading) during(from, to *ledger.UnixTime) span {
	q.requirePeriod(from, to)
	s := span{0, q.end() - 1}
	if from != nil && *from > 0 {
		s.low = q.firstAt(*from)
	}
	if to != nil {
		s.high = min(s.high, q.firstAfter(*to)-1)
	}
	return s
}

// firstAt returns the first position at or after t, or math.MaxInt64 if none exists.
func (q *reading) firstAt(t ledger.UnixTime) int64 { return q.firstsAt([]ledger.UnixTime{t})[0] }

// firstAfter returns the first position after t, or math.MaxInt64 if none exists.
func (q *reading) firstAfter(t ledger.UnixTime) int64 {
	if uint64(t) >= ledger.MaxJSONInteger {
		return math.MaxInt64
	}
	return q.firstAt(t + 1)
}

// reading.before returns the exclusive upper bound of the chain positions that a moment includes. It fails if
// the moment is a height that is not indexed yet, because the state at that height is unknown.
func (q *reading) before(m Moment) int64 {
	switch {
	case m.Height != nil && uint64(*m.Height) > ledger.MaxJSONInteger:
		q.fail(&InvalidError{"height", "must be at most 2^53 - 1"})
	case m.Height != nil && m.Time != nil:
		q.fail(&InvalidError{"at", "must be either a height or a time"})
	case m.Height != nil:
		q.indexedBlock(*m.Height)
		return int64(store.OwnAt(*m.Height + 1))
	case m.Time != nil:
		q.rejectPredecessorTime("time", *m.Time)
		q.requireThrough(*m.Time)
		return q.firstAfter(*m.Time)
	}
	return math.MaxInt64
}

// refs returns the symbols and decimals of assets.
func (q *reading) refs(assets ...crypto.Address) map[crypto.Address]AssetRef {
	out := map[crypto.Address]AssetRef{}
	var missing []any
	for _, a := range assets {
		if ref, ok := q.assets.Get(a); ok {
			out[a] = ref
		} else if _, seen := out[a]; !seen {
			out[a] = AssetRef{Asset: a}
			missing = append(missing, append([]byte(nil), a[:]...))
		}
	}
	for part := range slices.Chunk(missing, batchSize) {
		var asset crypto.Address
		var r store.AssetRecord
		for range q.rows("assets", "SELECT asset, record FROM assets WHERE asset IN ("+store.Marks(len(part))+")", part,
			store.Bytes(asset[:]), store.Record(&r)) {
			out[asset] = AssetRef{asset, r.Symbol, r.Decimals}
			q.assets.Add(asset, out[asset])
		}
	}
	return out
}

// nameAssets fills in the asset symbols and decimals of items. The assetOf callback must return nil for an item
// without an asset.
func nameAssets[T any](q *reading, items []T, assetOf func(*T) *AssetRef) {
	var refs []*AssetRef
	var assets []crypto.Address
	for i := range items {
		if ref := assetOf(&items[i]); ref != nil {
			refs, assets = append(refs, ref), append(assets, ref.Asset)
		}
	}
	named := q.refs(assets...)
	for _, ref := range refs {
		*ref = named[ref.Asset]
	}
}

// reading.known returns an asset's symbol and decimals, or fails with ErrNotFound.
func (q *reading) known(asset crypto.Address) AssetRef {
	ref := q.refs(asset)[asset]
	if ref.Symbol == "" {
		q.fail(ErrNotFound)
	}
	return ref
}
