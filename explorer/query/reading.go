package query

import (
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

// reading is one answer in the making. The first error sticks: behind it nothing more is
// asked, methods return what is empty, and view returns the error in place of the
// answer. So an answer is put together as if nothing could fail.
type reading struct {
	*Reader
	*snapshot
	ctx context.Context
	err error // the first

	pinned  *AsOf // the block that the cursor names; nil if it names none
	pinNext bool  // the next cursor names the answer's block
}

// view makes an answer from one commit.
func view[T any](ctx context.Context, r *Reader, answer func(*reading) T) (out T, err error) {
	err = r.Together(ctx, func(ctx context.Context) (err error) {
		out, err = glance(ctx, r, answer)
		return err
	})
	return out, err
}

// glance makes an answer from one query, or from several that need not see the same commit.
func glance[T any](ctx context.Context, r *Reader, answer func(*reading) T) (out T, err error) {
	s, ok := ctx.Value(snapshotKey{}).(*snapshot)
	if !ok {
		s = &snapshot{v: r.db}
	}
	q := &reading{Reader: r, snapshot: s, ctx: ctx}
	if made := answer(q); q.err == nil {
		out = made
	}
	return out, q.err
}

func (q *reading) fail(err error) {
	if q.err == nil {
		q.err = err
	}
}

// each runs a query and visits its rows.
func (q *reading) each(what string, visit func(scan store.Scanner) error, query string, args ...any) {
	if q.err != nil {
		return
	}
	if err := store.Each(q.ctx, q.v, visit, query, args...); err != nil {
		q.fail(fmt.Errorf("read %s: %w", what, err))
	}
}

// find reads the first row of a query; false where there is none.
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

// row is find for what must be there, or else the answer is ErrNotFound.
func (q *reading) row(what, query string, args []any, into ...any) {
	if !q.find(what, query, args, into...) {
		q.fail(ErrNotFound)
	}
}

// all reads the rows of a query; show reads the columns of one.
func all[T any](q *reading, what string, show func(store.Scanner) (T, error), query string, args ...any) []T {
	out := []T{}
	q.each(what, func(scan store.Scanner) error {
		item, err := show(scan)
		out = append(out, item)
		return err
	}, query, args...)
	return out
}

// one reads what must be there, or else the answer is ErrNotFound.
func one[T any](q *reading, what string, show func(store.Scanner) (T, error), query string, args ...any) *T {
	list := all(q, what, show, query, args...)
	if len(list) == 0 {
		q.fail(ErrNotFound)
		return new(T)
	}
	return &list[0]
}

// scanNumber reads a row of one number, to be asked for again.
func scanNumber(scan store.Scanner) (n any, err error) {
	err = scan(&n)
	return n, err
}

// address reads an address that may be NULL.
type address struct{ at **crypto.Address }

// Scan implements sql.Scanner.
func (a address) Scan(value any) error {
	b, _ := value.([]byte)
	if len(b) == 20 {
		*a.at = (*crypto.Address)(append([]byte(nil), b...))
	}
	return nil
}

// hash reads a hash that may be NULL.
type hash struct{ at **crypto.Hash }

// Scan implements sql.Scanner.
func (h hash) Scan(value any) error {
	b, _ := value.([]byte)
	if len(b) == 32 {
		*h.at = (*crypto.Hash)(append([]byte(nil), b...))
	}
	return nil
}

// placeOf is the place of a position; ms is its block's time.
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

// places are those of positions, whose blocks must be there.
func (q *reading) places(positions ...store.Position) map[store.Position]Place {
	const unknown = -1
	times := map[ledger.Height]int64{}
	var heights []any
	for _, p := range positions {
		if _, asked := times[p.Height()]; !asked {
			times[p.Height()] = unknown
			heights = append(heights, int64(p.Height()))
		}
	}
	for part := range slices.Chunk(heights, atOnce) {
		q.each("blocks' times", func(scan store.Scanner) error {
			var height ledger.Height
			var ms int64
			err := scan(&height, &ms)
			times[height] = ms
			return err
		}, "SELECT height, time_ms FROM blocks WHERE height IN ("+store.Marks(len(part))+")", part...)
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

// span is a range of positions, both included.
type span struct{ low, high int64 }

var everything = span{0, math.MaxInt64}

// during is the positions of blocks whose times lie in a period, both ends included.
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

// firstAt is the first position that is not before a time; the highest number where
// there is none.
func (q *reading) firstAt(t ledger.UnixTime) int64 { return q.firstsAt([]ledger.UnixTime{t})[0] }

// firstAfter is the first position that is later than a time; the highest number
// where there is none.
func (q *reading) firstAfter(t ledger.UnixTime) int64 {
	if uint64(t) >= ledger.MaxJSONInteger {
		return math.MaxInt64
	}
	return q.firstAt(t + 1)
}

// before is the first position that a moment does not see. A height must be indexed: it may
// come to be another than what is now.
func (q *reading) before(m Moment) int64 {
	switch {
	case m.Height != nil && uint64(*m.Height) > ledger.MaxJSONInteger:
		q.fail(&InvalidError{"height", "it is at most 2^53 - 1"})
	case m.Height != nil && m.Time != nil:
		q.fail(&InvalidError{"at", "give a height or a time, and not both"})
	case m.Height != nil:
		q.indexedBlock(*m.Height)
		return int64(store.OwnAt(*m.Height + 1))
	case m.Time != nil:
		q.requireThrough(*m.Time)
		return q.firstAfter(*m.Time)
	}
	return math.MaxInt64
}

// refs are the assets' symbols and decimals.
func (q *reading) refs(assets ...crypto.Address) map[crypto.Address]AssetRef {
	out := map[crypto.Address]AssetRef{}
	var missing []any
	for _, a := range assets {
		if ref, ok := q.assets.Get(a); ok {
			out[a] = ref
		} else if _, asked := out[a]; !asked {
			out[a] = AssetRef{Asset: a}
			missing = append(missing, append([]byte(nil), a[:]...))
		}
	}
	for part := range slices.Chunk(missing, atOnce) {
		q.each("assets", func(scan store.Scanner) error {
			var ref AssetRef
			var a store.AssetRecord
			if err := scan(store.Bytes(ref.Asset[:]), store.Record(&a)); err != nil {
				return err
			}
			ref.Symbol, ref.Decimals = a.Symbol, a.Decimals
			out[ref.Asset] = ref
			q.assets.Add(ref.Asset, ref)
			return nil
		}, "SELECT asset, record FROM assets WHERE asset IN ("+store.Marks(len(part))+")", part...)
	}
	return out
}

// nameAssets fills in the symbols and decimals of the assets that items are of; assetOf is
// nil for an item of none.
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

// known is an asset that the index must have.
func (q *reading) known(asset crypto.Address) AssetRef {
	ref := q.refs(asset)[asset]
	if ref.Symbol == "" {
		q.fail(ErrNotFound)
	}
	return ref
}
