package payrun

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Pairing finds one match for a row, which is enough to stop a run. A user who accepts a repeat must know all of them, or the
// accepted match could hide another. This file therefore applies every rule to every row, whatever else the row matches.

// Match is a draft or a transaction that a leg may repeat. Drafts that share a nonce are one match, because only one of them
// can be paid.
type Match struct {
	// ID is the body hash, which is also the ID of a draft. It is the transaction's hash if a bound API key cannot read the body.
	ID    crypto.Hash
	Draft *crypto.Hash // nil unless the match is in CompareOptions.Drafts
	Hash  *crypto.Hash // of the transaction; nil if there is none
	Paid  bool         // otherwise the outcome is unknown
	Old   bool         // it was paid, if at all, before the period
	// LostNonce is the nonce of a draft of the same sender that can still be paid, and that only a journal has. Otherwise it is nil.
	LostNonce *ledger.Nonce

	match match
	count int // of its payments that resemble the leg
	row   *payment
	from  crypto.Address // the account that pays the leg
}

// Reason describes the match.
func (m Match) Reason() string {
	reason := reasonFor(m.match, *m.row, m.from)
	if m.count > 1 {
		reason += fmt.Sprintf(" (one of %d similar payments in one transaction)", m.count)
	}
	return reason
}

func reasonFor(m match, row payment, from crypto.Address) string {
	if m.payer != from {
		return m.describe(row) + " (from your other account " + m.payer.String() + ")"
	}
	return m.describe(row)
}

// rule is a way in which a row can repeat a payment. The closest come first.
type rule int

const (
	byEverything        rule = iota // the payee, asset, amount, reference and invoice text
	byAmountWithoutText             // for a row without a reference: the payments that no invoice text can tell from it
	byAmountAndReference
	byInvoiceText // and by message ID, payee, asset and amount
	byGarbledReference
	byReference // and by payee and asset
)

type ruleKey struct {
	rule rule
	referenceKey
	message, invoice string
}

// ruleKeys returns the keys under which to store a payment, and those under which its matches are stored.
func ruleKeys(p payment) (own, equal []ruleKey) {
	stored, sought := referenceKeys(normal(p.Leg))
	own, equal = make([]ruleKey, 0, 2*len(stored)), make([]ruleKey, 0, 2*len(sought))
	named := hasReference(p.Leg)
	add := func(r rule, amount ledger.Amount, invoice string) {
		for _, key := range stored {
			key.leg.Amount = amount
			own = append(own, ruleKey{r, key, "", invoice})
		}
		for _, key := range sought {
			key.leg.Amount = amount
			equal = append(equal, ruleKey{r, key, "", invoice})
		}
	}
	if p.invoice != "" {
		add(byEverything, p.Amount, p.invoice)
	}
	if !named {
		key := ruleKey{rule: byAmountWithoutText, referenceKey: referenceKey{leg: p.withReference("")}}
		if equal = append(equal, key); !p.isNamedByText() {
			own = append(own, key)
		}
	}
	add(byAmountAndReference, p.Amount, "")
	if p.message != "" && p.invoice != "" {
		key := ruleKey{byInvoiceText, referenceKey{leg: p.withReference("")}, p.message, p.invoice}
		own, equal = append(own, key), append(equal, key)
	}
	storedGarbled, soughtGarbled := garbledKeys(p.Leg)
	for _, leg := range storedGarbled {
		own = append(own, ruleKey{rule: byGarbledReference, referenceKey: referenceKey{leg: leg}})
	}
	for _, leg := range soughtGarbled {
		equal = append(equal, ruleKey{rule: byGarbledReference, referenceKey: referenceKey{leg: leg}})
	}
	if named {
		add(byReference, ledger.Amount{}, "")
	}
	return own, equal
}

// isNamedByText reports whether only its invoice text distinguishes a payment from equal ones.
func (p payment) isNamedByText() bool { return p.Reference == "" && p.invoice != "" }

