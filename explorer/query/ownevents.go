package query

import (
	"encoding/hex"
	"fmt"
	"math"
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

// transfers reports whether the transaction's events are in the order above.
func (t *outline) transfers() bool {
	return t.kind == ledger.KindTransfer || t.kind == ledger.KindTransferFrom
}

func (q *reading) isSmall(t outline) bool {
	return t.events <= eventsPerAccount*len(q.binding().Accounts())
}

// entriesPerLeg is the most entries that one leg has, which is the number in a conversion.
const entriesPerLeg = 4

// allEvents is a limit that no transaction reaches.
const allEvents = math.MaxInt32

// inspect returns the key's events by position. It reads the whole transactions.
func (q *reading) inspect(txs []outline) map[int64][]Event {
	if len(txs) == 0 {
		return nil
	}
	own, positions := map[int64][]Event{}, []any{}
	for _, t := range txs {
		positions = append(positions, t.position)
	}
	q.addDerived(own, allMovementsAt(positions))
	q.addStored(own, atPositions(positions).inside("SELECT position, n, body FROM events WHERE ", ""), allEvents)
	for _, events := range own {
		slices.SortFunc(events, byOrder)
	}
	return own
}

// ownEvents returns the key's first events in a transaction that its accounts did not send.
func (q *reading) ownEvents(t outline, limit int) []Event {
	if q.isSmall(t) {
		events := q.inspect([]outline{t})[t.position]
		return events[:min(len(events), limit)]
	}
	own, at, firstLegs := map[int64][]Event{}, []any{t.position}, ""
	if limit < t.events {
		firstLegs = fmt.Sprintf(" ORDER BY n LIMIT %d", entriesPerLeg*(limit+1))
	}
	q.addDerived(own, q.movementsOfEntries(q.entriesAt("position, n", at, firstLegs)))
	if t.transfers() {
		q.addStored(own, q.entriesAt("position, n, side", at, firstLegs).inside(eventsAroundLegs, steps), allEvents)
	} else {
		q.addStored(own, sqlOf("SELECT position, n, body FROM events WHERE position = ? ORDER BY n", at...), limit)
	}
	slices.SortFunc(own[t.position], byOrder)
	own[t.position] = slices.CompactFunc(own[t.position], func(a, b Event) bool { return a.Order == b.Order })
	// Finding the allowanceEnded events takes a search among those of all payers, which follow the legs.
	if events := own[t.position]; t.transfers() && len(events) < limit && slices.ContainsFunc(events, exhausts) {
		q.addStored(own, sqlOf("SELECT position, n, body FROM events WHERE position = ? AND n >= ? AND type = ? ORDER BY n",
			t.position, 2*t.movements, int64(ledger.EventAllowanceEnded)), limit)
	}
	return own[t.position][:min(len(own[t.position]), limit)]
}

// seesMovement reports whether the event that starts a movement names one of the key's accounts.
func (q *reading) seesMovement(m *Movement) bool {
	var body string
	if q.find("a movement's event", "SELECT body FROM events WHERE position = ? AND n = ?", []any{m.position(), int64(m.Order)}, &body) {
		_, ok := q.ownEvent(body)
		return ok
	}
	e := m.event(0)
	return visible.Any(q.binding(), e.From, e.To)
}

// eventsAroundLegs selects, for each entry d, the payer's allowanceUsed or the payee's accountCreated from the two
// preceding events, and the events of a conversion from its own and the two following ones. The entries of both
// customers have the index of paidOut. The subquery makes both databases look up single rows.
var eventsAroundLegs = fmt.Sprintf("SELECT d.position, d.n - s.back, coalesce((SELECT body FROM events e WHERE e.position = d.position"+
	" AND e.n = d.n - s.back AND CASE WHEN s.back <= 0 THEN e.type IN (%d, %d, %d) WHEN d.side = 0 THEN e.type = %d ELSE e.type = %d END), '') FROM ",
	ledger.EventPaidOut, ledger.EventReservesMoved, ledger.EventPaidIn, ledger.EventAllowanceUsed, ledger.EventAccountCreated)

const steps = " CROSS JOIN (SELECT column1 AS back FROM (VALUES (2), (1), (0), (-1), (-2)) v) s"

// exhausts reports whether an event uses up an allowance for good.
func exhausts(e Event) bool {
	return e.Event.Type == ledger.EventAllowanceUsed && e.Event.Remaining.IsZero() && e.Event.Number == 0 // it never renews
}

func atPositions(positions []any) fragment {
	return sqlOf("position IN ("+store.Marks(len(positions))+")", positions...)
}

// entriesAt returns the table d, which has the distinct values of some columns of the key's entries at the positions.
// `tail` can sort and limit them.
func (q *reading) entriesAt(columns string, positions []any, tail string) fragment {
	return joinSQL([]fragment{
		sqlOf("(SELECT DISTINCT " + columns + " FROM"),
		oneOf("account", q.binding().Accounts()).inside("(SELECT account, asset FROM holdings WHERE ", ") h"),
		sqlOf(q.db.JoinEntries(atPositions(positions).text)+tail+") d", positions...),
	}, " ")
}

// allMovementsAt returns the table and the WHERE clause that select the movements m at the positions.
func allMovementsAt(positions []any) fragment {
	return atPositions(positions).inside("movements m WHERE ", "")
}

// movementsOfEntries is like allMovementsAt, for the movements of a result of entriesAt.
func (q *reading) movementsOfEntries(entries fragment) fragment {
	return entries.inside("", " "+q.db.JoinMovement()+" WHERE 1 = 1")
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

// addStored adds up to `limit` of the key's events among the rows of a query for position, n and body.
func (q *reading) addStored(own map[int64][]Event, query fragment, limit int) {
	var position, n int64
	var body string
	for range q.rows("events", query.text, query.args, &position, &n, &body) {
		if e, ok := q.ownEvent(body); ok {
			own[position] = append(own[position], Event{Order: uint32(n), Event: e})
			if limit--; limit == 0 {
				break
			}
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

// mentionsKey reports whether a string in an event's JSON, other than its asset, starts with one of the key's
// accounts. If none does, the key cannot see the event. Decoding the event would cost far more.
func (q *reading) mentionsKey(body string) bool {
	const digits = 2 * crypto.AddressSize
	isAsset := false
	for text := range strings.SplitSeq(body, `"0x`) {
		var a crypto.Address
		if n, _ := hex.Decode(a[:], []byte(text[:min(len(text), digits)])); n == len(a) && !isAsset && visible.Any(q.binding(), a) {
			return true
		}
		isAsset = strings.HasSuffix(text, `"asset":`)
	}
	return false
}
