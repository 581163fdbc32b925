package payrun

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tallystick/tallystick/ledger"
)

// A reference usually names one invoice. A row that is not a duplicate can therefore still pay an invoice again, if its
// amount was corrected or its payment has left the period. Only the user can tell such a row from a rent, so it stops the
// run, and is never skipped.

// Reuse is a row whose reference has already been paid to its payee, with another amount or before the period. A row without
// a reference is one if it has an equal payment before the period that an earlier run has skipped, or that is no older than
// the file's other paid rows.
type Reuse struct {
	Row int
	// EqualAt is the time of the earlier payment if that has the row's amount and is before the period, and otherwise zero.
	EqualAt time.Time
	// Garbled reports that the references differ by a wrong encoding, which ReviewOptions.Recurring does not allow.
	Garbled bool
}

// referenceIndex finds payments by their payee, asset and reference. It keeps the first two amounts for each key, because
// one of them differs from any row's.
type referenceIndex map[referenceKey][]*candidate

func (x referenceIndex) add(c *candidate) {
	if !hasReference(c.Leg) {
		return
	}
	own, _ := referenceKeys(c.withoutAmount())
	for _, key := range own {
		if list := x[key]; len(list) == 0 || len(list) == 1 && list[0].Amount != c.Amount {
			x[key] = append(list, c)
		}
	}
}

// find returns a payment that has the row's payee, asset and reference, and fits. It returns nil if there is none.
func (x referenceIndex) find(row payment, fits func(*candidate) bool) *candidate {
	if len(x) == 0 || !hasReference(row.Leg) {
		return nil
	}
	_, equal := referenceKeys(row.withoutAmount())
	for _, key := range equal {
		if i := slices.IndexFunc(x[key], fits); i >= 0 {
			return x[key][i]
		}
	}
	return nil
}

func anyAmount(*candidate) bool { return true }

// amountIndex is like referenceIndex, but finds only payments with the row's amount.
type amountIndex map[ledger.Amount]referenceIndex

func (x amountIndex) add(c *candidate) {
	if x[c.Amount] == nil {
		x[c.Amount] = referenceIndex{}
	}
	x[c.Amount].add(c)
}

func (x amountIndex) find(row payment) *candidate { return x[row.Amount].find(row, anyAmount) }

// matchOtherAmounts marks the rows that reuse the reference of a candidate with another amount. Unlike a duplicate, such a row
// does not use up its payment, and the payment can already have a duplicate.
func matchOtherAmounts(plan Plan, rows []int, candidates []*candidate, matches map[int]match) {
	index := referenceIndex{}
	for _, c := range candidates {
		index.add(c)
	}
	for _, i := range undecided(rows, matches) {
		row := plan.payment(i)
		if c := index.find(row, func(c *candidate) bool { return c.Amount != row.Amount }); c != nil {
			matches[i] = match{candidate: c, evidence: otherAmount, reused: true}
		}
	}
}

// undecided returns the rows that are at most suspects.
func undecided(rows []int, matches map[int]match) []int {
	return slices.DeleteFunc(slices.Clone(rows), func(row int) bool {
		m, found := matches[row]
		return found && (m.evidence < sameAmount || m.reused)
	})
}

// matchReused marks those of the given rows that reuse a reference, unless the user expects that.
func (s *search) matchReused(ctx context.Context, rows []int, matches map[int]match) error {
	if s.options.OnDuplicate.repeats() {
		return nil
	}
	if s.options.Recurring {
		matchGarbled(s.Plan, rows, s.candidates, sameAmount, matches) // such a row is an equal payment within the period
		return nil
	}
	rows = undecided(rows, matches)
	interrupted := s.rowsOfUnfinishedRuns()
	var continued, others []int
	for _, row := range rows {
		if len(interrupted) > 0 && slices.ContainsFunc(s.assets.digests(s.leg(row)), func(d string) bool { return interrupted[d] }) {
			continued = append(continued, row)
		} else {
			others = append(others, row)
		}
	}
	// An unfinished run can have paid only some of a bill's line items. Its edited file must still pay the others.
	matchOtherAmounts(s.Plan, continued, slices.DeleteFunc(slices.Clone(s.candidates), (*candidate).unfinished), matches)
	matchOtherAmounts(s.Plan, others, s.candidates, matches)
	matchGarbled(s.Plan, others, s.candidates, sameAmount, matches)
	// A row without a reference is usually a wage, unless the user skips paid rows and no unfinished run explains that.
	continued = slices.DeleteFunc(continued, s.lacksReference)
	rows = slices.Concat(continued, others)
	if s.options.OnDuplicate != Skip {
		rows = slices.DeleteFunc(rows, s.lacksReference)
	}
	if err := s.matchOlder(ctx, rows, time.Time{}, matches); err != nil {
		return err
	}
	// If the run stops at old rows anyway, it must list all of them, because the user deletes only those that are listed.
	from, err := s.filePaidSince(matches)
	if err != nil || from.IsZero() {
		return err
	}
	return s.matchOlder(ctx, slices.DeleteFunc(undecided(others, matches), func(row int) bool { return !needsOldFile(s.leg(row)) }), from, matches)
}

