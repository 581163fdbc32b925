package approvals

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/safetext"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/clearsign"
	"github.com/tallystick/tallystick/wallet/payrun"
)

// review is what an approver must see before signing or sending a draft.
type review struct {
	Overview *describe.Overview  // nil if the draft makes no payment
	Rows     []row               // every sentence of the draft, if there are too many to read above the Sign button
	Captures []describe.Sentence // the first Rows, which Overview does not cover
	Holds    []*wire.OpenHold    // those that the draft captures or releases, whose parties its sentences do not name

	Duplicates, Reused, Suspects repeats
	DuplicatesUnchecked          string // why the duplicate check is incomplete
	compared                     comparison

	Rivals    []*summary // the other open drafts with the same nonce
	Completes []*summary // the open drafts that would have enough signatures after this key change
}

// row is a sentence of a draft, with its warnings.
type row struct {
	describe.Row
	Unlisted bool
	Repeat   *payrun.Resemblance // nil if the row resembles no other payment
}

// repeats are the first few rows that resemble other payments, and the number of the remaining ones.
type repeats struct {
	Rows []row
	More int
}

func (r *repeats) add(found row) {
	if len(r.Rows) < describe.FewRows {
		r.Rows = append(r.Rows, found)
	} else {
		r.More++
	}
}

// review collects what a draft's page shows. An incomplete duplicate check is not an error.
func (p *page) review(d draft) (v review, err error) {
	body := &d.File.Body
	describer := describe.Describer{Names: p}
	lookups := p.lookups(d)
	var rows []row
	for i, sentence := range describer.Whole(body.Sender, body.Op) {
		rows = append(rows, row{Row: describe.Row{Number: i + 1, Sentence: sentence}})
	}
	rowOf := func(leg int) *row { return &rows[describe.RowOfLeg(body.Op, leg)-1] }
	outflows := describe.Outflows(body.Op)
	for i, leg := range outflows {
		rowOf(i).Unlisted = lookups.IsUnlisted(leg)
	}
	if !isCancellation(body) {
		v.Overview = describer.Overview(body.Op, lookups)
	}
	if v.Overview != nil && len(outflows) > describe.FewRows {
		v.Rows = rows
		for _, r := range rows[:len(rows)-len(outflows)] {
			v.Captures = append(v.Captures, r.Sentence)
		}
	}
	for _, id := range settledHolds(body.Op) {
		if hold := p.findHold(id); hold != nil {
			v.Holds = append(v.Holds, hold)
		}
	}
	if d.Outcome == wire.OutcomePaid {
		return v, nil
	}
	v.Rivals = p.rivals(d)
	if v.Completes, err = p.completedBy(d); d.Replaced == samePayment {
		return v, err
	}
	v.compared = p.compare(p.Request.Context(), d)
	if v.compared.unchecked != nil {
		v.DuplicatesUnchecked = asRejection(v.compared.unchecked).message
	}
	for _, r := range v.compared.found {
		switch rowOf(r.Leg).Repeat = &r; {
		case r.Duplicate:
			v.Duplicates.add(*rowOf(r.Leg))
		case r.Reused:
			v.Reused.add(*rowOf(r.Leg))
		default:
			v.Suspects.add(*rowOf(r.Leg))
		}
	}
	return v, err
}

// settledHolds returns the holds that an operation captures or releases.
func settledHolds(op ledger.Operation) (ids []crypto.Address) {
	switch op := op.(type) {
	case *ledger.CaptureHold:
		ids = append(ids, op.Hold)
	case *ledger.ReleaseHold:
		ids = append(ids, op.Hold)
	case *ledger.Settle:
		for _, capture := range op.Captures {
			ids = append(ids, capture.Hold)
		}
	}
	return ids
}

