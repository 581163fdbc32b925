package payrun

import (
	"context"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// A user who skips duplicates expects the file to contain paid rows, but a row is paid again once its payment has left
// the period. This file finds such payments in the journals. They only cause a warning, because rents and wages can
// reuse their references.

// maxOlderBytes limits the journals that are searched, newest first, to about 200,000 rows.
const maxOlderBytes = 128 << 20

// olderSearch collects the payments from before the period that equal some rows.
type olderSearch struct {
	*search
	wanted map[ledger.Leg]bool // the rows, with both forms of their references
	seen   map[txLeg]bool
	found  []*candidate
}

// matchOlder updates the matches of the rows that have a reference, would be paid, and equal an older payment.
func (s *search) matchOlder(ctx context.Context, rows []int, matches map[int]match) {
	rows = slices.DeleteFunc(slices.Clone(rows), func(row int) bool {
		m, found := matches[row]
		return s.Rows[row].Reference == "" || found && m.evidence < sameAmount
	})
	if len(rows) == 0 {
		return
	}
	o := &olderSearch{search: s, wanted: map[ledger.Leg]bool{}, seen: map[txLeg]bool{}}
	for _, row := range rows {
		p := s.payment(row)
		o.wanted[p.withReference(words(p.Reference))] = true
		o.wanted[p.withReference(compact(p.Reference))] = true
	}
	slices.SortFunc(s.journals, func(a, b journalFile) int { return b.ModTime().Compare(a.ModTime()) })
	var size int64
	for _, file := range s.journals {
		if size > maxOlderBytes || o.read(ctx, file) != nil {
			s.review.Unsearched = append(s.review.Unsearched, file.path)
		}
		size += file.Size()
	}
	for row, m := range pair(s.Plan, rows, o.found, Stop) {
		if m.evidence == sameReference {
			matches[row] = match{candidate: m.candidate, evidence: beforePeriod}
		}
	}
}

func (o *olderSearch) read(ctx context.Context, file journalFile) error {
	o.options.Progress("Checking for payments from before the duplicate period.")
	read, err := readJournal(file.path, file.network, func(_ *contents, e *entry, a *attempt) error {
		switch {
		case e.Status == Paid:
			o.addPaid(e.Hash, e.Time, legsOf(&a.tx.Body)...)
		case e.Status == Skipped && e.Leg != nil:
			o.addPaid(e.Hash, e.Time, *e.Leg)
		}
		return nil
	})
	if err != nil || !read.Started.Before(o.review.Since) {
		return err
	}
	if read.Draft != nil {
		read.unresolved = append(read.unresolved, &attempt{tx: &ledger.Tx{Body: *read.Draft}})
	}
	for _, a := range read.unresolved {
		if err := o.addAttempt(ctx, file.network, a.tx); err != nil {
			return err
		}
	}
	return nil
}

// addAttempt adds a journaled transaction or a draft, unless its outcome proves that it was not paid.
func (o *olderSearch) addAttempt(ctx context.Context, network *ledger.Network, tx *ledger.Tx) error {
	legs := slices.DeleteFunc(slices.Clone(legsOf(&tx.Body)), func(leg ledger.Leg) bool { return !o.wants(leg) })
	if len(legs) == 0 {
		return nil
	}
	switch outcome, err := o.outcomeOf(ctx, network, tx); {
	case err != nil && !pruned(err):
		return err
	case err != nil || outcome.Outcome == wire.OutcomeUnknown && outcome.Reason != wire.ReasonOpen:
		for _, leg := range legs {
			o.found = append(o.found, &candidate{payment: payment{Leg: leg}})
		}
	case outcome.Outcome == wire.OutcomePaid:
		o.addPaid(outcome.Receipt.Hash, outcome.Receipt.BlockTime, legs...)
	}
	return nil
}

// addPaid ignores the payments that the duplicate check has counted, because those account for other rows.
func (o *olderSearch) addPaid(hash crypto.Hash, blockTime uint64, legs ...ledger.Leg) {
	if int64(blockTime) >= o.review.Since.Unix() || o.own[hash] {
		return
	}
	for _, leg := range legs {
		if key := (txLeg{hash, normal(leg)}); !o.seen[key] && o.counted[key] == 0 && o.wants(leg) {
			o.seen[key] = true
			o.found = append(o.found, &candidate{payment{Leg: leg}, origin{hash: &hash, time: blockTime}})
		}
	}
}

func (o *olderSearch) wants(leg ledger.Leg) bool {
	p := payment{Leg: leg}
	return p.Reference != "" && o.withoutReference()[p.withReference("")] &&
		(o.wanted[p.withReference(words(p.Reference))] || o.wanted[p.withReference(compact(p.Reference))])
}
