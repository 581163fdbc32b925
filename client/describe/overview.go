package describe

import (
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// An overview must fit on a phone, however many payments it covers.
const (
	// FewRows is the number of sentences that a reader can check without a list of the largest.
	FewRows = 5

	maxTotals   = 10
	maxLargest  = 3
	maxUnlisted = 10
)

// Legs returns the payments that an operation makes directly.
func Legs(op ledger.Operation) []ledger.Leg {
	switch o := op.(type) {
	case *ledger.Transfer:
		return o.Legs
	case *ledger.TransferFrom:
		return o.Legs
	case *ledger.Settle:
		return o.Legs
	}
	return nil
}

// holdsOf returns the holds that an operation creates.
func holdsOf(op ledger.Operation) []ledger.Hold {
	switch o := op.(type) {
	case *ledger.CreateHold:
		return []ledger.Hold{ledger.Hold(*o)}
	case *ledger.Settle:
		return o.Holds
	}
	return nil
}

// Outflows returns an operation's legs and then its new holds, which can be captured without the payer's signature.
func Outflows(op ledger.Operation) []ledger.Leg {
	legs := slices.Clip(Legs(op))
	for _, h := range holdsOf(op) {
		legs = append(legs, ledger.Leg{From: h.From, To: h.To, Asset: h.Asset, Amount: h.Amount, Reference: h.Reference})
	}
	return legs
}

// RowOfLeg returns the position of one of the Outflows among the sentences of Whole, counted from 1.
func RowOfLeg(op ledger.Operation, leg int) int {
	if settle, ok := op.(*ledger.Settle); ok {
		leg += len(settle.Captures)
	}
	return leg + 1
}

// Row is one of the sentences of Whole, with its position counted from 1.
type Row struct {
	Number   int
	Sentence Sentence
}

// Overview is what a signer must know about a transaction's payments before reading each one.
type Overview struct {
	Count   Sentence
	Totals  []Sentence // for each payer and asset, with the payer's balance
	Short   bool       // a total exceeds its payer's balance
	Largest []Row      // of each total; nil if there are at most FewRows payments

	UnlistedCount Sentence // nil if every payee is listed
	Unlisted      []Row    // the largest payments to unlisted payees
}

// Lookups supply the facts with which an overview compares the payments. Each is optional.
type Lookups struct {
	Available func(account, asset crypto.Address) *ledger.Amount // returns nil if the balance is unknown
	Listed    func(payee crypto.Address) bool                    // reports whether the address book has the payee
}

// IsUnlisted reports whether a leg pays another account that is known to be missing from the address book.
func (l Lookups) IsUnlisted(leg ledger.Leg) bool {
	return l.Listed != nil && leg.To != leg.From && !l.Listed(leg.To)
}

// Overview summarises the Outflows of an operation. It returns nil if there are none.
func (d Describer) Overview(op ledger.Operation, l Lookups) *Overview {
	legs, holds := Outflows(op), holdsOf(op)
	if len(legs) == 0 {
		return nil
	}
	direct := len(legs) - len(holds)
	sentence := func(i int) Sentence {
		if i >= direct {
			return d.newHold(&holds[i-direct])
		}
		return d.leg(legs[i])
	}
	largest := func(indexes []int, limit int) (rows []Row) {
		slices.SortStableFunc(indexes, func(a, b int) int { return legs[b].Amount.Cmp(legs[a].Amount) })
		for _, i := range indexes[:min(limit, len(indexes))] {
			rows = append(rows, Row{RowOfLeg(op, i), sentence(i)})
		}
		return rows
	}
	var unlisted []int
	payees := map[crypto.Address]bool{}
	for i, leg := range legs {
		if payees[leg.To] = true; l.IsUnlisted(leg) {
			unlisted = append(unlisted, i)
		}
	}
	o := &Overview{Count: compose("%", counted(direct, "payment", "payments"))}
	if direct == 0 {
		o.Count = compose("%", counted(len(holds), "hold", "holds"))
	} else if len(holds) > 0 {
		o.Count = o.Count.and(" and %", counted(len(holds), "hold", "holds"))
	}
	o.Count = o.Count.and(" to %", counted(len(payees), "payee", "payees"))
	groups := byPayerAndAsset(legs)
	for _, group := range groups[:min(maxTotals, len(groups))] {
		verb := "pays"
		if group[len(group)-1] >= direct {
			verb = "pays or reserves"
		}
		total, short := d.total(verb, legs, group, l)
		o.Totals, o.Short = append(o.Totals, total), o.Short || short
		if len(legs) > FewRows {
			o.Largest = append(o.Largest, largest(group, maxLargest)...)
		}
	}
	if more := len(groups) - maxTotals; more > 0 {
		o.Totals = append(o.Totals, compose("% not shown, so check every row", counted(more, "more total is", "more totals are")))
	}
	if len(unlisted) > 0 {
		o.Unlisted = largest(unlisted, maxUnlisted)
		o.UnlistedCount = compose("% not in the address book", counted(len(unlisted), "payment is to a payee that is", "payments are to payees that are"))
	}
	if len(unlisted) > maxUnlisted {
		o.UnlistedCount = o.UnlistedCount.and("; the summary lists the largest %", plain(maxUnlisted))
	}
	return o
}

func counted(n int, one, many string) Part { return plain(Count(uint64(n), one, many)) }

// byPayerAndAsset groups the indexes of legs, in order of first appearance.
func byPayerAndAsset(legs []ledger.Leg) (groups [][]int) {
	position := map[[2]crypto.Address]int{}
	for i, leg := range legs {
		key := [2]crypto.Address{leg.From, leg.Asset}
		if _, found := position[key]; !found {
			position[key], groups = len(groups), append(groups, nil)
		}
		groups[position[key]] = append(groups[position[key]], i)
	}
	return groups
}

// total describes the sum of legs that have one payer and asset, and reports whether it exceeds the payer's balance.
func (d Describer) total(verb string, legs []ledger.Leg, group []int, l Lookups) (s Sentence, short bool) {
	payer, asset := legs[group[0]].From, legs[group[0]].Asset
	var sum ledger.Amount
	for _, i := range group {
		var ok bool
		if sum, ok = sum.Add(legs[i].Amount); !ok {
			return compose("% % more than the maximum amount of %", d.account(payer), plain(verb), d.asset(asset)), true
		}
	}
	s = compose("% % % in total", d.account(payer), plain(verb), d.money(sum, asset))
	if l.Available == nil {
		return s, false
	}
	switch available := l.Available(payer, asset); {
	case available == nil:
		return s.and(", and its balance is unknown"), false
	case available.Cmp(sum) < 0:
		return s.and(", but has only % available", d.money(*available, asset)), true
	default:
		return s.and(", and has % available", d.money(*available, asset)), false
	}
}
