package signer

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cometbft/cometbft/privval"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

var errNoLeader = &privval.RemoteSignerError{Description: "no leader"}

// strictSigner is the signer of a node at height 20. It fails the test after any request that tmkms would refuse, and
// after two requests with different values at one step.
type strictSigner struct {
	types.MockPV
	v        *validator
	external bool
	node     types.PrivValidator // the key that consensus uses

	fault      error  // the response to every request, or nil
	signsFirst bool   // the fault occurs after signing
	mayRefuse  bool   // a refusal does not fail the test
	during     func() // runs during each request
	asked      map[HRS]string
	timestamps map[HRS][]time.Time // of every request for a vote
	last       HRS
}

func newStrictSigner(v *validator, external bool) *strictSigner {
	v.chain[19] = &types.Commit{}
	k := &strictSigner{
		MockPV: types.MockPV{PrivKey: v.key}, v: v, external: external, during: func() {},
		asked: map[HRS]string{}, timestamps: map[HRS][]time.Time{},
	}
	k.restartNode()
	return k
}

func forEachConnection(t *testing.T, test func(*testing.T, *strictSigner)) {
	for _, external := range []bool{false, true} {
		t.Run(fmt.Sprintf("external=%t", external), func(t *testing.T) {
			test(t, newStrictSigner(newValidator(t), external))
		})
	}
}

func (k *strictSigner) restartNode() {
	if k.external {
		k.v.startExternal()
		k.node = k.v.External(k)
	} else {
		k.v.remoteAtStart = k
		k.v.start()
		k.node = k.v.Signer
	}
}

func (k *strictSigner) handle(at HRS, value string) error {
	k.during()
	if first, repeated := k.asked[at]; repeated && first != value {
		k.v.t.Fatalf("a second value was requested for the %s", at)
	}
	before, sameRound := k.asked[k.last], at.Height == k.last.Height && at.Round == k.last.Round
	if at.Compare(k.last) < 0 || sameRound && before != "" && value != "" && before != value {
		if k.mayRefuse {
			return &privval.RemoteSignerError{Description: "double signing requested"}
		}
		k.v.t.Fatalf("tmkms would refuse the %s after the %s", at, k.last)
	}
	if k.asked[at] = value; k.fault == nil || k.signsFirst {
		k.last = at
	}
	return k.fault
}

func (k *strictSigner) SignVote(chainID string, vote *cmtproto.Vote) error {
	at := VoteHRS(vote)
	k.timestamps[at] = append(k.timestamps[at], vote.Timestamp)
	err := k.handle(at, string(vote.BlockID.Hash))
	if err == nil {
		vote.Signature, err = k.PrivKey.Sign(types.VoteSignBytes(chainID, vote))
	}
	if k.external { // as CometBFT's client does with a response from Horcrux
		*vote = cmtproto.Vote{Timestamp: vote.Timestamp, Signature: vote.Signature}
	}
	return err
}

func (k *strictSigner) SignProposal(chainID string, p *cmtproto.Proposal) error {
	if err := k.handle(ProposalHRS(p), string(p.BlockID.Hash)); err != nil {
		return err
	}
	return k.MockPV.SignProposal(chainID, p)
}

// request acts as consensus, and asks the node to sign for test block n.
func (k *strictSigner) request(at HRS, n byte) error {
	k.v.enter(at.Height)
	kind := prevote
	switch at.Step {
	case StepProposal:
		return k.node.SignProposal(chainID, types.NewProposal(at.Height, at.Round, -1, block(n)).ToProto())
	case StepPrecommit:
		if kind = precommit; n != 0 {
			k.v.majority(at.Height, at.Round, block(n))
		}
	}
	return k.node.SignVote(chainID, k.v.ask(kind, at.Height, at.Round, n).ToProto())
}

// recovers ends the fault, and requires the node to cast a vote for test block n exactly once.
func (k *strictSigner) recovers(at HRS, n byte) {
	v := k.v
	v.t.Helper()
	k.fault = nil
	late := v.signMissed()
	if late == nil || VoteHRS(late.ToProto()) != at || !late.BlockID.Equals(block(n)) {
		v.t.Fatalf("got %v, want the %s for block %d", late, at, n)
	}
	v.check(errors.Join(late.Verify(chainID, v.key.PubKey()), v.Failing()))
	if reason, _ := v.Paused(); reason != "" || v.signMissed() != nil {
		v.t.Fatalf("the vote is cast twice, or voting is still paused: %s", reason)
	}
}

