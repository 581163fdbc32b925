package query

import (
	"context"
	"errors"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/visible"
	"github.com/tallystick/tallystick/rpc/wire"
)

// This file applies the rules of package visible to indexed transactions.

// ErrPartial means that the request's key cannot have a proof, because it can see only a part of the transaction.
var ErrPartial = errors.New("a proof contains the whole transaction, and this API key can see only a part of it; " +
	"ask the sender for the proof")

// Provable is like Transaction, but fails with ErrPartial unless the request's key may have the receipt proof.
func (r *Reader) Provable(ctx context.Context, hash crypto.Hash) (*TransactionDetail, error) {
	t, err := r.Transaction(ctx, hash)
	if err == nil && t.Partial {
		return nil, ErrPartial
	}
	return t, err
}

// partialView is what a key sees of a transaction that it cannot see in full.
type partialView struct {
	events    []Event
	keepsMemo bool
}

// memo returns the transaction's memo if the key may see it, and otherwise "".
func (v partialView) memo(text string) string {
	if v.keepsMemo {
		return text
	}
	return ""
}

// partialViews returns the view of each item's transaction that the key cannot see in full, by position. The
// result has no entry for the other transactions.
func partialViews[T interface{ position() int64 }](q *reading, items []T) map[int64]partialView {
	if q.binding() == nil {
		return nil
	}
	var positions []any
	for _, item := range items {
		positions = append(positions, item.position())
	}
	views := map[int64]partialView{}
	for part := range slices.Chunk(slices.Compact(positions), batchSize) {
		others, counts := q.sentByOthers(part)
		own := q.ownEvents(others)
		var candidates []any // the key may see every leg, so their bodies decide
		for position, count := range counts {
			if views[position] = (partialView{events: own[position]}); len(own[position]) >= count.movements {
				candidates = append(candidates, position)
			}
		}
		for position, body := range q.bodies(candidates) {
			switch {
			case body == nil:
			case len(own[position]) == counts[position].events && visible.Whole(q.binding(), body, wireEvents(own[position])):
				delete(views, position)
			default:
				views[position] = partialView{own[position], visible.SeesEveryUse(q.binding(), body)}
			}
		}
	}
	return views
}

// eventCounts holds the number of a transaction's events, and how many of them are movements.
type eventCounts struct{ events, movements int }

// sentByOthers returns the positions of the transactions that the key's accounts did not send, and their counts.
func (q *reading) sentByOthers(positions []any) (others []any, counts map[int64]eventCounts) {
	counts = map[int64]eventCounts{}
	var position int64
	var sender crypto.Address
	var count eventCounts
	for range q.rows("transactions' senders", "SELECT position, sender, events, movements FROM transactions WHERE position IN ("+store.Marks(len(positions))+")",
		positions, &position, store.Bytes(sender[:]), &count.events, &count.movements) {
		if !visible.Any(q.binding(), sender) {
			others, counts[position] = append(others, position), count
		}
	}
	return others, counts
}

// bodies decodes the transactions at the positions. A malformed transaction has a nil body.
func (q *reading) bodies(positions []any) map[int64]*ledger.Body {
	if len(positions) == 0 {
		return nil
	}
	bodies, net := map[int64]*ledger.Body{}, q.network()
	var position int64
	var sender crypto.Address
	var raw []byte
	for range q.rows("transactions' bodies", "SELECT position, sender, raw FROM transactions WHERE position IN ("+store.Marks(len(positions))+")",
		positions, &position, store.Bytes(sender[:]), &raw) {
		bodies[position] = decodeBody(net, sender, raw)
	}
	return bodies
}

func wireEvents(events []Event) []wire.Event {
	out := make([]wire.Event, len(events))
	for i := range events {
		out[i] = events[i].Event
	}
	return out
}

