package signer

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/cometbft/cometbft/types"
)

func TestRecordedProposalDoesNotReplaceALostWAL(t *testing.T) {
	v := newValidator(t)
	k := newStrictSigner(v, false)
	v.check(k.request(HRS{20, 0, StepPrecommit}, 1))
	v.chain[20] = &types.Commit{}
	v.check(k.request(HRS{21, 0, StepProposal}, 1))
	beforePrevote := v.record()
	v.check(k.request(HRS{21, 0, StepPrevote}, 1))
	v.put(beforePrevote) // the node crashed during that request
	v.bare = true
	v.check(os.RemoveAll(v.path("cs.wal")))
	k.restartNode()
	k.during = func() { t.Error("the node has requested a second prevote") }
	if err := k.request(HRS{21, 0, StepPrevote}, 0); !errors.Is(err, ErrPaused) {
		t.Errorf("voting is not paused: %v", err)
	}
}

// Operators resume voting because the chain needs the vote, and nothing would repeat a discarded one.
func TestEarlierOwnVoteDuringARequestDoesNotDiscardAResumedVote(t *testing.T) {
	v := newValidator(t)
	k := newStrictSigner(v, false)
	v.hold = &VoteHold{Height: 20, Waiting: 20, Resumed: 20, Reason: "restored"}
	forgotten := types.MakeVoteNoError(t, k.MockPV, chainID, 0, 20, 0, prevote, block(1), time.Unix(1, 0))
	k.during = func() { v.See(forgotten) }
	v.check(k.request(HRS{20, 0, StepPrecommit}, 1))
}

func TestEarlierOwnVoteDoesNotMakeARestartedNodeForgetItsRequest(t *testing.T) {
	v := newValidator(t)
	k := newStrictSigner(v, false)
	v.hold = &VoteHold{Height: 20, Waiting: 20, Resumed: 20, Reason: "restored"}
	unanswered := HRS{20, 1, StepPrevote}
	k.fault, k.signsFirst = errNoLeader, true
	if k.request(unanswered, 2) == nil {
		t.Fatal("the request has succeeded")
	}
	v.See(types.MakeVoteNoError(t, k.MockPV, chainID, 0, 20, 0, precommit, block(1), time.Unix(1, 0)))
	k.fault = nil
	k.restartNode()
	if k.request(unanswered, 1) == nil {
		t.Error("the node has replaced its request")
	}
	v.check(k.request(unanswered, 2))
	if err := k.request(HRS{20, 2, StepPrevote}, 2); !errors.Is(err, ErrLockRule) {
		t.Errorf("the precommit does not lock later rounds: %v", err)
	}
}
