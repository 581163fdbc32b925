package signer

import (
	"errors"
	"fmt"
	"time"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// This file is Tendermint's locking rule. Together with the rule against signing twice, it ensures that no two blocks
// are committed at one height while less than a third of the voting power is faulty; see docs/internals/consensus.md. It trusts
// nothing that consensus has concluded.

// ErrLockRule means that consensus requested a vote that the locking rule forbids.
var ErrLockRule = errors.New("the locking rule forbids this vote")

// Lock is a validator's latest precommit for a block at one height.
type Lock struct {
	Round int32         `json:"round"`
	ID    types.BlockID `json:"blockId"`
}

// Request is a message that the validator was asked to sign. A proposal has only its HRS.
type Request struct {
	HRS
	BlockID types.BlockID `json:"blockId"` // zero in a vote for nil
	Time    time.Time     `json:"time"`
}

// precommitsBlock reports whether r is a precommit for a block, and not for nil.
func (r Request) precommitsBlock() bool { return r.Step == StepPrecommit && !r.BlockID.IsZero() }

// lockAfter returns the lock of a validator that had the given lock, or nil, and has also signed r.
func (r Request) lockAfter(lock *Lock) *Lock {
	if r.precommitsBlock() && (lock == nil || lock.Round <= r.Round) {
		return &Lock{r.Round, r.BlockID}
	}
	return lock
}

// needsMajority reports whether r must pass lockRule.check. A validator may always propose, precommit nil, and prevote
// for its locked block. Without a lock, it may cast any prevote.
func (r Request) needsMajority(lock *Lock) bool {
	prevotesAgainstLock := r.Step == StepPrevote && lock != nil && !r.BlockID.Equals(lock.ID)
	return r.precommitsBlock() || prevotesAgainstLock
}

// lockRule checks the votes of one height.
type lockRule struct {
	chainID    string
	validators *types.ValidatorSet             // from the committed state
	prevotes   func(round int32) []*types.Vote // from consensus; unverified
}

// check returns ErrLockRule unless a majority justifies a request for which needsMajority is true:
//
//   - A precommit for a block needs the prevotes for that block in the same round.
//   - A locked validator's prevote for another block or for nil needs the prevotes of a round after the lock's, for
//     anything but the locked block. A nil prevote is no exception, because a nil majority releases other locks.
func (l lockRule) check(r Request, lock *Lock) error {
	if r.Step == StepPrecommit {
		if chosen, ok := l.majority(r.Height, r.Round); ok && chosen.Equals(r.BlockID) {
			return nil
		}
		return fmt.Errorf("%w: the %s is for block %s, which has no majority of prevotes in that round", ErrLockRule, r.HRS, r.BlockID)
	}
	for round := r.Round; round > lock.Round; round-- {
		if chosen, ok := l.majority(r.Height, round); ok && !chosen.Equals(lock.ID) {
			return nil
		}
	}
	return fmt.Errorf("%w: the %s is not for block %s, which this validator precommitted in round %d", ErrLockRule, r.HRS, lock.ID, lock.Round)
}

// majority returns the block ID, or the zero ID for nil, that has valid prevotes of more than two thirds in a round.
func (l lockRule) majority(height int64, round int32) (types.BlockID, bool) {
	verified := types.NewVoteSet(l.chainID, height, round, cmtproto.PrevoteType, l.validators)
	for _, vote := range l.prevotes(round) {
		// AddVote checks the height, round, type, validator and signature, and counts each validator once.
		if added, _ := verified.AddVote(vote); added && verified.HasTwoThirdsMajority() {
			break
		}
	}
	return verified.TwoThirdsMajority()
}
