package payrun

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// A reference is paid once to each payee. If one of a file's references was paid before the period, the file is old, and all its
// rows are checked back to the first such payment. Runs and drafts both apply this rule with searchOld.

// clockMargin covers the difference between this machine's clock and the block time.
const clockMargin = time.Hour

// needsOldFile reports whether a row can repeat an old payment that only the other rows of its file reveal.
func needsOldFile(leg ledger.Leg) bool { return !hasReference(leg) || canBeGarbled(leg) }

// searchOld adds the journals' payments from before the period to sources, until it has a match for each of the open rows that
// can have one. There is a search for each of the payer's accounts.
func searchOld(ctx context.Context, searches []*search, sources *sourceIndex, open []int) error {
	o := &oldSearch{sources: sources}
	for _, s := range searches {
		for _, file := range s.journals {
			o.unread = append(o.unread, searchedFile{s, file})
		}
	}
	if len(o.unread) == 0 {
		return nil
	}
	slices.SortStableFunc(o.unread, func(a, b searchedFile) int { return a.file.ModTime().Compare(b.file.ModTime()) })
	var from time.Time
	if slices.ContainsFunc(open, func(row int) bool { return needsOldFile(sources.plan.leg(row)) }) {
		if err := o.findFirst(ctx); err != nil || sources.firstPaid.IsZero() {
			return err
		}
		from = sources.firstPaid
	}
	slices.Reverse(o.unread)
	return o.findLatest(ctx, open, from)
}

// oldSearch is the state of searchOld. The order of the journals decides only how many of them it parses.
type oldSearch struct {
	sources *sourceIndex
	unread  []searchedFile
	wanted  map[fingerprint]int          // how often each fingerprint occurs in waiting
	waiting map[ledger.Leg][]fingerprint // by the key of a payment that ends the search for them
}

type searchedFile struct {
	*search
	file *journalFile
}

// findFirst completes sources.firstPaid. No payment ends this pass, so a later one cannot hide an earlier one.
func (o *oldSearch) findFirst(ctx context.Context) error {
	o.wanted, o.waiting = map[fingerprint]int{}, map[ledger.Leg][]fingerprint{}
	for _, row := range o.sources.rows {
		leg := o.sources.plan.leg(row)
		if o.want(ledger.Leg{}, referenceFingerprints(leg)...); o.sources.skipping && !hasReference(leg) {
			o.want(ledger.Leg{}, skippedFingerprint(leg))
		}
	}
	return o.read(ctx, func(x *journalIndex) bool {
		return o.sources.firstPaid.IsZero() || x.earliest < o.sources.firstPaid.Add(clockMargin).Unix()
	})
}

// findLatest finds each row's latest payment since a time. After a payment with another amount, it continues only for an equal
// one, or a wage would have every journal parsed.
func (o *oldSearch) findLatest(ctx context.Context, rows []int, from time.Time) error {
	o.wanted, o.waiting = map[fingerprint]int{}, map[ledger.Leg][]fingerprint{}
	for _, row := range rows {
		leg := o.sources.plan.payment(row).Leg
		anyAmount, equal := searchKeys(leg)
		o.want(anyAmount, referenceFingerprints(leg)...)
		o.want(equal, equalFingerprint(leg))
	}
	return o.read(ctx, func(x *journalIndex) bool { return x.latest >= from.Unix() })
}

// searchKeys identifies a leg by its payee, asset and reference, and by those and its amount.
func searchKeys(leg ledger.Leg) (anyAmount, equal ledger.Leg) {
	equal = ledger.Leg{To: leg.To, Asset: leg.Asset, Amount: leg.Amount, Reference: words(leg.Reference)}
	return ledger.Leg{To: leg.To, Asset: leg.Asset, Reference: equal.Reference}, equal
}

func (o *oldSearch) want(key ledger.Leg, list ...fingerprint) {
	for _, f := range list {
		o.waiting[key] = append(o.waiting[key], f)
		o.wanted[f]++
	}
}

// endSearch ends the search that waits for a key. A shared fingerprint would not suffice, because 1-12 and 11-2 have one.
func (o *oldSearch) endSearch(key ledger.Leg) {
	for _, f := range o.waiting[key] {
		o.wanted[f]--
	}
	delete(o.waiting, key)
}