// Whatever consensus requests and whenever the signer fails, the node makes no request that strictSigner forbids, and casts
// its latest vote as soon as the signer works.
func TestMissingVoteIsCastAndNeverReplacedUnderGeneratedSignerFaults(t *testing.T) {
	for seed := range uint64(20) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			forEachConnection(t, func(t *testing.T, k *strictSigner) {
				random := rand.New(rand.NewPCG(seed, 0))
				for i := 1; i < 18; i += []int{1, 1, 1, 1, 2, 4}[random.IntN(6)] {
					k.randomStep(HRS{20, int32(i / 3), int8(i%3 + 1)}, random)
				}
			})
		})
	}
}

func (k *strictSigner) randomStep(at HRS, random *rand.Rand) {
	k.fault = []error{nil, nil, nil, errNoLeader, ErrUnreachable, ErrDisconnected}[random.IntN(6)]
	k.signsFirst = random.IntN(2) == 0
	n := byte(random.IntN(3))
	if at.Step == StepProposal {
		n = max(n, 1)
	}
	err := k.request(at, n)
	_, reached := k.asked[at]
	replaced := errors.Is(err, ErrSecondBlock)
	if replaced {
		n = 0
	}
	allowed := at.Step != StepProposal && k.v.lockAllows(Request{HRS: at, BlockID: block(n)})
	if (k.fault != nil || !allowed && at.Step != StepProposal) && k.v.signMissed() != nil {
		k.v.t.Fatalf("a vote was cast after the %s failed with %v", at, err)
	}
	restarts := random.IntN(4) == 0
	if restarts {
		k.restartNode()
	}
	if reached && k.request(at, n%2+1) == nil {
		k.v.t.Fatalf("a second %s was signed", at)
	}
	if err != nil && allowed && !restarts && random.IntN(2) == 0 {
		k.recovers(at, n)
	}
}

func TestOnlyAVoteForASecondBlockInARoundBecomesNil(t *testing.T) {
	forEachConnection(t, func(t *testing.T, k *strictSigner) {
		k.v.check(k.request(HRS{20, 0, StepPrevote}, 1))
		k.v.fails(k.request(HRS{20, 0, StepPrecommit}, 2), "another block")
		k.recovers(HRS{20, 0, StepPrecommit}, 0)

		k.v.check(k.request(HRS{20, 1, StepProposal}, 1))
		k.v.state.Proposal = types.NewProposal(20, 1, -1, block(1))
		k.v.check(k.request(HRS{20, 1, StepPrevote}, 1))

		k.v.check(k.request(HRS{20, 2, StepProposal}, 1))
		k.v.fails(k.request(HRS{20, 2, StepPrevote}, 2), "another block")
		k.recovers(HRS{20, 2, StepPrevote}, 0)
		k.v.check(k.request(HRS{20, 2, StepPrecommit}, 2))

		k.v.fails(k.request(HRS{20, 3, StepProposal}, 1), "locked on another block")
		k.v.check(k.request(HRS{20, 3, StepPrevote}, 2))
	})
}

func TestDisconnectionDuringAProbeStartsAProvisionalPause(t *testing.T) {
	for _, cause := range []error{io.EOF, syscall.EPIPE} {
		forEachConnection(t, func(t *testing.T, k *strictSigner) {
			if k.fault = ErrDisconnected; k.external {
				k.fault = fmt.Errorf("exhausted all attempts to sign vote: %w", cause)
			}
			k.v.fails(k.request(HRS{20, 1, StepPrevote}, 1), "closed the connection")
			k.v.fails(k.v.Failing(), "closed the connection")
			if k.v.signMissed() != nil || !k.v.hold.provisional() {
				t.Fatalf("the pause is %+v", k.v.hold)
			}
			k.recovers(HRS{20, 1, StepPrevote}, 1)
		})
	}
}

func TestPauseOrShutdownEndsRetries(t *testing.T) {
	pause := func(s *Signer) { s.holdFor(20, "its data is stale") }
	for _, interrupt := range []func(*Signer){pause, (*Signer).StopRetries} {
		for _, pending := range []bool{false, true} {
			forEachConnection(t, func(t *testing.T, k *strictSigner) {
				k.fault = errNoLeader
				k.v.fails(k.request(HRS{20, 0, StepPrevote}, 1), "no leader")
				k.fault, k.during = nil, func() { interrupt(k.v.Signer) }
				if !pending {
					k.during()
					k.during = func() { t.Error("the signer was asked") }
				}
				if late := k.v.signMissed(); late != nil || k.v.retry.vote != nil {
					t.Errorf("the node casts %v, and retries %v", late, k.v.retry.vote)
				}
			})
		}
	}
}