// source is the draft or transaction of some payments.
type source struct {
	id     crypto.Hash // see Match.ID
	slot   slot
	rank   int  // among the sources with the same slot, the lowest is the match
	listed bool // in CompareOptions.Drafts
	old    bool // it was paid before the period
}

func (s source) precedes(other source) bool {
	return cmp.Or(cmp.Compare(s.rank, other.rank), bytes.Compare(s.id[:], other.id[:])) < 0
}

// lastRank is the rank of a source whose outcome is unknown, and that is not among the recent drafts.
const lastRank = math.MaxInt

// slot is what only one source can use: a draft's nonce, or else the source's ID.
type slot struct {
	sender crypto.Address
	nonce  ledger.Nonce
	id     crypto.Hash
}

// sourceIndex has, for each key of some rows, the payments of each source with that key.
type sourceIndex struct {
	plan Plan
	rows []int
	// onlyReuses omits the duplicates and conflicts, because a run pairs those one to one.
	onlyReuses bool
	// skipping means that the run skips duplicates, so a row that an earlier run has skipped shows that the file keeps its paid rows.
	skipping bool
	// Both are nil until a payment is added. Each row has its keys in the order of the rules.
	byKey map[ruleKey]*keyedSources
	byRow map[int][]*keyedSources
	// firstPaid is shortly before the first old payment that has a row's reference, or that a run has skipped. It is zero unless
	// there is such a payment, which makes the file old.
	firstPaid time.Time
}

type keyedSources struct {
	rule    rule
	sources map[source]keyedPayments
}

type keyedPayments struct {
	latest, otherAmount *candidate // otherAmount is the latest whose amount is not that of latest; it can be nil
	count               int
}

func (k keyedPayments) with(c *candidate) keyedPayments {
	if k.latest == nil || c.isAfter(k.latest.origin) {
		if k.latest != nil && k.latest.Amount != c.Amount {
			k.otherAmount = k.latest
		}
		k.latest = c
	} else if k.latest.Amount != c.Amount && (k.otherAmount == nil || c.isAfter(k.otherAmount.origin)) {
		k.otherAmount = c
	}
	k.count++
	return k
}

// add adds a payment. isCopy means that the source already has another version of it, so that it does not count again.
func (x *sourceIndex) add(s source, c *candidate, isCopy bool) {
	if x.byKey == nil {
		x.indexRows()
	}
	keys, _ := ruleKeys(c.payment)
	for _, key := range keys {
		keyed := x.byKey[key]
		if keyed == nil || isCopy && keyed.sources[s].count > 0 {
			continue
		}
		keyed.sources[s] = keyed.sources[s].with(c)
		if began := c.began(); s.old && (key.rule == byReference || c.skipped && x.skipping) && (x.firstPaid.IsZero() || began.Before(x.firstPaid)) {
			x.firstPaid = began
		}
	}
}

func (x *sourceIndex) indexRows() {
	x.byKey, x.byRow = make(map[ruleKey]*keyedSources, 6*len(x.rows)), make(map[int][]*keyedSources, len(x.rows))
	for _, row := range x.rows {
		_, keys := ruleKeys(x.plan.payment(row))
		for _, key := range keys {
			keyed := x.byKey[key]
			if keyed == nil {
				keyed = &keyedSources{key.rule, map[source]keyedPayments{}}
				x.byKey[key] = keyed
			}
			x.byRow[row] = append(x.byRow[row], keyed)
		}
	}
}

// began returns a time shortly before a payment and the other payments of its run.
func (o origin) began() time.Time {
	at := time.Unix(o.unixTime(), 0)
	if !o.started.IsZero() && o.started.Before(at) { // a run can skip an earlier payment
		at = o.started
	}
	return at.Add(-clockMargin)
}

// countsAsOld reports whether a payment from before the period counts, because it was made or skipped after the file had
// first been paid.
func (o origin) countsAsOld(firstPaid time.Time) bool {
	return !firstPaid.IsZero() && (o.unixTime() >= firstPaid.Unix() || o.skipped && !o.started.Before(firstPaid))
}

