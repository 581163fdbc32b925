package payrun

import (
	"cmp"
	"slices"
	"time"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/safetext"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// payment is what the duplicate check knows of a row or of an earlier payment.
type payment struct {
	ledger.Leg  // in its canonical asset
	signedAsset crypto.Address
	// message and invoice are the digests of a pain.001 message ID and of the invoice text. They are empty if unknown.
	message, invoice string
}

func (p Plan) payment(row int) payment {
	leg := p.leg(row)
	return payment{p.assets.canonical(leg), leg.Asset, p.Message, p.Rows[row].Invoice}
}

// signed returns the leg that the payer has signed.
func (p payment) signed() ledger.Leg {
	p.Asset = p.signedAsset
	return p.Leg
}

// withReference returns the payee, asset and amount of a payment, with another reference.
func (p payment) withReference(reference string) ledger.Leg {
	p.Reference = reference
	return p.Leg
}

// hasOtherInvoice reports whether two payments have invoice texts, and those differ.
func (p payment) hasOtherInvoice(other payment) bool {
	return p.invoice != "" && other.invoice != "" && p.invoice != other.invoice
}

// withoutAmount returns the payee, asset and normal reference of a payment.
func (p payment) withoutAmount() ledger.Leg {
	p.Amount = ledger.Amount{}
	return normal(p.Leg)
}

// origin describes the transaction of an earlier payment.
type origin struct {
	hash       *crypto.Hash // nil for a draft
	body       crypto.Hash  // the body hash of a transaction on the node; zero if a bound API key cannot read it
	time       uint64       // the block time; 0 if the payment is pending
	validUntil ledger.UnixTime
	network    string         // the ID of the earlier network on which the payment was signed; empty for the node's network
	run        *otherRun      // nil unless a journal records the payment
	draft      *crypto.Hash   // the ID of a Draft, if it is the source
	nonce      *ledger.Nonce  // of a journaled draft that the sender can still replace; otherwise nil
	payer      crypto.Address // set by Compare, which treats several accounts as one payer
	undated    bool           // the payment was signed before the period, and the node cannot tell its outcome
	skipped    bool           // by the run that began at started
	started    time.Time      // of the journal or draft in which a payment from before the period was found
}

func (o origin) pending() bool { return o.time == 0 }

func (o origin) unfinished() bool { return o.run != nil && o.run.state == unfinished }

// String completes a sentence whose subject is the payment.
func (o origin) String() string {
	switch {
	case o.undated:
		return "may have been made before the duplicate period"
	case o.network != "" && o.pending():
		return "may have been made on the earlier network " + o.network
	case o.network != "":
		return "was made on " + describe.UTC(o.time) + ", on the earlier network " + o.network
	case !o.pending():
		return "was made on " + describe.UTC(o.time)
	}
	text := "is pending"
	if o.draft != nil {
		text = "is in a draft that can still be paid"
	} else if o.hash == nil {
		text = "is in a transaction file that may still be sent"
	}
	if o.validUntil != 0 {
		text += ", and is valid until " + describe.UTC(uint64(o.validUntil))
	}
	return text
}

// candidate is an earlier payment that resembles a row.
type candidate struct {
	payment
	origin
}

// evidence is the reason why a row is matched with an earlier payment. The table in docs/reference/payment-runs.md defines it.
type evidence int

const (
	sameReference evidence = iota // a duplicate: no invoice texts contradict the reference
	otherInvoice                  // a conflict: the reference is the same
	sameInvoice                   // a conflict: the message ID is the same too, but the reference is not
	sameAmount                    // a suspect
	otherAmount                   // a suspect or a reuse: the payee and the reference are the same
	beforePeriod                  // a reuse: it would be a duplicate within the period
)

// isConflict reports whether only the user can tell if the row is the earlier payment. Such a row is never skipped.
func (e evidence) isConflict() bool { return e == otherInvoice || e == sameInvoice }

// match is an earlier payment that a row may repeat.
type match struct {
	*candidate
	evidence evidence
	later    bool   // the user's decision to repeat payments was made before this one
	lastPaid uint64 // the block time of the row's latest match in a sourceIndex; 0 if none has been paid
	reused   bool   // the row is a Reuse
}

// describe returns a sentence about the payment that the given row may repeat.
func (m match) describe(row payment) string {
	reference := "no reference"
	if m.Reference != "" {
		reference = "the reference " + safetext.Quote(m.Reference)
	}
	when := m.origin.String()
	switch {
	case m.signedAsset == row.signedAsset:
	case m.signedAsset == m.Asset:
		when += ", in the reserve asset"
	case row.signedAsset == row.Asset:
		when += ", in a bank's deposit asset"
	default:
		when += ", in another bank's deposit asset"
	}
	suspect := "possible duplicate: a payment"
	if m.reused {
		suspect = "reused reference: a payment"
	}
	if m.unfinished() {
		suspect += " OF AN UNFINISHED RUN"
	}
	switch {
	case m.evidence == beforePeriod && !hasReference(m.Leg) && m.undated:
		return "an equal payment " + when
	case m.evidence == beforePeriod && !hasReference(m.Leg):
		return "an equal payment " + when + ", before the duplicate period"
	case m.evidence == beforePeriod && m.undated:
		return "reused reference: an equal payment with " + reference + " " + when
	case m.evidence == beforePeriod:
		return "reused reference: an equal payment with " + reference + " " + when + ", before the duplicate period"
	case m.evidence == sameInvoice:
		return "conflict: a payment with the same message ID and invoice text, but " + reference + ", " + when
	case m.evidence == otherInvoice:
		return "conflict: a payment with " + reference + " but another invoice text " + when
	case m.evidence == otherAmount:
		return suspect + " with the same payee and " + reference + ", but another amount, " + when
	case m.evidence == sameAmount:
		return suspect + " with the same payee and amount, and " + reference + ", " + when
	case !wire.SameReference(m.Reference, row.Reference):
		return "a payment with the similar reference " + safetext.Quote(m.Reference) + " " + when
	}
	return "an identical payment " + when
}

// pairing matches rows with earlier payments.
type pairing struct {
	plan       Plan
	rows       []int        // those that have no match yet
	candidates []*candidate // those that have no duplicate yet
	matches    map[int]match
}

// pair returns the match of each row that has one. Duplicates are paired first, one to one, preferring equal invoice texts,
// then earlier rows and later payments. A remaining payment then conflicts with every remaining row that could be that
// payment, so that the user checks all of them.
func pair(plan Plan, rows []int, candidates []*candidate, on OnDuplicate) map[int]match {
	if len(candidates) == 0 {
		return map[int]match{}
	}
	candidates = slices.Clone(candidates)
	slices.SortStableFunc(candidates, func(a, b *candidate) int { return cmp.Compare(b.time, a.time) }) // pending ones last
	p := &pairing{plan, slices.Clone(rows), candidates, map[int]match{}}
	p.keepRowsWithCandidates()
	p.passSpellings(sameReference, true, func(*candidate, payment) bool { return true })
	p.passSpellings(sameReference, false, func(c *candidate, row payment) bool { return c.invoice == "" || row.invoice == "" })
	// Different texts without references are different invoices, unless the file is expected to contain paid rows.
	p.passSpellings(otherInvoice, false, func(c *candidate, _ payment) bool {
		expectsPaidRows := on == Skip || on == Continue || c.unfinished()
		return c.Reference != "" || expectsPaidRows
	})
	byText := func(p payment) payment {
		return payment{Leg: p.withReference(""), message: p.message, invoice: p.invoice}
	}
	p.pass(sameInvoice, byText, func(c *candidate, _ payment) bool { return c.message != "" && c.invoice != "" })
	p.suspect(rows)
	return p.matches
}

// suspect matches the remaining rows with payments that merely resemble them. Any of several equal rows could be the
// duplicate, so they share one payment.
func (p *pairing) suspect(rows []int) {
	latest := map[ledger.Leg]*candidate{}
	for _, c := range slices.Backward(p.candidates) {
		if latest[c.withReference("")] = c; c.Reference != "" {
			latest[c.withoutAmount()] = c
		}
	}
	for _, index := range rows {
		row := p.plan.payment(index)
		switch same, other := latest[row.withReference("")], latest[row.withoutAmount()]; {
		case p.matches[index].candidate != nil:
		case other != nil && (same == nil || other.unfinished()):
			p.matches[index] = match{candidate: other, evidence: otherAmount}
		case same != nil:
			p.matches[index] = match{candidate: same, evidence: sameAmount}
		}
	}
}

func (p *pairing) keepRowsWithCandidates() {
	exists := map[ledger.Leg]bool{}
	for _, c := range p.candidates {
		exists[c.withReference("")] = true
	}
	p.rows = slices.DeleteFunc(p.rows, func(row int) bool { return !exists[p.plan.payment(row).withReference("")] })
}

// passSpellings pairs by reference, in its strictest form first, and optionally also by invoice text.
func (p *pairing) passSpellings(e evidence, byInvoice bool, fits func(*candidate, payment) bool) {
	by := func(spell func(string) string) func(payment) payment {
		return func(p payment) payment {
			if !byInvoice {
				p.invoice = ""
			}
			return payment{Leg: p.withReference(spell(p.Reference)), invoice: p.invoice}
		}
	}
	p.pass(e, by(wire.NormalReference), fits)
	p.pass(e, by(words), fits)
	p.pass(e, by(compact), func(c *candidate, row payment) bool {
		return fits(c, row) && !(isGrouped(c.Reference) && isGrouped(row.Reference))
	})
}

// pass matches each row with the first payment that has the same key and fits it. Only a duplicate uses up its payment.
func (p *pairing) pass(e evidence, key func(payment) payment, fits func(*candidate, payment) bool) {
	if len(p.candidates) == 0 || len(p.rows) == 0 {
		return
	}
	byKey := map[payment][]*candidate{}
	for _, c := range p.candidates {
		k := key(c.payment)
		byKey[k] = append(byKey[k], c)
	}
	// Whether a payment fits depends only on the fields of this type. Each such kind of row therefore searches a list
	// once, and continues where the previous row stopped.
	type search struct {
		key                 payment
		hasInvoice, grouped bool
	}
	next, paired := map[search]int{}, map[*candidate]bool{}
	p.rows = slices.DeleteFunc(p.rows, func(index int) bool {
		row := p.plan.payment(index)
		s := search{key(row), row.invoice != "", isGrouped(row.Reference)}
		for list := byKey[s.key]; next[s] < len(list); next[s]++ {
			if c := list[next[s]]; !paired[c] && fits(c, row) {
				paired[c], p.matches[index] = e == sameReference, match{candidate: c, evidence: e}
				return true
			}
		}
		return false
	})
	p.candidates = slices.DeleteFunc(p.candidates, func(c *candidate) bool { return paired[c] })
}