// read adds the old payments of each journal that has a wanted fingerprint, and whose times fit.
func (o *oldSearch) read(ctx context.Context, fits func(*journalIndex) bool) error {
	var unread []searchedFile
	for _, s := range o.unread {
		if len(o.waiting) == 0 {
			return nil
		}
		parts, relevant, err := s.readParts(ctx, s.file, true, func(x *journalIndex) bool {
			return x.earliest < s.review.Since.Unix() && fits(x) &&
				slices.ContainsFunc(x.entries, func(e indexEntry) bool { return o.wanted[e.fingerprint] > 0 })
		})
		if err != nil {
			return err
		} else if !relevant {
			unread = append(unread, s)
		}
		for _, part := range parts {
			for _, c := range s.addSource(part, o.sources) {
				if anyAmount, equal := searchKeys(c.Leg); c.countsAsOld(o.sources.firstPaid) {
					o.endSearch(anyAmount)
					o.endSearch(equal)
				}
			}
		}
	}
	o.unread = unread
	return nil
}

// readParts returns the transactions of a relevant journal that can match the rows, and have not failed. If old is set, it returns
// only those from before the period.
func (s *search) readParts(ctx context.Context, file *journalFile, old bool, relevant func(*journalIndex) bool) ([]draftPart, bool, error) {
	if err := ctx.Err(); err != nil {
		return nil, false, err
	}
	var all []draftPart
	read, err := s.readIndexed(file, relevant, func(c *contents, e *entry, a *attempt) error {
		o := origin{hash: &e.Hash, time: e.Time, started: c.Started}
		if e.Status == Paid {
			all = append(all, draftPart{origin: o, payments: c.payments(e.Rows, legsOf(&a.tx.Body)...)})
		} else if e.Status == Skipped && e.Leg != nil {
			o.skipped = true
			all = append(all, draftPart{origin: o, payments: c.payments(e.Rows, *e.Leg)})
		}
		return nil
	})
	if read == nil {
		return nil, false, err
	}
	for _, a := range read.withDraft() {
		if a.tx.Raw != nil || !s.replaces(file.network, &a.tx.Body) {
			all = append(all, s.unresolvedPart(file, read, a))
		}
	}
	kept := all[:0]
	for _, part := range all {
		if err := s.narrow(ctx, file.network, &part, old); err != nil {
			return nil, true, err
		}
		if len(part.payments) > 0 && (!old || part.origin.before(s.review.Since)) {
			kept = append(kept, part)
		}
	}
	return kept, true, nil
}

// unresolvedPart returns a draft or a signed transaction whose outcome is not in its journal.
func (s *search) unresolvedPart(file *journalFile, read *contents, a *attempt) draftPart {
	part := draftPart{
		source:     source{id: cmp.Or(a.tx.Hash, draftID(file.Name())), slot: slotOf(&a.tx.Body), rank: lastRank},
		origin:     origin{validUntil: a.tx.ValidUntil, started: read.Started},
		payments:   read.payments(a.rows, legsOf(&a.tx.Body)...),
		unresolved: a.tx,
	}
	if s.isEarlier(file.network) {
		part.slot, part.origin.network = slot{id: part.id}, file.network.ID
	}
	return part
}

// narrow removes the payments that cannot match a row or have failed, and asks the node for the outcome if necessary. It also
// removes those that the duplicate check has counted, because they account for other rows.
func (s *search) narrow(ctx context.Context, network *ledger.Network, part *draftPart, old bool) error {
	for _, p := range part.payments {
		if err := s.assets.resolve(ctx, s.node, p.Leg); err != nil {
			return err
		}
	}
	if part.unresolved != nil { // the index has already selected the other transactions
		part.payments = s.matchable(part.payments, old)
	}
	if part.unresolved != nil && len(part.payments) > 0 {
		switch o, err := s.outcomeOf(ctx, network, part.unresolved); {
		case err != nil && !pruned(err) && !client.IsNotPermitted(err):
			return err
		case err == nil && o.Outcome == wire.OutcomeFailed:
			part.payments = nil
		case err == nil && o.Outcome == wire.OutcomePaid:
			part.origin, part.rank = origin{hash: &o.Receipt.Hash, time: o.Receipt.BlockTime, started: part.origin.started}, -1
		case err == nil && o.Reason == wire.ReasonOpen:
			if part.unresolved.Sender == s.sender {
				part.origin.nonce = &part.unresolved.Nonce
			}
		case old:
			part.origin = origin{undated: true, started: part.origin.started}
		}
	}
	if hash := *cmp.Or(part.origin.hash, &part.id); old {
		part.payments = slices.DeleteFunc(part.payments, func(p payment) bool {
			return s.own[hash] || s.counted[txLeg{hash, normal(s.assets.canonical(p.Leg))}] > 0
		})
	}
	return nil
}
