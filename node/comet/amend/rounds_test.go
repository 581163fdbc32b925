package amend

import (
	"bytes"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/cometbft/cometbft/consensus"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"
)

func TestFutureRoundIsTrackedOnlyAfterOverAThirdOfThePowerHasReachedIt(t *testing.T) {
	set, keys := types.RandValidatorSet(3, 10)
	votes := cstypes.NewHeightVoteSet("network", 5, set)
	later := newLaterRounds("network", &cstypes.RoundState{Votes: votes, Validators: set})
	later.expect(nil)
	for _, c := range []struct {
		validator int32
		network   string
		height    int64
		round     int32
		tracked   bool
	}{
		{0, "network", 5, 90, false},
		{0, "network", 5, 30, false},
		{1, "forged", 5, 30, false},
		{1, "network", 4, 30, false},
		{1, "network", 5, 30, true},
		{0, "network", 5, 31, false},
	} {
		later.expect(types.MakeVoteNoError(t, keys[c.validator], c.network, c.validator, c.height, c.round,
			cmtproto.PrevoteType, types.BlockID{}, time.Now()).ToProto())
		if tracked := votes.Prevotes(c.round) != nil; tracked != c.tracked {
			t.Errorf("%+v: the round is tracked: %t", c, tracked)
		}
	}
}

func TestSkippingRoundsDoesNotChangeTheProposer(t *testing.T) {
	random, affected := rand.New(rand.NewPCG(1, 1)), 0
	set, _ := types.RandValidatorSet(5, 10)
	state := new(consensus.State)
	c := &Consensus{state: state, round: &state.RoundState, o: Options{Proposing: func(int64, int32, types.Address) {}}}
	for range 2000 {
		changed := types.NewValidator(set.Validators[random.IntN(set.Size())].PubKey, 1_000_000<<random.IntN(8))
		must(t, set.UpdateWithChangeSet([]*types.Validator{changed}))
		set.IncrementProposerPriority(1)
		privateField[sm.State](state, "state").Validators = set
		stepped := set
		for round := int32(1); round <= 12; round++ {
			stepped = stepped.CopyIncrementProposerPriority(1)
			state.Round, state.Validators = round, set.CopyIncrementProposerPriority(round) // how CometBFT skips rounds
			if !bytes.Equal(state.Validators.GetProposer().Address, stepped.GetProposer().Address) {
				affected++
			}
			if c.roundStarted(); !bytes.Equal(state.Validators.GetProposer().Address, stepped.GetProposer().Address) {
				t.Fatalf("a node that skips to round %d expects another proposer of %s", round, set)
			}
		}
	}
	if affected == 0 {
		t.Error("CometBFT alone chose the same proposers, so rotateProposer may no longer be needed")
	}
}
