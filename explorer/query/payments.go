package query

import (
	"cmp"
	"context"
	"maps"
	"math/big"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// PaymentTypes are the types of movement that count as payments: those that change who owns the amount. The sums of
// an account's payments therefore equal the totals in and out on its statement. Placing or releasing a hold is
// not a payment. A transfer of reserves is listed only if the filter asks for it; see PaymentFilter.wantsReserves.
var PaymentTypes = slices.DeleteFunc(slices.Clone(MovementTypes), func(t ledger.EventType) bool { return !t.Movement().ChangesOwner() })

// PaymentFilter selects the payments that match all of its fields. Unset fields match everything.
type PaymentFilter struct {
	Asset        *crypto.Address // see paymentScan.inAsset for conversions
	Payer, Payee *crypto.Address
	Account      *crypto.Address  // the payer or the payee
	Min, Max     *big.Rat         // inclusive, in whole units of each payment's asset; not negative
	Reference    string           // a case-insensitive prefix of the reference, or of the reference of a capture's hold
	Type         string           // the name of one of PaymentTypes
	From, To     *ledger.UnixTime // inclusive block times
	Blocks       *BlockRange
}

// PaymentList is a page of payments.
type PaymentList struct {
	Stamp
	Totals     PaymentTotals `json:"totals"`
	Items      []Movement    `json:"items"`
	Next       *string       `json:"next"`
	SearchedTo *uint64       `json:"searchedTo" doc:"The block time at which the search stopped, if it reached its limit before the page was full. The next page continues from there"`
}

// PaymentTotals describes all payments that match a filter, not only those on one page.
type PaymentTotals struct {
	Count uint64        `json:"count" doc:"The number of matching payments on all pages; a lower bound unless 'exact' is true"`
	Exact bool          `json:"exact" doc:"False if counting stopped at its limit. Narrow the filter, or export the payments as CSV"`
	Sums  *[]PaymentSum `json:"sums" doc:"The sum for each asset, sorted by symbol; null unless 'exact' is true"`
}

// PaymentSum is the sum of the matching payments in one asset.
type PaymentSum struct {
	AssetRef
	Count  uint64 `json:"count"`
	Amount string `json:"amount" pattern:"^[0-9]+$" doc:"The sum regardless of direction, as an integer in the asset's smallest unit. A sum can exceed 2^128"`
	In     string `json:"in,omitempty" pattern:"^[0-9]+$" doc:"The sum of the payments to 'account' or, without that filter, to a bound key's accounts; omitted if there is neither"`
	Out    string `json:"out,omitempty" pattern:"^[0-9]+$" doc:"The sum of the payments from those accounts. A payment between them counts in both directions"`
}

// WholeUnits converts an amount from the asset's smallest unit to whole units.
func (a AssetRef) WholeUnits(amount *big.Int) *big.Rat {
	return new(big.Rat).SetFrac(amount, unitsPerWhole(a.Decimals))
}

func unitsPerWhole(decimals uint8) *big.Int {
	return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(decimals)), nil)
}

// Payment is one movement with the context of its transaction.
type Payment struct {
	Stamp
	Movement
	Memo      string `json:"memo" doc:"The transaction's memo"`
	Movements uint64 `json:"movements" doc:"The number of movements in the transaction; 0 for a block-level movement"`
	Partial   bool   `json:"partial,omitempty" doc:"True if the API key can see only a part of the transaction; 'movements' is then 0, and 'memo' is empty unless the key sees every leg of a payment under an allowance"`
}

// Payment returns the movement that has the given payment ID. The movement can be of any type.
func (r *Reader) Payment(ctx context.Context, id string) (*Payment, error) {
	key, ok := parsePaymentID(id)
	if !ok {
		return nil, &InvalidError{"id", "must be a payment ID such as P812-4-0"}
	}
	return view(ctx, r, func(q *reading) *Payment {
		key := q.paymentKey(key)
		p := one(q, "a payment", func(scan store.Scanner) (p Payment, err error) {
			p.Movement, err = scanMovement(func(into ...any) error { return scan(append(into, &p.Memo, &p.Movements)...) })
			return p, err
		}, "SELECT "+movementColumns+", coalesce(t.memo, ''), coalesce(t.movements, 0) FROM movements m "+movementJoins+
			" WHERE m.position = ? AND m.n = ?", key.position, key.n)
		q.restrictPayment(p)
		if p.Stamp = q.stamp(q.end()); q.err == nil {
			q.present(q.keysViewpoint(), &p.Movement)
		}
		return p
	})
}

