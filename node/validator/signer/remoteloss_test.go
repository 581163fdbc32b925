package signer

import (
	"errors"
	"os"
	"testing"
	"time"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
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

// newResumedValidator returns a validator that has lost its data and was resumed, and a vote of round 0 that it has forgotten.
func newResumedValidator(t *testing.T, kind cmtproto.SignedMsgType) (*validator, *strictSigner, *types.Vote) {
	v := newValidator(t)
	k := newStrictSigner(v, false)
	v.hold = &VoteHold{Height: 20, Waiting: 20, Resumed: 20, Reason: "restored"}
	v.saveHold()
	return v, k, types.MakeVoteNoError(t, k.MockPV, chainID, 0, 20, 0, kind, block(1), time.Unix(1, 0))
}

// Operators resume voting because the chain needs the vote, and nothing would repeat a discarded one.
func TestOwnVoteDuringARequestDoesNotDiscardAResumedVote(t *testing.T) {
	for _, kind := range []cmtproto.SignedMsgType{prevote, precommit} {
		v, k, forgotten := newResumedValidator(t, kind)
		k.during = func() { v.See(forgotten) }
		v.check(k.request(HRS{20, 0, StepPrecommit}, 1))
	}
}

func TestOwnVoteDuringAProposalDoesNotPreventItsPrevote(t *testing.T) {
	v, k, forgotten := newResumedValidator(t, precommit)
	k.during = func() { v.See(forgotten) }
	v.check(k.request(HRS{20, 1, StepProposal}, 2))
	v.round.Proposal = types.NewProposal(20, 1, -1, block(2))
	v.check(k.request(HRS{20, 1, StepPrevote}, 2))
}

func TestOwnVoteDuringAProposalDoesNotAllowAnotherAfterACrash(t *testing.T) {
	v, k, forgotten := newResumedValidator(t, precommit)
	v.check(k.request(HRS{20, 0, StepPrevote}, 1))
	v.chain[20] = &types.Commit{}
	atCrash := v.record()
	k.during = func() {
		v.See(forgotten)
		atCrash = v.record()
	}
	v.check(k.request(HRS{21, 0, StepProposal}, 1))
	v.put(atCrash)
	k.restartNode()
	if k.request(HRS{21, 0, StepProposal}, 2) == nil {
		t.Error("the node has proposed twice")
	}
}

func TestEarlierOwnVoteDoesNotMakeARestartedNodeForgetItsRequest(t *testing.T) {
	v, k, forgotten := newResumedValidator(t, precommit)
	unanswered := HRS{20, 1, StepPrevote}
	k.fault, k.signsFirst = errNoLeader, true
	if k.request(unanswered, 2) == nil {
		t.Fatal("the request has succeeded")
	}
	v.See(forgotten)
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
