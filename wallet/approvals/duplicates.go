package approvals

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/payrun"
)

const (
	duplicatePeriod = 14 * day // the default of `tally pay`
	// duplicateTimeout keeps a long history from using all the time of a request.
	duplicateTimeout = nodeTimeout / 2
	// A finding names up to namedMatches unpaid matches of a row and as many paid ones, and counts the others.
	namedMatches = 3
)

// comparison is the result of a draft's duplicate check.
type comparison struct {
	found     []payrun.Resemblance
	unchecked error // why the check is incomplete
	findings  []finding
}

// compare compares the organisation's payments in a draft with the other drafts and with the ledger. The period is
// measured from the draft's creation, so that a duplicate does not disappear while the draft waits.
func (s *Service) compare(ctx context.Context, d draft) (c comparison) {
	body, drafts := &d.File.Body, s.store.list()
	period := duplicatePeriod + max(time.Since(d.Created), 0)
	o := payrun.CompareOptions{Period: period, Accounts: s.Accounts, Checks: func(payer crypto.Address) bool {
		return s.owns(payer) || body.Op.Kind() == ledger.KindTransferFrom
	}}
	o.Texts, o.Journals = d.Origin.Texts, s.journalsFor(d, drafts)
	stalled := map[crypto.Hash]bool{}
	for _, other := range drafts {
		compared := payrun.Draft{ID: other.ID, Body: &other.File.Body, Created: other.Created, Texts: other.Origin.Texts}
		switch {
		case other.ID == d.ID:
		case other.Outcome == wire.OutcomePaid, other.Replaced == samePayment && other.Transaction != nil:
			compared.Paid, compared.Time = other.Transaction, other.Finished
			o.Drafts = append(o.Drafts, compared)
		case other.Outcome == "" && (d.Outcome != "" || other.precedes(d)):
			o.Drafts = append(o.Drafts, compared)
			stalled[other.ID] = other.Withdrawn || other.Rejection != "" || len(other.Declines) > 0
		}
	}
	ctx, cancel := context.WithTimeout(ctx, duplicateTimeout)
	defer cancel()
	c.found, c.unchecked = payrun.Compare(ctx, s.Node, body, o)
	c.findings = append(repeatFindings(body.Op, d.Origin.Invoices, c.found, stalled), gapFindings(c.unchecked, drafts, time.Now().Add(-period))...)
	return c
}

// precedes reports whether an open draft counts as the original, if another open draft has the same payment. A withdrawn
// draft can, because it can still be paid. A draft with the same nonce cannot, because only one of the two can be paid.
// Nor can a later draft until it is sent, so that entering an invoice again does not stop the first draft.
func (d draft) precedes(other draft) bool {
	return !d.holds(other.File.Body.Sender, other.File.Body.Nonce) && (d.Sent || !d.Created.After(other.Created))
}

// reasonsFor returns what the finding with a name says about a row. It returns nil if the row is not part of that finding.
func reasonsFor(name string, r payrun.Resemblance) []string {
	switch {
	case name == repeatedRows && r.Repeated:
		return []string{r.Reason}
	case name == findingOf(r.Matches):
		return describeMatches(r.Matches)
	}
	return nil
}

// findingOf returns the name of the finding that has all the matches of a row, or "" if there are none.
func findingOf(matches []payrun.Match) string {
	switch {
	case len(matches) == 0:
		return ""
	case matches[0].Duplicate():
		return duplicates
	}
	return reusedReference
}

// repeatFindings groups the rows that repeat other payments.
func repeatFindings(op ledger.Operation, invoices []string, found []payrun.Resemblance, stalled map[crypto.Hash]bool) (findings []finding) {
	legs := describe.Outflows(op)
	for _, f := range []finding{
		{Name: duplicates, Consent: "I accept that the same payment can be made twice"},
		{Name: repeatedRows, Consent: "Each of the equal rows is due"},
		{Name: reusedReference, Consent: "I accept that both payments with this reference can be made in full, as with rent"},
	} {
		var lines []string
		var facts []any
		for _, r := range found {
			reasons := reasonsFor(f.Name, r)
			if reasons == nil {
				continue
			}
			lines = append(lines, numbered(describe.RowOfLeg(op, r.Leg), reasons))
			facts = append(facts, r.Leg, legs[r.Leg]) // a form can be sent again with another row in this position
			if r.Leg < len(invoices) {
				facts = append(facts, invoices[r.Leg])
			}
			if f.Name != repeatedRows {
				f.matches = f.matches.with(r, stalled)
			}
		}
		if len(lines) > 0 {
			f.Text, f.digest = firstLines(lines), digestOf(append(facts, string(f.matches))...)
			findings = append(findings, f)
		}
	}
	return findings
}

// describeMatches limits the paid and the unpaid matches separately. A recurring payment always matches the previous
// ones, which must not hide that it has been entered twice.
func describeMatches(matches []payrun.Match) (reasons []string) {
	count := map[bool]int{}
	for _, m := range matches {
		if count[m.Paid]++; count[m.Paid] <= namedMatches {
			reasons = append(reasons, withDraft(m.Reason(), m.Draft))
		}
	}
	if more := uint64(len(matches) - len(reasons)); more > 0 {
		reasons = append(reasons, "it also matches "+describe.Count(more, "more transaction or draft", "more transactions or drafts"))
	}
	return reasons
}

// withDraft adds the name of a draft to a reason, unless id is nil.
func withDraft(reason string, id *crypto.Hash) string {
	if id != nil {
		return reason + " (draft " + shortID(*id) + ")"
	}
	return reason
}

// rowText describes all that a row resembles.
func rowText(number int, r payrun.Resemblance) string {
	reasons := describeMatches(r.Matches)
	if r.Repeated || reasons == nil {
		reasons = slices.Insert(reasons, 0, withDraft(r.Reason, r.Draft))
	}
	return numbered(number, reasons)
}

func numbered(row int, reasons []string) string {
	prefix := fmt.Sprintf("row %d: ", row)
	return prefix + strings.Join(reasons, "\n"+prefix)
}

// gapFindings returns a finding for an incomplete check. Like the journals of `tally pay`, the drafts make up for the
// blocks that a node lacks if they cover the period. The store deletes them in the order in which they finished, so one
// that finished before the period proves that they do.
func gapFindings(unchecked error, drafts []draft, since time.Time) []finding {
	if unchecked == nil {
		return nil
	}
	f := finding{
		Name:    shortHistory,
		Text:    "the duplicate check is incomplete: " + asRejection(unchecked).message,
		Consent: "I have checked in our books that this has not been paid",
	}
	if !payrun.IsLimit(unchecked) { // the next request may find what this one has missed
		f.Name, f.from, f.personal = checkFailed, sending, true
	} else if slices.ContainsFunc(drafts, func(d draft) bool { return d.Outcome != "" && d.Finished.Before(since) }) {
		return nil
	}
	return []finding{f}
}
