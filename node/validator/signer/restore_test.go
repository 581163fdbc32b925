package signer

import (
	"encoding/json"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/cometbft/cometbft/privval"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

func (v *validator) check(err error) {
	v.t.Helper()
	if err != nil {
		v.t.Fatal(err)
	}
}

func (v *validator) fails(err error, want string) {
	v.t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		v.t.Fatalf("got %v, want an error with %q", err, want)
	}
}

// restore pauses voting as `tally restore` does, and restarts the validator.
func (v *validator) restore() {
	v.t.Helper()
	v.check(PauseRestored(v.path("hold")))
	v.start()
}

func TestRestoreAlwaysPausesVoting(t *testing.T) {
	for name, earlier := range map[string]string{
		"no earlier pause": "", "damaged": `{"hei`, "expired": `{"height": 2, "reason": "x", "waiting": 3}`,
		"overridden": `{"height": 10, "reason": "x", "waiting": 11, "resumed": 11}`,
	} {
		for _, first := range []int64{11, 50} { // the node may fetch blocks before it is asked to vote
			t.Run(name, func(t *testing.T) {
				v := newValidator(t)
				v.chain[10] = commitOf(v.must(precommit, 10, 0, 1))
				if earlier != "" {
					v.check(os.WriteFile(v.path("hold"), []byte(earlier), 0o600))
				}
				v.restore()
				v.fails(Resume(v.path("hold"), 10, 11), "since it was restored: start it")
				for range 2 {
					v.start()
					v.withholds(prevote, first, 0)
				}
				v.withholds(prevote, first+quietHeights-1, 0)
				v.start()
				v.must(prevote, first+quietHeights, 0, 1)
			})
		}
	}
}

func TestRestorePausesVotingOnlyIfTheNodeWasAValidator(t *testing.T) {
	for _, validates := range []bool{false, true} {
		v := newValidator(t)
		v.restore()
		v.check(v.ExemptReplica(11, func(int64) bool { return validates }))
		v.start()
		if _, err := v.vote(prevote, 12, 0, 1); errors.Is(err, ErrPaused) != validates {
			t.Errorf("was a validator: %t; its vote: %v", validates, err)
		}
	}
}

// A restored node has no last-sign state, which normally pauses voting. If the node is not a validator, ExemptReplica must
// create that state, so that the node can vote if it becomes a validator later.
func TestRestoredNonValidatorGetsANewLastSignState(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		v := newValidator(t)
		v.check(os.Remove(v.path("state")))
		v.lost = true
		v.restore()
		v.check(v.ExemptReplica(11, func(int64) bool { return false }))
		if restarts {
			_, err := os.Stat(v.path("state"))
			v.lost = err != nil
			v.start()
		}
		v.must(prevote, 12, 0, 1)
	}
}

func TestVotingCannotResumeUntilTheNodeHasTheBlockThatItPrecommitted(t *testing.T) {
	for _, restored := range []bool{false, true} {
		v := newValidator(t)
		last := v.must(precommit, 20, 0, 1)
		if v.bare = !restored; restored {
			v.restore()
		}
		for range 2 {
			v.start()
			v.withholds(prevote, 20, 0)
			v.fails(v.Blocked(), "already precommitted block 20 (0x0101")
			v.fails(Resume(v.path("hold"), 19, 20), "probably committed")
			v.bare = false
		}
		v.chain[20] = commitOf(last)
		v.check(v.Blocked())
		v.restore()
		v.withholds(prevote, 21, 0)
		v.check(errors.Join(v.Blocked(), Resume(v.path("hold"), 20, 21)))
		v.start()
		v.must(prevote, 21, 0, 1)
	}
}

// The chain halted in the middle of a round, so the restored validator is only asked to repeat its last vote. That request
// must still save the height at which voting is paused, because Resume fails without it.
func TestVotingCanBeResumedAfterRepeatingTheLastVote(t *testing.T) {
	v := newValidator(t)
	v.must(prevote, 20, 0, 1)
	v.restore()
	v.must(prevote, 20, 0, 1)
	if _, height := v.Paused(); height != 20 {
		t.Fatalf("voting is paused at height %d, want 20", height)
	}
	v.check(Resume(v.path("hold"), 19, 20))
}

