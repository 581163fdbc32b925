package approvals

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// An outcome is final unless the network loses its block (docs/RECOVERY.md). After each start, the service therefore
// compares the stored outcomes with the ledger, and reopens the drafts whose outcomes it contradicts. Such a draft keeps
// its body and nonce, so it is paid at most once even if someone resubmits the lost transaction. It has no request to
// send it. A draft that had failed may have been entered again under another nonce, so it reopens as withdrawn.

// verdict is the result of comparing a stored outcome with the ledger.
type verdict int

const (
	undecided    verdict = iota // the node has failed, or may be behind
	confirmed                   // the ledger has the outcome
	contradicted                // the outcome's block was lost
	unverifiable                // the node lacks the blocks that would show the outcome
)

var errNoNewBlock = errors.New("the node has no block that is newer than the start of the service")

// verifyOutcomes checks each finished draft, newest first, and retries until it has a verdict or ctx ends. It pauses
// before each check, so that the pages keep most of the API key's rate limit.
func (s *Service) verifyOutcomes(ctx context.Context, finished []draft) {
	slices.SortFunc(finished, func(a, b draft) int { return b.Finished.Compare(a.Finished) })
	started, verdicts := time.Now(), map[verdict]int{}
	var unverifiedUntil time.Time
	for pause := firstPause; ; pause = min(2*pause, lastPause) {
		var failure error
		finished = slices.DeleteFunc(finished, func(d draft) bool {
			if !awake.Sleep(ctx, firstPause) {
				return false
			}
			v, err := s.verifyOutcome(ctx, d, started)
			failure = cmp.Or(failure, err)
			verdicts[v]++
			if v == unverifiable && d.Finished.After(unverifiedUntil) {
				unverifiedUntil = d.Finished
			}
			return v != undecided
		})
		if len(finished) == 0 {
			break
		}
		if !awake.Sleep(ctx, pause) {
			return
		}
		if pause == lastPause {
			s.Log.Warn("approvals: cannot verify the stored outcomes yet", "drafts", len(finished), "err", cmp.Or(failure, errNoNewBlock))
		}
	}
	if !unverifiedUntil.IsZero() {
		s.Log.Info("approvals: the node lacks the blocks of some drafts, which keep their outcomes", "newest", unverifiedUntil)
	}
	s.Log.Info("approvals: verified the stored outcomes", "reopened", verdicts[contradicted], "unverified", verdicts[unverifiable])
}

// verifyOutcome compares one outcome with the ledger, and corrects the draft.
func (s *Service) verifyOutcome(ctx context.Context, d draft, started time.Time) (verdict, error) {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	o, err := s.Node.OutcomeOn(ctx, d.File.Network, d.File.Body)
	if err != nil {
		return undecided, err
	}
	v, err := s.compareOutcome(ctx, d, o, started)
	switch {
	case v == contradicted:
		s.Log.Warn("approvals: reopened, because the ledger no longer has its outcome", "draft", d.ID, "was", d.Message)
		_, _ = s.store.update(d, func(d *draft) error { // a failed write stops the service
			d.reopen()
			return nil
		})
	case v == confirmed && o.Outcome == wire.OutcomePaid: // a resubmitted copy is in another block
		_, _ = s.store.update(d, func(d *draft) error {
			d.Message, d.Transaction = o.Message, &o.Receipt.Hash
			return nil
		})
	}
	return v, err
}

// reopen removes an outcome whose block was lost.
func (d *draft) reopen() {
	mayHaveBeenInBlock := d.Transaction != nil && d.Replaced == "" // even if it was signed and sent elsewhere
	d.Sent = d.Sent || mayHaveBeenInBlock
	if d.Outcome == wire.OutcomeFailed && d.Cancels == nil {
		d.Withdrawn = true
	}
	d.Outcome, d.Message, d.Replaced = "", "", ""
	d.Transaction, d.Finished = nil, time.Time{}
}

// compareOutcome compares a finished draft with the node's outcome.
func (s *Service) compareOutcome(ctx context.Context, d draft, o *wire.Outcome, started time.Time) (verdict, error) {
	wasSpent := d.Transaction != nil || d.Replaced != ""
	otherSpender := o.Receipt != nil && d.Transaction != nil && *d.Transaction != o.Receipt.Hash
	switch {
	case o.Outcome == wire.OutcomeUnknown && o.Reason != wire.ReasonOpen:
		return unverifiable, nil
	case o.Outcome == wire.OutcomePaid && d.Outcome == wire.OutcomePaid:
		return confirmed, nil
	case o.Receipt != nil && (o.Outcome != d.Outcome || otherSpender):
		return contradicted, nil
	case o.Receipt != nil, o.Outcome == wire.OutcomeFailed && !wasSpent:
		return confirmed, nil
	}
	// The node says that the nonce is unspent, and so would a node that is behind. Heights do not tell the two apart,
	// because a recovered chain is shorter than the lost one. The time of the node's block does.
	block, err := s.Node.BlockAt(ctx, ledger.Height(o.Height))
	if err != nil || int64(block.Time) <= max(started.Unix(), d.Finished.Unix()) {
		return undecided, err
	}
	return contradicted, nil
}