// filePaidSince is like firstPaid, but also reaches back to the last run of the same file if that was before the period. A later
// instalment of an invoice would otherwise hide that run. A file without a paid reference, such as a payroll, can be due again.
func (s *search) filePaidSince(matches map[int]match) (time.Time, error) {
	from, last := firstPaid(matches), ""
	for _, file := range s.journals {
		if strings.HasSuffix(file.path, "-"+filepath.Base(s.journal.path)) && closedAt(file.path).After(closedAt(last)) {
			last = file.path
		}
	}
	hasPaidReference := false
	for row, m := range matches {
		isInstalment := (m.evidence == sameReference || m.evidence == otherInvoice) && !m.unfinished() // an edited run must finish
		hasPaidReference = hasPaidReference || !s.lacksReference(row) && (m.reused || isInstalment)
	}
	if !hasPaidReference || last == "" || !closedAt(last).Before(s.review.Since) {
		return from, nil
	}
	h, err := readJournalHeader(last)
	if err != nil {
		return from, err
	}
	if started := h.Started.Add(-clockMargin); from.IsZero() || started.Before(from) {
		return started, nil
	}
	return from, nil
}

// needsOldFile reports whether a row can repeat an old payment that only the other rows of its file reveal.
func needsOldFile(leg ledger.Leg) bool { return !hasReference(leg) || canBeGarbled(leg) }

// matchOlder marks those of the given rows for which findOlder finds a payment. An equal payment replaces a recent one with
// another amount, such as a top-up, because only the equal one shows when the file was paid.
func (s *search) matchOlder(ctx context.Context, rows []int, firstPaid time.Time, matches map[int]match) error {
	corrected := slices.DeleteFunc(slices.Clone(rows), func(row int) bool { return !matches[row].reused || matches[row].evidence != otherAmount })
	rows = append(undecided(rows, matches), corrected...)
	older, err := s.findOlder(ctx, rows, firstPaid)
	if err != nil {
		return err
	}
	for _, i := range rows {
		row := s.payment(i)
		if c := cmp.Or(older.byAmount.find(row), older.equal[searchKey(row.Leg)]); c != nil {
			matches[i] = match{candidate: c, evidence: beforePeriod, reused: true}
		} else if c := older.found.find(row, anyAmount); c != nil && !matches[i].reused {
			matches[i] = match{candidate: c, evidence: otherAmount, reused: true}
		}
	}
	matchGarbled(s.Plan, rows, older.garbled, beforePeriod, matches)
	return nil
}

// clockMargin covers the difference between this machine's clock and the block time.
const clockMargin = time.Hour

// firstPaid returns a time shortly before the run of the oldest equal payment from before the period, or zero if no row has one.
func firstPaid(matches map[int]match) (first time.Time) {
	for _, m := range matches {
		if m.evidence != beforePeriod {
			continue
		}
		at := m.started
		if paid := time.Unix(int64(m.time), 0); !m.pending() && (at.IsZero() || paid.Before(at)) { // a run can skip an earlier payment
			at = paid
		}
		if at = at.Add(-clockMargin); first.IsZero() || at.Before(first) {
			first = at
		}
	}
	return first
}

// rowsOfUnfinishedRuns returns the leg digests of the rows of the payer's other unfinished runs.
func (s *search) rowsOfUnfinishedRuns() map[string]bool {
	digests := map[string]bool{}
	for _, run := range s.unfinished {
		for _, row := range run.Rows {
			digests[row.Leg] = true
		}
	}
	return digests
}

func (m match) reuse(row int) Reuse {
	if m.evidence == beforePeriod && !m.pending() {
		return Reuse{Row: row, EqualAt: time.Unix(int64(m.time), 0)}
	}
	return Reuse{Row: row, Garbled: m.evidence == sameAmount}
}

// hasReference reports whether a leg's reference can name an invoice. A placeholder such as a dash or zero cannot.
func hasReference(leg ledger.Leg) bool { return leg.Reference != "" && compact(leg.Reference) != "" }

func (p Plan) lacksReference(row int) bool { return !hasReference(p.leg(row)) }