// ownEvents returns the events that name one of the key's accounts, in order, for each transaction's position.
func (q *reading) ownEvents(positions []any) map[int64][]Event {
	if len(positions) == 0 {
		return nil
	}
	own, at := map[int64][]Event{}, sqlOf("m.position IN ("+store.Marks(len(positions))+")", positions...)
	var position int64
	var e Event
	for range q.rows("events", "SELECT m.position, m.n, m.body FROM events m WHERE "+at.text, at.args, &position, &e.Order, store.Record(&e.Event)) {
		if visible.Event(q.binding(), &e.Event.Event) {
			own[position] = append(own[position], e)
		}
	}

	// This condition is visible.Event in SQL, so that the other legs of a batch are not transferred and decoded.
	named := anyOf([]fragment{oneOf("m.payer", q.binding().Accounts()), oneOf("m.payee", q.binding().Accounts())})
	query := joinSQL([]fragment{at, sqlOf(derivedEvents), named}, " AND ")
	q.each("movements", func(scan store.Scanner) error {
		e, err := scanDerivedEvent(func(into ...any) error { return scan(append(into, &position)...) })
		own[position] = append(own[position], e)
		return err
	}, "SELECT "+firstColumns+", m.position FROM movements m WHERE "+query.text, query.args...)
	for _, events := range own {
		slices.SortFunc(events, byOrder)
	}
	return own
}

// placed sets the place and hash of a transaction's events.
func (t *Transaction) placed(events []Event) []Event {
	out := make([]Event, len(events))
	for i, e := range events {
		out[i] = Event{t.Place, e.Order, &t.Hash, e.Event}
	}
	return out
}

// restrictTransactions reduces each transaction to the part that the key can see. It returns the partial views.
func (q *reading) restrictTransactions(list []Transaction) map[int64]partialView {
	views, partial := partialViews(q, list), map[int64]*Transaction{}
	var firsts []match
	for i := range list {
		t := &list[i]
		seen, ok := views[t.position()]
		if !ok {
			continue
		}
		t.Partial, t.Memo, t.SizeBytes, t.Events, t.Movements, t.First = true, seen.memo(t.Memo), 0, uint64(len(seen.events)), 0, nil
		for _, e := range seen.events {
			if e.PaymentID() == "" {
				continue
			}
			if t.Movements++; t.Movements == 1 {
				firsts, partial[t.position()] = append(firsts, match{movementKey: movementKey{t.position(), int64(e.Order)}}), t
			}
		}
	}
	for _, m := range q.movementsOf(firsts, Page{}) {
		partial[m.position()].First = &m
	}
	return views
}

// restrictDetail reduces a transaction to the part that the key can see, or fails with ErrNotFound if there is none.
func (q *reading) restrictDetail(d *TransactionDetail) {
	summary := []Transaction{d.Transaction}
	seen, partial := q.restrictTransactions(summary)[d.position()]
	if !partial {
		return
	}
	if d.Body == nil || !visible.Party(q.binding(), d.Body, wireEvents(seen.events)) {
		q.fail(ErrNotFound)
	}
	*d = TransactionDetail{Transaction: summary[0], BlockHash: d.BlockHash, Signers: []crypto.Address{}, Raw: wire.Bytes{}}
	d.EventList = d.placed(seen.events[:min(len(seen.events), MaxEvents)])
}

// restrictPayment removes what a payment says about a transaction that the key cannot see in full. It fails with
// ErrNotFound if the key cannot see the payment itself.
func (q *reading) restrictPayment(p *Payment) {
	shown := true
	if p.Hash == nil { // a block-level movement
		shown = visible.Event(q.binding(), new(p.event(0)))
	} else if seen, partial := partialViews(q, []Place{p.Place})[p.position()]; partial {
		p.Partial, p.Memo, p.Movements = true, seen.memo(p.Memo), 0
		shown = slices.ContainsFunc(seen.events, func(e Event) bool { return e.Order == p.Order })
	}
	if !shown {
		q.fail(ErrNotFound)
	}
}

// hideMemos removes the memos that the key may not see, and marks their lines as partial.
func (q *reading) hideMemos(lines []StatementLine) {
	views := partialViews(q, lines)
	for i := range lines {
		if seen, partial := views[lines[i].position()]; partial && !seen.keepsMemo {
			lines[i].Partial, lines[i].Memo = true, ""
		}
	}
}
