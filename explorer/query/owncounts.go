package query

import (
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/ledger"
)

// This file counts a bound key's events in batches without decoding them, because a list can have thousands of batches'
// legs for each of its rows. It relies on the order of events that ownevents.go describes.

// ownCounts summarises the events of a transaction that name one of the key's accounts.
type ownCounts struct {
	events, movements int
	first             int64 // the index of the first movement, if there is one
	payments          int   // the legs and captures in which the key pays or is paid, other than as a bank; set only by countBatches
}

func countsOf(events []Event) ownCounts {
	moves := MovementEvents(events)
	c := ownCounts{events: len(events), movements: len(moves)}
	if len(moves) > 0 {
		c.first = int64(moves[0].Order)
	}
	return c
}

// splitBatches separates the transactions that countBatches can count from the others.
func (q *reading) splitBatches(txs []outline) (batches, others []outline) {
	// Such a key sees events without having an entry or being their payer or payee.
	boundToHold := false
	if slices.ContainsFunc(txs, func(t outline) bool { return t.kind == ledger.KindSettle }) {
		query := oneOf("hold", q.binding().Accounts()).inside("SELECT 1 FROM holds WHERE ", "")
		boundToHold = q.find("a key's holds", query.text, query.args, new(int))
	}
	for _, t := range txs {
		if t.events > eventsPerAccount && (t.transfers() || t.kind == ledger.KindSettle && !boundToHold) {
			batches = append(batches, t)
		} else {
			others = append(others, t)
		}
	}
	return batches, others
}

// legsPerCount is the number of legs at which a query covers no further batch, so that the database groups them in memory.
const legsPerCount = 32_000

// countBatches returns the counts by position. The key's accounts must not be the senders.
func (q *reading) countBatches(batches []outline) map[int64]ownCounts {
	type group struct {
		kind  ledger.Kind
		small bool
		part  int
	}
	groups, legs := map[group][]any{}, 0
	for _, t := range batches {
		g := group{t.kind, q.isSmall(t), legs / legsPerCount}
		groups[g], legs = append(groups[g], t.position), legs+t.movements
	}
	counts := map[int64]ownCounts{}
	for g, positions := range groups {
		from := allMovementsAt(positions)
		if !g.small {
			from = q.movementsOfEntries(q.entriesAt("position, n", positions, ""))
		}
		q.countLegs(counts, g.kind, from)
		if g.kind == ledger.KindSettle {
			q.countNewRecords(counts, positions)
		}
	}
	return counts
}

// countLegs counts the events of the legs and captures among the movements m that some tables and their WHERE clause select.
// A transfer of reserves is grouped with its payment, whose parties see all three events of the conversion.
func (q *reading) countLegs(counts map[int64]ownCounts, kind ledger.Kind, from fragment) {
	reserves := fmt.Sprintf("CASE WHEN m.type = %d THEN", ledger.EventReservesMoved)
	events := []fragment{sqlOf("CASE WHEN " + isConverted + " THEN 3 ELSE 1 END")}
	if kind != ledger.KindSettle {
		events = append(events, oneOf("m.payee", q.binding().Accounts()).inside("CASE WHEN ", createdPayee))
	}
	if kind == ledger.KindTransferFrom {
		events = append(events, oneOf("m.payer", q.binding().Accounts()).inside("CASE WHEN ", usedAllowance))
	}
	query := joinSQL([]fragment{
		sqlOf("SELECT position, CAST(sum(events) AS BIGINT), count(*), min(n), CAST(sum(payment) AS BIGINT) FROM"),
		sqlOf("(SELECT m.position, min(m.n) AS n, max(" + reserves + " 0 ELSE 1 END) AS payment,"),
		joinSQL(events, " + ").inside("max("+reserves+" 1 ELSE ", " END) AS events FROM"),
		from,
		q.namesKey().inside(fmt.Sprintf("AND m.type <> %d AND ", ledger.EventHoldCreated), ""),
		sqlOf("GROUP BY m.position, " + reserves + " m.n - 1 ELSE m.n END) legs GROUP BY position"),
	}, " ")
	var position int64
	var c ownCounts
	for range q.rows("a key's legs", query.text, query.args, &position, &c.events, &c.movements, &c.first, &c.payments) {
		counts[position] = c
	}
}

// These complete the expressions that count the events which a leg m adds for only one of its parties. A new payee has
// chosen no deposit asset, so its payment never converts. An exhausted allowance adds an allowanceEnded event.
var (
	createdPayee = fmt.Sprintf(" AND m.type = %d THEN (SELECT count(*) FROM events e"+
		" WHERE e.position = m.position AND e.n = m.n - 1 AND e.type = %d) ELSE 0 END", ledger.EventTransfer, ledger.EventAccountCreated)
	usedAllowance = fmt.Sprintf(` THEN (SELECT max(CASE WHEN e.body LIKE '%%"remaining":"0","renews":0}' THEN 2 ELSE 1 END) FROM events e`+
		" WHERE e.position = m.position AND e.n IN (m.n - 2, m.n - 1) AND e.type = %d) ELSE 0 END", ledger.EventAllowanceUsed)
)

// countNewRecords adds the events of the holds and accounts that settlements create. Only the events name a hold's arbiter.
func (q *reading) countNewRecords(counts map[int64]ownCounts, positions []any) {
	query := atPositions(positions).inside("SELECT position, n, type, body FROM events WHERE ",
		fmt.Sprintf(" AND type IN (%d, %d, %d)", ledger.EventHoldCreated, ledger.EventHoldCommitted, ledger.EventAccountCreated))
	var position, n int64
	var kind ledger.EventType
	var body string
	for range q.rows("a settlement's holds", query.text, query.args, &position, &n, &kind, &body) {
		if !q.mentionsKey(body) { // exact here, because a reference is too short to contain an address
			continue
		}
		c := counts[position]
		if c.events++; kind == ledger.EventHoldCreated {
			if c.movements++; c.movements == 1 || n < c.first {
				c.first = n
			}
		}
		counts[position] = c
	}
}
