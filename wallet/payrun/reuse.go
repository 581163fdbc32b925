package payrun

import (
	"context"
	"slices"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// A reference usually names one invoice. A row that is not a duplicate can therefore still pay an invoice again, if its
// amount was corrected or its payment has left the period. Only the user can tell such a row from a rent, so it stops the
// run, and is never skipped.

// Reuse is a row whose reference has already been paid to its payee, with another amount or before the period. Any row of an old
// file is one if it has an equal payment since that file was first paid.
type Reuse struct {
	Row int
	// EqualAt is the time of the earlier payment if a longer period would skip the row, and otherwise zero.
	EqualAt time.Time
	// LastPaid is the time of the latest payment that the row may repeat, or zero if none is known to have been made.
	LastPaid time.Time
	// Garbled reports that the references differ by a wrong encoding, which ReviewOptions.Recurring does not allow.
	Garbled bool
}

func (m match) reuse(index int, row payment) Reuse {
	r := Reuse{Row: index, Garbled: m.evidence == sameAmount}
	isSpelling := m.Reference == row.Reference || compact(m.Reference) == compact(row.Reference) || words(m.Reference) == words(row.Reference)
	if m.evidence == beforePeriod && !m.pending() && isSpelling && !m.hasOtherInvoice(row) {
		r.EqualAt = time.Unix(int64(m.time), 0)
	}
	if m.lastPaid != 0 {
		r.LastPaid = time.Unix(int64(m.lastPaid), 0)
	}
	return r
}

// reuseIndex returns a sourceIndex in which rows find the candidates whose references they reuse. Unlike a duplicate, such a row
// does not use up its payment. Each journal is one source, and so is the node, so that a row has few matches.
func (s *search) reuseIndex(rows []int, candidates []*candidate) *sourceIndex {
	x := &sourceIndex{plan: s.Plan, rows: rows, onlyReuses: true, skipping: s.options.OnDuplicate == Skip}
	for _, c := range candidates {
		id := crypto.Hash{1}
		if c.run != nil {
			id = crypto.Keccak256([]byte(c.run.path))
		}
		x.add(source{id: id, slot: slot{id: id}}, c, false)
	}
	return x
}

// matchReused marks those of the given rows that reuse a reference, unless the user expects that.
func (s *search) matchReused(ctx context.Context, rows []int, matches map[int]match) error {
	isDecided := func(row int) bool { return matches[row].candidate != nil && matches[row].evidence < sameAmount }
	// The edited file of an unfinished run must finish. Of that run's rows, only the unpaid references are checked again, and not
	// against its own payments, which can be other line items of one bill.
	runsOf := s.unfinishedRunsOf(rows)
	rows = slices.DeleteFunc(slices.Clone(rows), func(row int) bool { return runsOf[row] != nil && (isDecided(row) || !hasReference(s.leg(row))) })
	open := slices.DeleteFunc(slices.Clone(rows), isDecided)
	if len(open) == 0 || s.options.OnDuplicate.repeats() {
		return nil
	}
	sources := s.reuseIndex(rows, s.candidates)
	if !s.options.Recurring {
		if err := searchOld(ctx, []*search{s}, sources, open); err != nil {
			return err
		}
	}
	for _, row := range open {
		for _, m := range sources.matches(row, s.Payer) {
			isEqual := m.match.evidence == sameAmount // and within the period, but garbled
			if !slices.Contains(runsOf[row], m.match.run) && (isEqual || !s.options.Recurring) {
				matches[row] = m.match
				break
			}
		}
	}
	return nil
}

// unfinishedRunsOf returns the payer's other unfinished runs that have each row.
func (s *search) unfinishedRunsOf(rows []int) map[int][]*otherRun {
	runsOf := map[int][]*otherRun{}
	for _, run := range s.unfinished {
		has := map[string]bool{}
		for _, row := range run.Rows {
			has[row.Leg] = true
		}
		for _, row := range rows {
			if slices.ContainsFunc(s.assets.digests(s.leg(row)), func(digest string) bool { return has[digest] }) {
				runsOf[row] = append(runsOf[row], run)
			}
		}
	}
	return runsOf
}

// hasReference reports whether a leg's reference can name an invoice. A placeholder such as a dash or zero cannot.
func hasReference(leg ledger.Leg) bool { return leg.Reference != "" && compact(leg.Reference) != "" }