// lookups returns the balances and payees with which a draft's overview compares it.
func (p *page) lookups(d draft) (l describe.Lookups) {
	if p.Book != nil {
		l.Listed = func(payee crypto.Address) bool {
			_, listed := p.Book.Name(payee)
			return listed || p.owns(payee)
		}
	}
	if d.Outcome == "" {
		l.Available = func(account, asset crypto.Address) *ledger.Amount {
			balance, err := p.Node.Balance(p.Request.Context(), account, asset, nil)
			if err != nil {
				return nil
			}
			return &balance.Available
		}
	}
	return l
}

func (p *page) rivals(d draft) (rivals []*summary) {
	for _, other := range p.store.list() {
		named := d.Cancels != nil && *d.Cancels == other.ID // a cancellation's page already names its draft
		if other.ID != d.ID && !named && other.Outcome == "" && other.holds(d.File.Body.Sender, d.File.Body.Nonce) {
			rivals = append(rivals, p.brief(other, 1))
		}
	}
	return rivals
}

// completedBy returns the open drafts that lack signatures now, but would not if the given draft changed the keys.
func (p *page) completedBy(d draft) (completed []*summary, err error) {
	ctx, sender := p.Request.Context(), d.File.Body.Sender
	change, ok := d.File.Body.Op.(*ledger.SetKeys)
	if !ok || d.Outcome != "" {
		return nil, nil
	}
	changed := func(ctx context.Context, account crypto.Address) (*wire.Authority, error) {
		if account != sender {
			return p.authority(ctx, account)
		}
		after := newKeys(sender, change)
		return &wire.Authority{Threshold: after.Threshold, Keys: after.Keys}, nil
	}
	for _, other := range p.store.list() {
		if other.Outcome != "" || other.holds(sender, d.File.Body.Nonce) {
			continue
		}
		before, err := other.File.Progress(ctx, p.authority)
		if err != nil {
			return nil, err
		}
		after, err := other.File.Progress(ctx, changed)
		if err != nil {
			return nil, err
		}
		if after.Complete && !before.Complete {
			completed = append(completed, p.brief(other, 1))
		}
	}
	return completed, nil
}

// fileWarnings returns the warnings of a draft's page, for someone who has submitted its file on the command line.
func (p *page) fileWarnings(d draft, isNew bool) (warnings []string) {
	const weekend = 3 * day
	warn := func(format string, arguments ...any) { warnings = append(warnings, fmt.Sprintf(format, arguments...)) }
	view, unread := p.summarise(d, 0)
	v, err := p.review(d)
	if err = cmp.Or(unread, err, p.loadError); err != nil {
		warn("the draft is stored, but could not be checked, so read its page: %s", asRejection(err).message)
	}
	if d.active() && unread == nil {
		_, effects := p.assess(d, view.Progress)
		warnings = append(warnings, effects.Texts()...)
	}
	for _, found := range []repeats{v.Duplicates, v.Reused, v.Suspects} {
		for _, r := range found.Rows {
			warn("%s", rowText(r.Number, *r.Repeat))
		}
		if found.More > 0 {
			warn("more rows like these: %d", found.More)
		}
	}
	if v.DuplicatesUnchecked != "" {
		warn("the duplicate check is incomplete: %s", v.DuplicatesUnchecked)
	}
	if v.Overview != nil && v.Overview.UnlistedCount != nil {
		warn("%s", v.Overview.UnlistedCount)
	}
	for _, other := range v.Rivals {
		warn("draft %s has the same nonce, so only one of the two can succeed", shortID(other.ID))
	}
	for _, other := range v.Completes {
		warn("after this key change, draft %s has enough signatures", shortID(other.ID))
	}
	for _, e := range d.Declines {
		warn("declined by %s: %s", cmp.Or(e.By, "an approver"), safetext.Quote(e.Reason))
	}
	if view.Held {
		warn("the draft has enough signatures, but waits for the Send button on its page")
	}
	if until := d.File.Body.ValidUntil; isNew && !view.Sending && until != 0 && until < expiryAfter(weekend) {
		warn("the draft is valid only until %s; to allow more time, withdraw it, and submit a file built with --nonce %d --valid-for 7d",
			clearsign.ExpiryText(until, time.Now()), d.File.Body.Nonce)
	}
	return warnings
}
