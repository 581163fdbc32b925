package query

import (
	"cmp"
	"context"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Event is a ledger event and its location in the chain. The event has the same format as in JSON-RPC.
type Event struct {
	Place
	Order uint32       `json:"order"` // zero-based index within its transaction or block
	Hash  *crypto.Hash `json:"hash"`  // the transaction's hash; null for a block-level event
	Event wire.Event   `json:"event"`
}

// PaymentID returns the ID of the event's movement, or "" if the event moves no funds.
func (e Event) PaymentID() string {
	switch {
	case e.Event.Type.Movement().IsZero():
		return ""
	case e.Event.Type == ledger.EventPaidIn:
		return paymentID(e.Place, e.Order-store.PaidInOffset)
	}
	return paymentID(e.Place, e.Order)
}

// eventsAt lists the events at one position, in order.
func (q *reading) eventsAt(position store.Position, p Page) *List[Event] {
	l := &list{letter: 'e', numbers: []string{"n"}}
	limit := q.limit(p)
	after := q.after(l, q.matchCursor(p, position))
	from := int64(0)
	if after != nil {
		from = after[0].(int64) + 1
	}
	out := &List[Event]{Items: q.eventsFrom(position, from, limit+1), Stamp: q.stamp(q.end())}
	if len(out.Items) > limit && q.err == nil {
		out.Items = out.Items[:limit]
		out.Next = q.next(l, []any{int64(out.Items[limit-1].Order)})
	}
	return out
}

// eventsFrom returns up to `limit` events at one position, starting at an index. It merges the stored events with those
// that are reconstructed from movements.
func (q *reading) eventsFrom(position store.Position, from int64, limit int) []Event {
	place := q.places(position)[position]
	var hash *crypto.Hash
	if place.Index != nil {
		hash = new(crypto.Hash)
		q.row("transaction", "SELECT hash FROM transactions WHERE position = ?", []any{int64(position)}, store.Bytes(hash[:]))
	}
	stored := all(q, "events", func(scan store.Scanner) (e Event, err error) {
		err = scan(&e.Order, store.Record(&e.Event))
		return e, err
	}, "SELECT n, body FROM events WHERE position = ? AND n >= ? ORDER BY n LIMIT ?", int64(position), from, limit)
	derived := all(q, "movements", scanDerivedEvent, "SELECT "+firstColumns+" FROM movements m WHERE m.position = ? AND m.n >= ? AND "+
		derivedEvents+" ORDER BY m.n LIMIT ?", int64(position), from, limit)
	events := append(stored, derived...)
	slices.SortFunc(events, byOrder)
	events = events[:min(len(events), limit)]
	for i := range events {
		events[i].Place, events[i].Hash = place, hash
	}
	return events
}

func byOrder(a, b Event) int { return int(a.Order) - int(b.Order) }

// derivedEvents selects the movements whose events are not stored in the events table.
const derivedEvents = "m.type IN (1, 2, 3, 23)"

// scanDerivedEvent scans firstColumns. The caller sets the event's place and hash.
func scanDerivedEvent(scan store.Scanner) (e Event, err error) {
	var row movementRow
	if err := scan(row.into()...); err != nil {
		return e, err
	}
	m := row.movement(Place{}, nil)
	if m == nil {
		return e, ErrCorrupt
	}
	e.Order, e.Event.Event = m.Order, m.event(ledger.EventType(*row.kind))
	return e, nil
}

// event reconstructs an event that is stored only as a movement.
func (m *Movement) event(kind ledger.EventType) ledger.Event {
	var none crypto.Address
	return ledger.Event{Type: kind, Asset: m.Asset, Amount: m.Amount, Reference: m.Reference,
		From: *cmp.Or(m.From, &none), To: *cmp.Or(m.To, &none), Other: *cmp.Or(m.Hold, &none)}
}

// AssetEvents lists an asset's events other than movements: pauses, changes of issuer and metadata,
// holder approvals and freezes, and the choices of a deposit asset.
func (r *Reader) AssetEvents(ctx context.Context, asset crypto.Address, p Page) (*List[Event], error) {
	l := &list{letter: 'E', what: "events", from: "events", args: []any{asset[:]}, numbers: []string{"position", "n"}, span: everything,
		where:   "asset = ? AND type <> 21 AND type <> 22 AND type <> 24", // excludes movements, which have their own list
		columns: "d.position, d.n, b.time_ms, t.hash, d.body",
		joins:   "JOIN blocks b ON b.height = (d.position >> 20) LEFT JOIN transactions t ON t.position = d.position"}
	return view(ctx, r, func(q *reading) *List[Event] {
		return page(q, l, q.matchCursor(p, asset), func(scan store.Scanner) (e Event, err error) {
			var at, ms int64
			err = scan(&at, &e.Order, &ms, store.OrNil(&e.Hash), store.Record(&e.Event))
			e.Place = placeOf(at, ms)
			return e, err
		})
	})
}
