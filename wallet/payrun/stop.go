package payrun

import (
	"slices"

	"github.com/tallystick/tallystick/internal/csvfile"
)

// Cause is the reason why a reviewed run must not pay.
type Cause string

// The causes, in order of precedence. Each comment names the field of Review that has the details.
const (
	CauseNone            Cause = ""
	CauseEarlierNetwork  Cause = "the run began on an earlier network" // Earlier
	CauseNothingToResume Cause = "there is no run to resume"
	CauseDoubts          Cause = "rows may not be due"                        // Doubts
	CauseRepeatedRows    Cause = "rows repeat within the file"                // Doubts
	CauseBadRows         Cause = "the ledger would reject rows"               // BadRows
	CauseUndecidedRun    Cause = "an old run may be unfinished"               // Undecided
	CauseStale           Cause = "rows match an old interrupted run"          // Stale
	CauseDrafts          Cause = "rows match only drafts"                     // Drafts
	CauseConflicts       Cause = "references and invoice texts disagree"      // Conflicts
	CauseReused          Cause = "references have been paid"                  // Reused
	CauseDuplicates      Cause = "rows match earlier payments"                // Matches
	CauseRepeatsRun      Cause = "rows would repeat an unfinished run"        // Unfinished
	CauseLater           Cause = "rows were paid after the run began"         // Later
	CauseShortHistory    Cause = "the check has not covered the whole period" // Uncovered
	CauseProblems        Cause = "the payer cannot pay the rows"              // Problems
)

// cause decides whether a run stops.
func (r *Run) cause(review *Review, o ReviewOptions) Cause {
	if review.Earlier != nil {
		return CauseEarlierNetwork
	}
	doubts, repeats := r.unsettledDoubts(o)
	review.Doubts = slices.Concat(doubts, repeats)
	switch on := o.OnDuplicate; {
	case o.MustResume && !r.Resumed:
		return CauseNothingToResume
	case len(doubts) > 0:
		return CauseDoubts
	case len(repeats) > 0:
		return CauseRepeatedRows
	case len(review.BadRows) > 0:
		return CauseBadRows
	case !review.Undecided.IsZero():
		return CauseUndecidedRun
	case review.Stale > 0:
		return CauseStale
	case review.OnlyDrafts && len(review.Drafts) > 0:
		return CauseDrafts
	case len(review.Conflicts) > 0 && on != Repeat:
		return CauseConflicts
	case len(review.Reused) > 0:
		return CauseReused
	case review.Matches > 0 && on == Stop:
		return CauseDuplicates
	case !review.Unfinished.IsZero() && on == Repeat: // the user probably edited that run's file
		return CauseRepeatsRun
	case review.Later > 0 && on == Repeat:
		return CauseLater
	case review.Uncovered:
		return CauseShortHistory
	case len(review.Problems) > 0 && !o.Draft: // the funds may arrive before a draft is sent
		return CauseProblems
	}
	return CauseNone
}

// unsettledDoubts returns the doubts and repetitions that concern rows which the run would sign. Deleting a signed or skipped row
// prevents no payment, and the run must be able to finish.
func (r *Run) unsettledDoubts(o ReviewOptions) (doubts, repeats []csvfile.Problem) {
	settled := map[int]bool{} // by line
	for row, result := range r.Results {
		if result.Status == Paid || result.Status == Unknown || result.Status == Skipped {
			settled[r.Rows[row].Line] = true
		}
	}
	if len(settled) == len(r.Rows) {
		return nil, nil
	}
	for _, repeated := range o.Unconfirmed {
		if !settled[r.Rows[repeated.Row].Line] || !settled[r.Rows[repeated.Earlier].Line] {
			repeats = append(repeats, repeated.Problem(r.Rows))
		}
	}
	return slices.DeleteFunc(slices.Clone(o.Doubts), func(doubt csvfile.Problem) bool { return settled[doubt.Line] }), repeats
}
