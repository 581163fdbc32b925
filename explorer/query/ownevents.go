package query

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/visible"
	"github.com/tallystick/tallystick/rpc/wire"
)

// This file finds a bound key's events in a batch without reading the other legs. Events have no index by account,
// so it starts from the key's entries, and relies on the order of a transfer's events:
//
//	for each leg:        allowanceUsed (in a transferFrom), accountCreated (if the payee is new), and then
//	                     either transfer, or paidOut, reservesMoved and paidIn
//	after the last leg:  allowanceEnded, for each allowance that is exhausted
//
// The stored events of other operations are all inspected, because nothing else leads to the arbiter of a hold.

// eventsPerAccount is the number of events, for each of the key's accounts, up to which reading a whole transaction
// is as cheap as searching the accounts' entries.
const eventsPerAccount = 8

// outline is the kind and size of an indexed transaction.
type outline struct {
	position          int64
	kind              ledger.Kind
	events, movements int
}

const outlineColumns = "t.position, t.kind, t.events, t.movements"

func (t *outline) into() []any { return []any{&t.position, &t.kind, &t.events, &t.movements} }

// ownPart holds the events of a transaction that name one of the key's accounts.
type ownPart struct {
	events []Event // in order
	// unread is the number of allowanceEnded events that follow. Lists only count them, because finding them takes
	// a search among those of all payers, which start at or after the index endsFrom.
	unread, endsFrom int
}

func (p ownPart) count() int { return len(p.events) + p.unread }

// ownParts returns the key's part of each transaction, by position. The key's accounts must not be the senders.
func (q *reading) ownParts(txs []outline) map[int64]ownPart {
	var small, large, inspected, transfers []any
	for _, t := range txs {
		switch {
		case t.events <= eventsPerAccount*len(q.binding().Accounts()):
			small, inspected = append(small, t.position), append(inspected, t.position)
		case t.kind == ledger.KindTransfer || t.kind == ledger.KindTransferFrom:
			large, transfers = append(large, t.position), append(transfers, t.position)
		default:
			large, inspected = append(large, t.position), append(inspected, t.position)
		}
	}
	own := map[int64][]Event{}
	if len(small) > 0 {
		q.addDerived(own, atPositions(small).inside("movements m WHERE ", ""))
	}
	if len(large) > 0 {
		q.addDerived(own, q.entriesAt("position, n", large).inside("", " "+q.db.JoinMovement()+" WHERE 1 = 1"))
	}
	if len(inspected) > 0 {
		q.addStored(own, atPositions(inspected).inside("SELECT position, n, body FROM events WHERE ", ""))
	}
	if len(transfers) > 0 {
		q.addStored(own, q.entriesAt("position, n, side", transfers).inside(eventsAroundLegs, steps))
	}
	parts := map[int64]ownPart{}
	for _, t := range txs {
		slices.SortFunc(own[t.position], byOrder)
		part := ownPart{events: slices.CompactFunc(own[t.position], func(a, b Event) bool { return a.Order == b.Order })}
		if slices.Contains(transfers, any(t.position)) {
			part.unread, part.endsFrom = exhausted(part.events), 2*t.movements
		}
		parts[t.position] = part
	}
	return parts
}

// eventsAroundLegs selects, for each entry d, the payer's allowanceUsed or the payee's accountCreated from the two
// preceding events, and the events of a conversion from its own and the two following ones. The entries of both
// customers have the index of paidOut. The subquery makes both databases look up single rows.
var eventsAroundLegs = fmt.Sprintf("SELECT d.position, d.n - s.back, coalesce((SELECT body FROM events e WHERE e.position = d.position"+
	" AND e.n = d.n - s.back AND CASE WHEN s.back <= 0 THEN e.type IN (%d, %d, %d) WHEN d.side = 0 THEN e.type = %d ELSE e.type = %d END), '') FROM ",
	ledger.EventPaidOut, ledger.EventReservesMoved, ledger.EventPaidIn, ledger.EventAllowanceUsed, ledger.EventAccountCreated)

const steps = " CROSS JOIN (SELECT column1 AS back FROM (VALUES (2), (1), (0), (-1), (-2)) v) s"

// exhausted returns the number of allowances that the events use up for good.
func exhausted(events []Event) (n int) {
	for i := range events {
		if e := &events[i].Event; e.Type == ledger.EventAllowanceUsed && e.Remaining.IsZero() && e.Number == 0 { // it never renews
			n++
		}
	}
	return n
}

// ownEvents returns all events of the key's part of a transaction, including the unread ones.
func (q *reading) ownEvents(position int64, part ownPart) []Event {
	own := map[int64][]Event{position: part.events}
	if part.unread > 0 {
		q.addStored(own, sqlOf("SELECT position, n, body FROM events WHERE position = ? AND n >= ? AND type = ? ORDER BY n",
			position, part.endsFrom, int64(ledger.EventAllowanceEnded)))
	}
	return own[position]
}

func atPositions(positions []any) fragment {
	return sqlOf("position IN ("+store.Marks(len(positions))+")", positions...)
}

// entriesAt returns the table d, which has the distinct values of some columns of the key's entries at the positions.
func (q *reading) entriesAt(columns string, positions []any) fragment {
	return joinSQL([]fragment{
		sqlOf("(SELECT DISTINCT " + columns + " FROM"),
		oneOf("account", q.binding().Accounts()).inside("(SELECT account, asset FROM holdings WHERE ", ") h"),
		sqlOf(q.db.JoinEntries(atPositions(positions).text)+") d", positions...),
	}, " ")
}

// namesKey is true if one of the key's accounts is the payer or payee of the movement m. It is otherwise false or NULL.
func (q *reading) namesKey() fragment {
	return anyOf([]fragment{oneOf("m.payer", q.binding().Accounts()), oneOf("m.payee", q.binding().Accounts())})
}

// addDerived adds the key's events among the movements m that some tables and their WHERE clause select.
func (q *reading) addDerived(own map[int64][]Event, from fragment) {
	query := joinSQL([]fragment{from, sqlOf(derivedEvents), q.namesKey()}, " AND ")
	q.each("movements", func(scan store.Scanner) error {
		var position int64
		e, err := scanDerivedEvent(func(into ...any) error { return scan(append(into, &position)...) })
		own[position] = append(own[position], e)
		return err
	}, "SELECT "+firstColumns+", m.position FROM "+query.text, query.args...)
}

// addStored adds the key's events among the rows of a query for position, n and body.
func (q *reading) addStored(own map[int64][]Event, query fragment) {
	var position, n int64
	var body string
	for range q.rows("events", query.text, query.args, &position, &n, &body) {
		if e, ok := q.ownEvent(body); ok {
			own[position] = append(own[position], Event{Order: uint32(n), Event: e})
		}
	}
}

// ownEvent decodes a stored event. ok is false if the body is empty or the key cannot see the event.
func (q *reading) ownEvent(body string) (e wire.Event, ok bool) {
	if !q.mentionsKey(body) {
		return e, false
	}
	q.fail(store.Record(&e).Scan(body))
	return e, visible.Event(q.binding(), &e.Event)
}

// mentionsKey reports whether a string in an event's JSON starts with one of the key's accounts. If none does, the
// key cannot see the event. Decoding the event would cost far more.
func (q *reading) mentionsKey(body string) bool {
	const digits = 2 * crypto.AddressSize
	for text := range strings.SplitSeq(body, `"0x`) {
		var a crypto.Address
		if n, _ := hex.Decode(a[:], []byte(text[:min(len(text), digits)])); n == len(a) && q.binding().Allows(a) {
			return true
		}
	}
	return false
}
