package payrun

import (
	"context"
	"slices"
	"time"

	"github.com/tallystick/tallystick/ledger"
)

// A reference usually names one invoice. A row that is not a duplicate can therefore still pay an invoice again, if its
// amount was corrected or its payment has left the period. Only the user can tell such a row from a rent, so it stops the
// run, and is never skipped.

// Reuse is a row whose reference has already been paid to its payee, with another amount or before the period. Any row of an old
// file is one if it has an equal payment since that file was first paid.
type Reuse struct {
	Row int
	// PaidAt is the time of the earlier payment, or zero if its outcome is unknown.
	PaidAt time.Time
	// Old reports that the payment is equal, and is known to be from before the period. A longer period makes the row a duplicate.
	Old bool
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
		matchGarbled(s.Plan, rows, s.candidates, matches) // such a row is an equal payment within the period
		return nil
	}
	interrupted := s.rowsOfUnfinishedRuns()
	var continued, others []int
	for _, row := range rows {
		if len(interrupted) > 0 && slices.ContainsFunc(s.assets.digests(s.leg(row)), func(d string) bool { return interrupted[d] }) {
			continued = append(continued, row)
		} else {
			others = append(others, row)
		}
	}
	// The edited file of an unfinished run must finish. Of that run's rows, only the unpaid references are checked again, and not
	// against its own payments, which can be other line items of one bill.
	continued = slices.DeleteFunc(undecided(continued, matches), func(row int) bool { return !hasReference(s.leg(row)) })
	matchGarbled(s.Plan, others, s.candidates, matches)
	sources := &sourceIndex{plan: s.Plan, rows: slices.Concat(continued, others)}
	open := undecided(sources.rows, matches)
	matchOtherAmounts(s.Plan, continued, slices.DeleteFunc(slices.Clone(s.candidates), (*candidate).unfinished), matches)
	matchOtherAmounts(s.Plan, others, s.candidates, matches)
	if err := searchOld(ctx, []*search{s}, sources, open); err != nil {
		return err
	}
	for _, row := range open { // an equal payment is closer than a recent top-up
		if old := sources.matches(row, s.Payer); len(old) > 0 && (!matches[row].reused || old[0].match.evidence == beforePeriod) {
			matches[row] = old[0].match
		}
	}
	return nil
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
	r := Reuse{Row: row, Garbled: m.evidence == sameAmount}
	if !m.pending() {
		r.PaidAt, r.Old = time.Unix(int64(m.time), 0), m.evidence == beforePeriod
	}
	return r
}

// hasReference reports whether a leg's reference can name an invoice. A placeholder such as a dash or zero cannot.
func hasReference(leg ledger.Leg) bool { return leg.Reference != "" && compact(leg.Reference) != "" }