// Payments lists payments in chain order, with their count and sums. Its work is bounded (see paymentscan.go), so
// the totals can be inexact, and a page can be short without being the last.
//
// A cursor holds the key after which the next page starts. If the totals are inexact, the cursor also holds their
// count plus one, so that later pages need not count again.
func (r *Reader) Payments(ctx context.Context, f PaymentFilter, p Page) (*PaymentList, error) {
	return view(ctx, r, func(q *reading) *PaymentList {
		p := q.pin(q.matchCursor(p, f))
		l := &list{letter: 'y', numbers: []string{"position", "n", "counted"}}
		limit, after := q.limit(p), q.after(l, p)
		s, positions := q.newPaymentScan(f, p), f.Blocks.within(q.during(f.From, f.To))
		period := windowOf(span{max(positions.low, q.firstPayment()), positions.high})
		out := &PaymentList{Stamp: q.stamp(q.end())}

		rows := 2*limit + 2 // fills the page even if every payment is found twice
		var found scanResult
		if after != nil && after[2].(int64) > 0 {
			out.Totals.Count = uint64(after[2].(int64) - 1)
		} else {
			found = s.scan(period, max(rows, inexactCount))
			out.Totals = s.totalsOf(found)
		}
		if after != nil {
			rest := period.after(movementKey{after[0].(int64), after[1].(int64)}, p.Ascending)
			if out.Totals.Exact {
				found.matches = slices.DeleteFunc(found.matches, func(m match) bool { return !rest.contains(m.movementKey) })
			} else {
				found = s.scan(rest, rows)
			}
		}

		last := found.stop
		if len(found.matches) > limit {
			found.matches, last = found.matches[:limit], &found.matches[limit-1].movementKey
		} else if last != nil && len(found.matches) < limit {
			at := store.Position(last.position)
			out.SearchedTo = new(q.places(at)[at].Time)
		}
		if last != nil {
			out.Next = q.next(l, []any{last.position, last.n, out.Totals.inCursor()})
		}
		out.Items = q.movementsOf(found.matches, p, s.viewpoint)
		return out
	})
}

// inexactCount is the number of matches after which counting stops if the count cannot be exact anyway.
const inexactCount = 1000

func (t PaymentTotals) inCursor() int64 {
	if t.Exact {
		return 0
	}
	return int64(t.Count) + 1
}

// totalsOf counts the matches, and adds them up if the scan was complete.
func (s *paymentScan) totalsOf(found scanResult) PaymentTotals {
	totals := PaymentTotals{Count: uint64(len(found.matches)), Exact: found.stop == nil}
	if !totals.Exact {
		return totals
	}
	byAsset := map[crypto.Address]*runningSum{}
	for _, m := range found.matches {
		for _, side := range s.sidesOf(m) {
			if byAsset[side.asset] == nil {
				byAsset[side.asset] = &runningSum{}
			}
			byAsset[side.asset].add(side)
		}
	}
	sums := []PaymentSum{}
	for asset, ref := range s.refs(slices.Collect(maps.Keys(byAsset))...) {
		running := byAsset[asset]
		sum := PaymentSum{AssetRef: ref, Count: running.count, Amount: running.all.String()}
		if s.accounts != nil {
			sum.In, sum.Out = running.in.String(), running.out.String()
		}
		sums = append(sums, sum)
	}
	slices.SortFunc(sums, func(a, b PaymentSum) int { return cmp.Compare(a.Symbol, b.Symbol) })
	totals.Sums = &sums
	return totals
}

// sidesOf returns a match as it counts in the sums. A conversion counts in the asset in which it is shown, or in both
// assets if the scan's accounts paid themselves and the filter selects neither side.
func (s *paymentScan) sidesOf(m match) []match {
	if m.received.IsZero() {
		return []match{m}
	}
	paid, received := m, m
	paid.in, received.out, received.asset = false, false, m.received
	switch {
	case m.in && m.out && s.asset == nil && !s.oneSided:
		return []match{paid, received}
	case s.showsReceived(m.out, m.in, m.received):
		return []match{received}
	}
	return []match{paid}
}

// runningSum adds up the matches in one asset.
type runningSum struct {
	count        uint64
	all, in, out big.Int
}

func (r *runningSum) add(m match) {
	amount := new(big.Int).SetBytes(m.amount[:])
	r.count++
	r.all.Add(&r.all, amount)
	if m.in {
		r.in.Add(&r.in, amount)
	}
	if m.out {
		r.out.Add(&r.out, amount)
	}
}

// movementsOf reads the complete rows of the matches.
func (q *reading) movementsOf(matches []match, p Page, v viewpoint) []Movement {
	if len(matches) == 0 {
		return []Movement{}
	}
	var keys []any
	for _, m := range matches {
		keys = append(keys, m.position, m.n)
	}
	values := strings.Repeat(", (CAST(? AS BIGINT), CAST(? AS BIGINT))", len(matches))[2:]
	items := all(q, "payments", scanMovement, "SELECT "+movementColumns+
		" FROM (SELECT column1 AS position, column2 AS n FROM (VALUES "+values+") v) d "+q.db.JoinMovement()+" "+movementJoins+
		" ORDER BY d.position"+p.order()+", d.n"+p.order(), keys...)
	q.present(v, pointersTo(items)...)
	return items
}