// matches returns all the matches of a row that an account pays. The closest come first, and then the latest.
func (x *sourceIndex) matches(index int, from crypto.Address) (matches []Match) {
	type found struct {
		source
		match
		count int
	}
	row, bySlot := x.plan.payment(index), map[slot]found{}
	var lastPaid uint64
	for _, keyed := range x.byRow[index] {
		for s, payments := range keyed.sources {
			m, applies := keyed.rule.match(row, payments, s.old)
			if !applies || x.onlyReuses && !m.reused || s.old && !m.countsAsOld(x.firstPaid) {
				continue
			}
			lastPaid = max(lastPaid, m.time)
			if other, exists := bySlot[s.slot]; !exists || s.precedes(other.source) {
				bySlot[s.slot] = found{s, m, payments.count}
			} else if s == other.source && payments.count > other.count {
				bySlot[s.slot] = found{s, other.match, payments.count}
			}
		}
	}
	for _, f := range bySlot {
		f.lastPaid = lastPaid
		m := Match{ID: f.id, Hash: f.hash, Paid: !f.pending(), Old: f.old, LostNonce: f.nonce, match: f.match, count: f.count, row: &row, from: from}
		if f.listed {
			m.Draft = f.draft
		}
		matches = append(matches, m)
	}
	slices.SortFunc(matches, func(a, b Match) int {
		return cmp.Or(cmp.Compare(a.match.distance(), b.match.distance()), cmp.Compare(b.match.time, a.match.time), bytes.Compare(a.ID[:], b.ID[:]))
	})
	return matches
}

// match classifies the payments that have a row's key for the rule. Before the period, only references and equal payments count.
func (r rule) match(row payment, payments keyedPayments, old bool) (m match, applies bool) {
	switch c := payments.latest; {
	case r == byInvoiceText:
		return match{candidate: c, evidence: sameInvoice}, !old
	case r == byGarbledReference && !old:
		return match{candidate: c, evidence: sameAmount, reused: true}, c.Reference != row.Reference
	case r == byReference && c.Amount == row.Amount: // a closer rule has that payment
		return match{candidate: payments.otherAmount, evidence: otherAmount, reused: true}, payments.otherAmount != nil
	case r == byReference:
		return match{candidate: c, evidence: otherAmount, reused: true}, true
	case old:
		return match{candidate: c, evidence: beforePeriod, reused: true}, true
	case c.hasOtherInvoice(row):
		return match{candidate: c, evidence: otherInvoice}, !c.isNamedByText()
	}
	return match{candidate: payments.latest, evidence: sameReference}, true
}

// matchable returns the payments to which a rule or a warning can apply. It omits most of the payrolls from before the period.
func (s *search) matchable(payments []payment, old bool) []payment {
	return slices.DeleteFunc(slices.Clone(payments), func(p payment) bool {
		return !s.hasReferenceOf(p.Leg) && !(s.hasAmountOf(p.Leg) && (!old || s.fingerprints()[equalFingerprint(p.Leg)]))
	})
}

// distance orders matches: duplicates, conflicts, the other equal payments, and then the other reuses.
func (m match) distance() int {
	return slices.Index([]evidence{sameReference, otherInvoice, sameInvoice, sameAmount, beforePeriod, otherAmount}, m.evidence)
}

// unixTime returns the block time of a payment, or the start of its journal if it is undated.
func (o origin) unixTime() int64 {
	if o.undated {
		return o.started.Unix()
	}
	return int64(o.time)
}

// isAfter orders payments by time. If runs have skipped a payment, the last of them has the latest copy.
func (o origin) isAfter(other origin) bool {
	return cmp.Or(cmp.Compare(o.unixTime(), other.unixTime()), o.started.Compare(other.started)) > 0
}

// before reports whether a payment was made, if at all, before a time.
func (o origin) before(t time.Time) bool {
	return o.undated || !o.pending() && int64(o.time) < t.Unix()
}
