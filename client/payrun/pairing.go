package payrun

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/client/safetext"
	"github.com/tallystick/tallystick/config/csvfile"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// payment is what the duplicate check knows of a row or of an earlier payment.
type payment struct {
	ledger.Leg
	// message and invoice are the digests of a pain.001 message ID and of the invoice text. They are empty if unknown.
	message, invoice string
}

func (p Plan) payment(row int) payment { return payment{p.leg(row), p.Message, p.Rows[row].Invoice} }

// withReference returns the payee, asset and amount of a payment, with another reference.
func (p payment) withReference(reference string) ledger.Leg {
	p.Reference = reference
	return p.Leg
}

// withoutAmount returns the payee, asset and normal reference of a payment.
func (p payment) withoutAmount() ledger.Leg {
	p.Amount = ledger.Amount{}
	return normal(p.Leg)
}

// origin describes the transaction of an earlier payment.
type origin struct {
	hash       *crypto.Hash // nil for a draft
	time       uint64       // the block time; 0 if the payment is pending
	validUntil ledger.UnixTime
	network    string    // the ID of the earlier network on which the payment was signed; empty for the node's network
	run        *otherRun // nil unless a journal records the payment
}

func (o origin) pending() bool { return o.time == 0 }

func (o origin) unfinished() bool { return o.run != nil && o.run.state == unfinished }

