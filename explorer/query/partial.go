package query

import (
	"context"
	"errors"
	"maps"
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
	of        outline
	own       ownCounts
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
	views := map[int64]partialView{}
	for part := range slices.Chunk(distinctPositions(items), batchSize) {
		from := q.sentByOthers(part)
		others := all(q, "transactions' sizes", func(scan store.Scanner) (t outline, err error) {
			err = scan(t.into()...)
			return t, err
		}, "SELECT "+outlineColumns+" "+from.text, from.args...)
		maps.Copy(views, q.viewsOf(others))
	}
	return views
}

// distinctPositions returns the positions of items that are sorted by position.
func distinctPositions[T interface{ position() int64 }](items []T) (positions []any) {
	for _, item := range items {
		positions = append(positions, item.position())
	}
	return slices.Compact(positions)
}

// sentByOthers returns the clauses that select the transactions t at the positions that the key's accounts did not send.
func (q *reading) sentByOthers(positions []any) fragment {
	own := oneOf("t.sender", slices.DeleteFunc(slices.Clone(q.binding().Accounts()), crypto.Address.IsZero)) // as in visible.Any
	return atPositions(positions).inside("FROM transactions t WHERE t.", " AND NOT ("+own.text+")", own.args...)
}

// viewsOf is partialViews for at most batchSize transactions that others sent.
func (q *reading) viewsOf(txs []outline) map[int64]partialView {
	views := map[int64]partialView{}
	batches, txs := q.splitBatches(txs)
	counts := q.countBatches(batches)
	for _, t := range batches {
		if own := counts[t.position]; own.events < t.events { // otherwise every leg is the key's
			seesEveryUse := t.kind == ledger.KindTransferFrom && own.payments == t.movements
			views[t.position] = partialView{t, own, seesEveryUse}
		}
	}
	own := q.inspect(txs)
	var candidates []any // the key may see every leg, so their bodies decide
	for _, t := range txs {
		if len(own[t.position]) >= t.movements {
			candidates = append(candidates, t.position)
		}
	}
	bodies := q.bodies(candidates)
	for _, t := range txs {
		switch events, body := own[t.position], bodies[t.position]; {
		case body == nil:
			views[t.position] = partialView{of: t, own: countsOf(events)}
		case visible.Delegator(q.binding(), wireEvents(events[:min(len(events), 1)])):
		case len(events) == t.events && visible.Whole(q.binding(), body, wireEvents(events)):
		default:
			views[t.position] = partialView{t, countsOf(events), visible.SeesEveryUse(q.binding(), body)}
		}
	}
	return views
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

// placed sets the place and hash of a partial transaction's events, and redacts them.
func (t *Transaction) placed(events []Event) []Event {
	out := make([]Event, len(events))
	for i, e := range events {
		out[i] = Event{t.Place, e.Order, &t.Hash, visible.Redacted(e.Event)}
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
		t.Partial = true
		t.Memo = seen.memo(t.Memo)
		t.SizeBytes = 0
		t.Events = uint64(seen.own.events)
		t.First = nil
		if t.Movements = uint64(seen.own.movements); t.Movements > 0 {
			firsts, partial[t.position()] = append(firsts, match{movementKey: movementKey{t.position(), seen.own.first}}), t
		}
	}
	for _, m := range q.movementsOf(firsts, Page{}, q.keysViewpoint()) {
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
	events := q.ownEvents(seen.of, MaxEvents)
	if d.Body == nil || !visible.Party(q.binding(), d.Body, wireEvents(events)) {
		q.fail(ErrNotFound)
	}
	if q.hiddenAmong([]int64{d.position()})[d.position()] {
		q.fail(ErrNotFound)
	}
	*d = TransactionDetail{Transaction: summary[0], BlockHash: d.BlockHash, Signers: []crypto.Address{}, Raw: wire.Bytes{}}
	d.EventList = d.placed(events)
}

// restrictPayment removes what a payment says about a transaction that the key cannot see in full. It fails with
// ErrNotFound if the key cannot see the payment itself.
func (q *reading) restrictPayment(p *Payment) {
	shown := true
	if p.Hash == nil { // a block-level movement
		shown = visible.Event(q.binding(), new(p.event(0)))
	} else if seen, partial := partialViews(q, []Place{p.Place})[p.position()]; partial {
		p.Partial = true
		p.Memo = seen.memo(p.Memo)
		p.Movements = 0
		shown = q.seesMovement(&p.Movement)
	}
	if !shown {
		q.fail(ErrNotFound)
	}
}
