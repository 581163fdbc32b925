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
	stalled := map[crypto.Hash]bool{}
	for _, other := range drafts {
		switch {
		case other.ID == d.ID:
		case other.Outcome == wire.OutcomePaid, other.Replaced == samePayment && other.Transaction != nil:
			o.Drafts = append(o.Drafts, payrun.Draft{ID: other.ID, Body: &other.File.Body, Paid: other.Transaction, Time: other.Finished})
		case other.Outcome == "" && (d.Outcome != "" || other.precedes(d)):
			o.Drafts = append(o.Drafts, payrun.Draft{ID: other.ID, Body: &other.File.Body})
			stalled[other.ID] = other.Withdrawn || other.Rejection != "" || len(other.Declines) > 0
		}
	}
	ctx, cancel := context.WithTimeout(ctx, duplicateTimeout)
	defer cancel()
	c.found, c.unchecked = payrun.Compare(ctx, s.Node, body, o)
	c.findings = append(repeatFindings(body.Op, c.found, stalled), gapFindings(c.unchecked, drafts, time.Now().Add(-period))...)
	return c
}

// precedes reports whether an open draft counts as the original, if another open draft has the same payment. A withdrawn
// draft can, because it can still be paid. A draft with the same nonce cannot, because only one of the two can be paid.
// Nor can a later draft until it is sent, so that entering an invoice again does not stop the first draft.
func (d draft) precedes(other draft) bool {
	return !d.holds(other.File.Body.Sender, other.File.Body.Nonce) && (d.Sent || !d.Created.After(other.Created))
}

// findingOf returns the name of a resemblance's finding, or "" if it is only a warning.
func findingOf(r payrun.Resemblance) string {
	switch {
	case r.Duplicate && r.Draft == nil && r.Hash == nil:
		return repeatedRows
	case r.Duplicate:
		return duplicates
	case r.Reused:
		return reusedReference
	}
	return ""
}

// repeatFindings groups the rows that repeat other payments. An acceptance lasts when the other draft is paid, unless
// that draft was stalled: the user then probably expected it never to be paid.
func repeatFindings(op ledger.Operation, found []payrun.Resemblance, stalled map[crypto.Hash]bool) (findings []finding) {
	legs := describe.Outflows(op)
	for _, f := range []finding{
		{Name: duplicates, Consent: "I accept that the same payment can be made twice"},
		{Name: repeatedRows, Consent: "Each of the equal rows is due"},
		{Name: reusedReference, Consent: "I accept that both payments with this reference can be made in full, as with rent"},
	} {
		var lines []string
		var facts []any
		for _, r := range found {
			if findingOf(r) != f.Name {
				continue
			}
			lines = append(lines, rowText(describe.RowOfLeg(op, r.Leg), r))
			facts = append(facts, legs[r.Leg]) // a form can be sent again with another row in this position
			for _, id := range r.Others {
				facts = append(facts, r.Leg, id, stalled[id])
			}
			for r := &r; r != nil; r = r.Also {
				if r.Draft != nil {
					facts = append(facts, r.Leg, r.Draft, stalled[*r.Draft])
				} else {
					facts = append(facts, r.Leg, r.Hash)
				}
			}
		}
		if len(lines) > 0 {
			f.Text, f.digest = firstLines(lines), digestOf(facts...)
			findings = append(findings, f)
		}
	}
	return findings
}

// reasonOf describes a resemblance, and names its draft.
func reasonOf(r payrun.Resemblance) string {
	if r.Draft != nil {
		return r.Reason + " (draft " + shortID(*r.Draft) + ")"
	}
	return r.Reason
}

// reasonsOf describes all the payments that a row repeats.
func reasonsOf(r payrun.Resemblance) []string {
	reasons := []string{reasonOf(r)}
	if r.Also != nil {
		reasons = append(reasons, reasonOf(*r.Also))
	}
	if count := uint64(len(r.Others)); count > 0 {
		reasons = append(reasons, "it also matches "+describe.Count(count, "more transaction or draft", "more transactions or drafts"))
	}
	return reasons
}

func rowText(number int, r payrun.Resemblance) string {
	prefix := fmt.Sprintf("row %d: ", number)
	return prefix + strings.Join(reasonsOf(r), "\n"+prefix)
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