// String completes a sentence whose subject is the payment.
func (o origin) String() string {
	switch {
	case o.network != "" && o.pending():
		return "may have been made on the earlier network " + o.network
	case o.network != "":
		return "was made on " + describe.UTC(o.time) + ", on the earlier network " + o.network
	case !o.pending():
		return "was made on " + describe.UTC(o.time)
	}
	text := "is pending"
	if o.hash == nil {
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

// evidence is the reason why a row is paired with an earlier payment.
type evidence int

const (
	sameReference evidence = iota // apart from its spelling, and no invoice texts contradict it
	sameInvoice                   // and the same message ID
	otherInvoice                  // but the same reference, so only the user can decide
	sameAmount                    // and nothing else, so the row is only a suspect
	otherAmount                   // but the same payee and reference in an unfinished run, which is a suspect too
)

// match is an earlier payment that a row may repeat.
type match struct {
	*candidate
	evidence evidence
	later    bool // the user's decision to repeat payments was made before this one
}

// describe returns a sentence about the payment that the given row may repeat.
func (m match) describe(row payment) string {
	reference := "no reference"
	if m.Reference != "" {
		reference = "the reference " + safetext.Quote(m.Reference)
	}
	switch {
	case m.evidence == sameInvoice:
		return "a payment with the same message ID and invoice text, and " + reference + ", " + m.origin.String()
	case m.evidence == otherInvoice:
		return "a payment with " + reference + " but another invoice text " + m.origin.String()
	case m.evidence == otherAmount:
		return "possible duplicate: a payment OF AN UNFINISHED RUN with the same payee and " + reference + ", but another amount, " + m.origin.String()
	case m.evidence == sameAmount && m.unfinished():
		return "possible duplicate: a payment OF AN UNFINISHED RUN with the same payee and amount, and " + reference + ", " + m.origin.String()
	case m.evidence == sameAmount:
		return "possible duplicate: a payment with the same payee and amount, and " + reference + ", " + m.origin.String()
	case !wire.SameReference(m.Reference, row.Reference):
		return "a payment with the similar reference " + safetext.Quote(m.Reference) + " " + m.origin.String()
	}
	return "an identical payment " + m.origin.String()
}

var (
	zeroFraction = regexp.MustCompile(`^(\d+)[.,]0+$`)
	word         = regexp.MustCompile(`\d+|[\pL\pM]+`)
)

// words returns the letters and numbers of a reference, without case, accents, and the zeros that spreadsheets and people
// add to numbers or remove from them.
func words(reference string) string {
	list := word.FindAllString(zeroFraction.ReplaceAllString(reference, "$1"), -1)
	for i := range list {
		list[i] = strings.TrimLeft(csvfile.Fold(list[i]), "0")
	}
	return strings.Join(list, " ")
}

func compact(reference string) string { return strings.TrimLeft(csvfile.Fold(reference), "0") }

// isGrouped reports whether the separators between a reference's digits may have a meaning, as in 1-12 and 11-2. Those in a
// long number do not.
func isGrouped(reference string) bool {
	const longNumber = 10
	groups := strings.FieldsFunc(reference, func(r rune) bool { return r < '0' || r > '9' })
	return len(groups) > 1 && len(strings.Join(groups, "")) < longNumber
}

// pairing pairs rows with earlier payments, one to one.
type pairing struct {
	plan       Plan
	rows       []int        // those that have no match yet
	candidates []*candidate // those that have no row yet
	matches    map[int]match
}

// pair returns the match of each row that has one. Stronger evidence is used first, then earlier rows and later payments.
func pair(plan Plan, rows []int, candidates []*candidate) map[int]match {
	candidates = slices.Clone(candidates)
	slices.SortStableFunc(candidates, func(a, b *candidate) int { return cmp.Compare(b.time, a.time) }) // pending ones last
	p := &pairing{plan, slices.Clone(rows), candidates, map[int]match{}}
	hasInvoice := func(p payment) bool { return p.invoice != "" }
	p.keepRowsWithCandidates()
	always := func(*candidate, payment) bool { return true }
	p.pass(sameReference, func(p payment) payment { return payment{Leg: normal(p.Leg), invoice: p.invoice} }, always)
	p.pass(sameInvoice, func(p payment) payment { return payment{p.withReference(""), p.message, p.invoice} },
		func(c *candidate, _ payment) bool { return c.message != "" && hasInvoice(c.payment) })
	textUnknown := func(c *candidate, row payment) bool { return !hasInvoice(c.payment) || !hasInvoice(row) }
	p.pass(sameReference, func(p payment) payment { return payment{Leg: normal(p.Leg)} }, textUnknown)
	p.passSpellings(sameReference, true, always)
	p.passSpellings(sameReference, false, textUnknown)
	// Different texts without references are different invoices, unless the user has edited an interrupted run's file.
	p.passSpellings(otherInvoice, false, func(c *candidate, _ payment) bool { return c.Reference != "" || c.unfinished() })
	p.suspect(rows)
	return p.matches
}

// suspect matches the remaining rows with payments that merely resemble them. Any of several equal rows could be the
// duplicate, so they share one payment.
func (p *pairing) suspect(rows []int) {
	latest := map[ledger.Leg]*candidate{}
	for _, c := range slices.Backward(p.candidates) {
		if latest[c.withReference("")] = c; c.unfinished() && c.Reference != "" {
			latest[c.withoutAmount()] = c
		}
	}
	for _, index := range rows {
		switch row := p.plan.payment(index); {
		case p.matches[index].candidate != nil:
		case latest[row.withoutAmount()] != nil:
			p.matches[index] = match{candidate: latest[row.withoutAmount()], evidence: otherAmount}
		case latest[row.withReference("")] != nil:
			p.matches[index] = match{candidate: latest[row.withReference("")], evidence: sameAmount}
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

// pass pairs each row with the first payment that has the same key and fits it.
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
				paired[c], p.matches[index] = true, match{candidate: c, evidence: e}
				return true
			}
		}
		return false
	})
	p.candidates = slices.DeleteFunc(p.candidates, func(c *candidate) bool { return paired[c] })
}

// normal returns a leg with the Unicode form in which references are compared.
func normal(leg ledger.Leg) ledger.Leg {
	leg.Reference = wire.NormalReference(leg.Reference)
	return leg
}

// RepeatedRows returns the indexes of the rows that are identical to an earlier row.
func (p Plan) RepeatedRows() (rows []int) {
	seen := make(map[payment]bool, len(p.Rows))
	for row := range p.Rows {
		key := payment{Leg: normal(p.leg(row)), invoice: p.Rows[row].Invoice}
		if seen[key] {
			rows = append(rows, row)
		}
		seen[key] = true
	}
	return rows
}
