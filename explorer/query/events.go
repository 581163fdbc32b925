package query

import (
	"context"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Event is one effect, as JSON of the native RPC: {"type": …} and its fields.
type Event struct {
	Place
	Order uint32       `json:"order"` // among the events of its transaction or block, from 0
	Hash  *crypto.Hash `json:"hash"`  // of its transaction; null for the block's own
	Event wire.Event   `json:"event"`
}

// eventsAt are the events of one place, in order: those that movements tell whole,
// and those that are kept, each read along its key.
func (q *reading) eventsAt(position store.Position, p Page) *List[Event] {
	l := &list{letter: 'e', numbers: []string{"n"}}
	limit, after, from := q.limit(p), q.after(l, p), int64(0)
	if after != nil {
		from = after[0].(int64) + 1
	}
	place := q.places(position)[position]
	var hash *crypto.Hash
	if place.Index != nil {
		hash = new(crypto.Hash)
		q.row("a transaction", "SELECT hash FROM transactions WHERE position = ?", []any{int64(position)}, store.Bytes(hash[:]))
	}
	kept := all(q, "events", func(scan store.Scanner) (e Event, err error) {
		err = scan(&e.Order, store.Record(&e.Event))
		return e, err
	}, "SELECT n, body FROM events WHERE position = ? AND n >= ? ORDER BY n LIMIT ?", int64(position), from, limit+1)
	told := all(q, "movements", func(scan store.Scanner) (e Event, err error) {
		var m movementRow
		if err := scan(m.into()...); err != nil {
			return e, err
		}
		if told := m.movement(place, hash); told != nil {
			e.Order, e.Event.Event = told.Order, told.event(ledger.EventType(*m.kind))
			return e, nil
		}
		return e, errDamaged
	}, "SELECT "+firstColumns+" FROM movements m WHERE m.position = ? AND m.n >= ? AND m.type IN (1, 2, 3, 23) ORDER BY m.n LIMIT ?", int64(position), from, limit+1)
	out := &List[Event]{Stamp: q.stamp(q.end()), Items: append(kept, told...)}
	slices.SortFunc(out.Items, func(a, b Event) int { return int(a.Order) - int(b.Order) })
	if len(out.Items) > limit && q.err == nil {
		out.Items = out.Items[:limit]
		out.Next = q.next(l, []any{int64(out.Items[limit-1].Order)})
	}
	for i := range out.Items {
		out.Items[i].Place, out.Items[i].Hash = place, hash
	}
	return out
}

// event is the event that a movement tells whole.
func (m *Movement) event(kind ledger.EventType) ledger.Event {
	e := ledger.Event{Type: kind, Asset: m.Asset, Amount: m.Amount, Reference: m.Reference}
	for at, a := range map[*crypto.Address]*crypto.Address{&e.From: m.From, &e.To: m.To, &e.Other: m.Hold} {
		if a != nil {
			*at = *a
		}
	}
	return e
}

// AssetEvents is what happened to an asset beside movements: pauses, another
// issuer, metadata, approvals and freezes of holders.
func (r *Reader) AssetEvents(ctx context.Context, asset crypto.Address, p Page) (*List[Event], error) {
	l := &list{letter: 'E', what: "events", from: "events", args: []any{asset[:]}, numbers: []string{"position", "n"}, span: everything,
		where:   "asset = ? AND type <> 21 AND type <> 22 AND type <> 24", // no movements, which are asked for as such
		columns: "d.position, d.n, b.time_ms, t.hash, d.body",
		joins:   "JOIN blocks b ON b.height = (d.position >> 20) LEFT JOIN transactions t ON t.position = d.position"}
	return view(ctx, r, func(q *reading) *List[Event] {
		return page(q, l, p, func(scan store.Scanner) (e Event, err error) {
			var at, ms int64
			err = scan(&at, &e.Order, &ms, hash{&e.Hash}, store.Record(&e.Event))
			e.Place = placeOf(at, ms)
			return e, err
		})
	})
}