func TestRoundZeroRequestIsRecordedOnlyIfItFailsOrTheWALMayNotExplainIt(t *testing.T) {
	forEachConnection(t, func(t *testing.T, k *strictSigner) {
		synctest.Test(t, func(t *testing.T) {
			precommit := func(height int64, want bool) error {
				k.during = func() {
					if k.v.lock.saved != want {
						t.Errorf("recorded before the request at height %d: %t", height, !want)
					}
				}
				return k.request(HRS{height, 0, StepPrecommit}, 1)
			}
			err := errors.Join(precommit(20, true), precommit(21, false))
			k.v.enter(22)
			if err := errors.Join(err, k.v.state.Votes.SetPeerMaj23(0, prevote, "peer", block(1)), precommit(22, true)); err != nil {
				t.Error(err)
			}
			if k.fault = errNoLeader; precommit(23, false) == nil || !k.v.lock.saved {
				t.Error("a failed request was not recorded")
			}
		})
	})
}

func TestProposalIsNotReplacedAfterACrashDuringItsRequest(t *testing.T) {
	forEachConnection(t, func(t *testing.T, k *strictSigner) {
		k.v.check(k.request(HRS{20, 0, StepPrecommit}, 1))
		k.v.chain[20] = &types.Commit{}
		before, err := os.ReadFile(k.v.StateFile)
		k.v.check(errors.Join(err, k.request(HRS{21, 0, StepProposal}, 1)))
		k.v.put(before)
		k.restartNode()
		k.v.fails(k.request(HRS{21, 0, StepProposal}, 2), "may have already signed")
		k.v.check(k.request(HRS{21, 0, StepPrevote}, 0))
	})
}

func TestRecordOfAProposalDoesNotHideALaterLock(t *testing.T) {
	v := newValidator(t)
	k := newStrictSigner(v, false)
	v.check(k.request(HRS{20, 0, StepPrecommit}, 1))
	v.chain[20] = &types.Commit{}
	for _, step := range []int8{StepProposal, StepPrevote, StepPrecommit} {
		v.check(k.request(HRS{21, 0, step}, 1))
	}
	k.restartNode()
	v.forbids(21, 1, 2)
}

// An unknown vote that is too old for a pause still advances the last-sign state.
func TestOldOwnVoteThatArrivesDuringARequestDoesNotDiscardTheSignature(t *testing.T) {
	v := newValidator(t)
	k := newStrictSigner(v, false)
	old := types.MakeVoteNoError(t, k.MockPV, chainID, 0, 10, 0, precommit, block(1), time.Unix(1, 0))
	k.during = func() { v.See(old) }
	v.check(k.request(HRS{20, 0, StepPrevote}, 1))
}

// The test follows "tmkms refuses a second block" in docs/releases/upgrading.md, from the record that release 0.6.0 leaves.
func TestRecordedVoteForASecondBlockIsCastOnceTheSignerForgetsTheFirst(t *testing.T) {
	refused := HRS{20, 0, StepPrecommit}
	for _, next := range []HRS{refused, {20, 1, StepPrevote}} {
		forEachConnection(t, func(t *testing.T, k *strictSigner) {
			k.mayRefuse = true
			k.v.check(k.request(HRS{20, 0, StepPrevote}, 1))
			k.v.majority(20, 0, block(2))
			k.v.check(k.v.approve(Request{refused, block(2), time.Unix(1, 0).UTC()}, k.last))
			k.restartNode()
			k.v.fails(k.request(next, 2), "double signing")
			if late := k.v.signMissed(); late != nil {
				t.Fatalf("the node casts %v", late)
			}
			k.asked[k.last] = ""
			k.recovers(next, 2)
		})
	}
}

func TestPanicDuringARequestReachesConsensus(t *testing.T) {
	k := newStrictSigner(newValidator(t), false)
	k.during = func() { panic(errNoLeader) }
	defer func() { _ = recover() }()
	t.Errorf("the request returned %v", k.request(HRS{20, 0, StepPrevote}, 1))
}
