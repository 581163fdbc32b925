package signer

import (
	"fmt"

	"github.com/cometbft/cometbft/types"
)

// tmkms refuses a message for a block if its previous signature was for another block in the same round, although
// Tendermint allows that. A refused request cannot be replaced, so the node avoids such requests with every remote signer.

// ErrSecondBlock means that the validator votes nil instead, through Retry.
var ErrSecondBlock = fmt.Errorf("%w: the remote signer may have signed for another block in this round", ErrPaused)

// mustVoteNil reports whether a vote is for a block, and the signer's last signature may be for another block in that
// round. The caller must hold mu.
func (s *Signer) mustVoteNil(r Request) bool {
	before := s.lock.Request
	switch {
	case s.remoteKey() == nil, r.BlockID.IsZero(), before.Height != r.Height, before.Round != r.Round, before.Step >= r.Step:
		return false
	case !before.BlockID.IsZero():
		return !before.BlockID.Equals(r.BlockID)
	case before.Step == StepPrevote && before.HRS == s.lastSigned():
		return false
	}
	// The last signature may be this validator's proposal. In round 0, honest validators then vote for no other block.
	if r.Round == 0 || s.view.proposal != nil && s.view.proposal.BlockID.Equals(r.BlockID) {
		return false
	}
	return s.lockAllows(Request{HRS: r.HRS}) // otherwise checkProposal has allowed only the locked block
}

// checkProposal refuses a proposal after which the lock would demand a prevote for another block. Consensus makes one if
// it has lost the locked block. The caller must hold mu.
func (s *Signer) checkProposal(at HRS, block types.BlockID) error {
	prevote := Request{HRS: HRS{at.Height, at.Round, StepPrevote}, BlockID: block}
	if s.remoteKey() != nil && s.lock.Request.Height == at.Height && !s.lockAllows(prevote) {
		return fmt.Errorf("the %s is skipped, because this validator is locked on another block", at)
	}
	return nil
}

// lockAllows reports whether the locking rule would allow a vote at the record's height. The caller must hold mu.
func (s *Signer) lockAllows(r Request) bool {
	return s.checkLock(r, &lockState{LockRecord: s.lock.LockRecord, counted: s.view.votes}) == nil
}
