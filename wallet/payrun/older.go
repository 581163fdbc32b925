package payrun

import (
	"context"
	"errors"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// A user who skips duplicates expects the file to contain paid rows, but a row is paid again once its payment has left
// the period. This file finds such payments in the journals. They only cause a warning, because rents and wages can
// reuse their references.

// maxOlderBytes limits the journals that one run parses, newest first, to about 200,000 rows. Tests change it.
var maxOlderBytes int64 = 128 << 20

var errOlderLimit = errors.New("the search has parsed too many journals")

// olderSearch collects the payments from before the period that equal some rows.
type olderSearch struct {
	*search
	cache  *journalCache
	wanted map[fingerprint]int // the number of rows with each fingerprint whose search continues
	exact  map[ledger.Leg]int  // the number of those rows with each leg
	seen   map[txLeg]bool
	found  []*candidate
	parsed int64 // bytes of journals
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
	o := &olderSearch{search: s, cache: newJournalCache(s.dir), wanted: map[fingerprint]int{}, exact: map[ledger.Leg]int{}, seen: map[txLeg]bool{}}
	for _, row := range rows {
		o.want(s.leg(row), 1)
	}
	slices.SortFunc(s.journals, func(a, b journalFile) int { return b.ModTime().Compare(a.ModTime()) })
	for _, file := range s.journals {
		if o.read(ctx, file) != nil {
			s.review.Unsearched = append(s.review.Unsearched, file.path)
		}
	}
	o.cache.removeUnused()
	for row, m := range pair(s.Plan, rows, o.found, Stop) {
		if m.evidence == sameReference {
			matches[row] = match{candidate: m.candidate, evidence: beforePeriod}
		}
	}
}

// want changes the number of rows that are searched for with a leg.
func (o *olderSearch) want(leg ledger.Leg, change int) {
	o.exact[leg] += change
	for _, f := range appendFingerprints(nil, leg) {
		o.wanted[f] += change
	}
}

// read searches a journal, unless the cache shows that it has no wanted payment.
func (o *olderSearch) read(ctx context.Context, file journalFile) error {
	key, err := o.cache.key(file.path)
	if err != nil {
		return err
	}
	if all, cached := o.cache.load(key); cached && !o.wantsAny(all) {
		return nil
	}
	if o.parsed > maxOlderBytes {
		return errOlderLimit
	}
	read, all, err := o.parse(file)
	if err != nil {
		return err
	}
	o.cache.store(key, all)
	if !read.Started.Before(o.review.Since) {
		return nil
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

// parse adds a journal's paid and skipped rows. It returns the fingerprints of all its payments, whatever their outcome.
func (o *olderSearch) parse(file journalFile) (read *contents, all []fingerprint, err error) {
	o.options.Progress("Checking for payments from before the duplicate period.")
	o.parsed += file.Size()
	read, err = readJournal(file.path, file.network, func(_ *contents, e *entry, a *attempt) error {
		switch {
		case e.Status == Unknown:
			all = appendFingerprints(all, legsOf(&a.tx.Body)...)
		case e.Status == Paid:
			o.addPaid(e.Hash, e.Time, legsOf(&a.tx.Body)...)
		case e.Status == Skipped && e.Leg != nil:
			all = appendFingerprints(all, *e.Leg)
			o.addPaid(e.Hash, e.Time, *e.Leg)
		}
		return nil
	})
	if err == nil && read.Draft != nil {
		all = appendFingerprints(all, legsOf(read.Draft)...)
	}
	return read, all, err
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
			// An identical payment ends the search for one row, or a rent would have every journal parsed. A payment with a
			// similar reference does not, because it may belong to another row.
			if o.exact[leg] > 0 {
				o.want(leg, -1)
			}
		}
	}
}

func (o *olderSearch) wants(leg ledger.Leg) bool {
	return o.withoutReference()[payment{Leg: leg}.withReference("")] && o.wantsAny(appendFingerprints(nil, leg))
}

func (o *olderSearch) wantsAny(list []fingerprint) bool {
	return slices.ContainsFunc(list, func(f fingerprint) bool { return o.wanted[f] > 0 })
}