func TestResumeFailsIfTheChainIsFarBelowTheLastSignedHeight(t *testing.T) {
	v := newValidator(t)
	v.must(prevote, 20, 0, 1)
	v.restore()
	v.check(v.Blocked())
	v.withholds(prevote, 11, 0)
	v.fails(v.Blocked(), "reached height 20, so block 11 was committed")
	v.fails(Resume(v.path("hold"), 10, 11), LostVotesRemedy)
	v.withholds(prevote, 20, 1) // consensus reaches the last signed height, 20; voting is still paused
	v.check(v.Blocked())
}

func TestOnlyAStaleValidatorReportsItsLastVotedBlock(t *testing.T) {
	for kind, want := range map[cmtproto.SignedMsgType]int64{prevote: 19, precommit: 20} {
		v := newValidator(t)
		expect := func(when string, want int64) {
			if got := v.LastVotedBlock(); got != want {
				t.Errorf("%s, %s: got block %d, want %d", kind, when, got, want)
			}
		}
		v.must(kind, 20, 0, 1)
		expect("before the restore", 0)
		v.restore()
		expect("before it is asked to vote", want)
		v.withholds(prevote, 11, 0)
		expect("during the pause", want)
		v.must(prevote, 21+quietHeights, 0, 1)
		expect("after the pause", 0)
	}
}

// A validator is restored from a backup, and the operator resumes voting. If signing then fails, Blocked must warn that
// the validator may already have voted at the current height, and that those votes are missing from the backup. A
// successful vote clears the error.
func TestRestoredValidatorWarnsThatItMayHaveVotedBeforeIfItsVoteIsRefused(t *testing.T) {
	for _, remote := range []bool{false, true} {
		v := newValidator(t)
		if !remote {
			v.must(prevote, 20, 0, 1)
		}
		v.restore()
		v.withholds(prevote, 20, 1)
		v.check(errors.Join(v.Blocked(), Resume(v.path("hold"), 19, 20)))
		v.start()
		if remote {
			v.Remote = types.NewErroringMockPV()
		}
		_, err := v.vote(prevote, 20, 0, 2)
		v.fails(err, "paused")
		v.fails(v.Blocked(), "lost votes for block 20")
		v.Remote = nil
		v.must(prevote, 20, 1, 2)
		v.check(v.Blocked())
	}
}

// failingClient is a fake client of an external signer. Its SignVote returns err.
type failingClient struct {
	types.PrivValidator
	err error
}

func (c failingClient) SignVote(string, *cmtproto.Vote) error { return c.err }

func TestRestoredValidatorWarnsThatItMayHaveVotedBeforeIfAnExternalSignerRefuses(t *testing.T) {
	v := newValidator(t)
	vote := func(answer error) error {
		return v.External(failingClient{err: answer}).SignVote(v.ChainID, &cmtproto.Vote{Height: 20})
	}
	v.restore()
	v.fails(vote(nil), "paused")
	v.check(Resume(v.path("hold"), 19, 20))
	v.start()
	v.fails(vote(&privval.RemoteSignerError{Description: "step regression"}), "step regression")
	v.fails(v.Blocked(), "lost votes for block 20")
	v.fails(vote(privval.ErrNoConnection), "not connected")
	v.check(v.Blocked())
}

// After a restore, releases 0.2.0 and 0.3.0 must be unable to decode the pause file, which makes them pause voting. If
// they could decode it, they would ignore its "restored" field and vote too early.
func TestEarlierReleasesAlsoPauseVotingAfterARestore(t *testing.T) {
	v := newValidator(t)
	for range 2 {
		v.check(PauseRestored(v.path("hold")))
		data, err := os.ReadFile(v.path("hold"))
		v.check(err)
		var hold struct{ Height int64 }
		if json.Unmarshal(data, &hold) == nil {
			t.Fatalf("they would vote from height %d", hold.Height+quietHeights+1)
		}
	}
}
