package payrun

import (
	"slices"

	"github.com/tallystick/tallystick/ledger"
)

// DraftError is ErrUndecided for a row that matches a draft which the sender can replace.
type DraftError struct {
	Nonces    []ledger.Nonce // as in Review.Drafts
	Replacing bool           // as in Review
}

func (e *DraftError) Error() string { return ErrUndecided.Error() }

func (e *DraftError) Unwrap() error { return ErrUndecided }

// draftNonces returns the sorted nonces of the replaceable drafts that the rows repeat or correct. It ignores all other
// payments, so that last week's equal wage does not hide this week's draft.
func (s *search) draftNonces(rows []int) (nonces []ledger.Nonce) {
	drafts := slices.DeleteFunc(slices.Clone(s.candidates), func(c *candidate) bool { return c.nonce == nil })
	paired, reuses := pair(s.Plan, rows, drafts, Stop), s.reuseIndex(rows, drafts)
	for _, row := range rows {
		if m, found := paired[row]; found && m.evidence < sameAmount {
			nonces = append(nonces, *m.nonce)
		} else if all := reuses.matches(row, s.Payer); len(all) > 0 {
			nonces = append(nonces, *all[0].LostNonce)
		}
	}
	slices.Sort(nonces)
	return slices.Compact(nonces)
}
