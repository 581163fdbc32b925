package amend

import (
	"bytes"
	"testing"
	"time"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/node/comet/presence"
)

func TestTimeoutsAreSkippedOnlyIfTheProposerIsOffline(t *testing.T) {
	const propose, precommit = cstypes.RoundStepPropose, cstypes.RoundStepPrecommitWait
	for name, c := range map[string]struct {
		validators     int
		round          int32
		step           cstypes.RoundStepType
		proposerAbsent bool // if false, all validators except the proposer are absent
		nils, blocks   int  // numbers of precommits for nil and for a block
		skipped        bool
	}{
		"an absent proposer":              {4, 0, propose, true, 0, 0, true},
		"a live proposer":                 {4, 0, propose, false, 0, 0, false},
		"the second round of four":        {4, 1, propose, true, 0, 0, false},
		"the second round of seven":       {7, 1, propose, true, 0, 0, true},
		"the third round of seven":        {7, 2, propose, true, 0, 0, false},
		"the heartbeat":                   {4, 0, cstypes.RoundStepNewRound, true, 0, 0, false},
		"the pause after a commit":        {4, 0, cstypes.RoundStepNewHeight, true, 0, 0, false},
		"split prevotes":                  {4, 0, cstypes.RoundStepPrevoteWait, true, 0, 0, false},
		"nil precommits":                  {4, 0, precommit, true, 3, 0, true},
		"nil precommits, a live proposer": {4, 0, precommit, false, 3, 0, false},
		"a block can still be committed":  {4, 0, precommit, true, 1, 2, false},
	} {
		set, keys := types.RandValidatorSet(c.validators, 10)
		round := &cstypes.RoundState{Height: 5, Round: c.round, Validators: set, Votes: cstypes.NewHeightVoteSet("chain", 5, set)}
		for i := range c.nils + c.blocks {
			var id types.BlockID
			if i >= c.nils {
				id = types.BlockID{Hash: make([]byte, 32), PartSetHeader: types.PartSetHeader{Total: 1, Hash: make([]byte, 32)}}
			}
			vote := &types.Vote{
				Type:             cmtproto.PrecommitType,
				Height:           5,
				BlockID:          id,
				ValidatorAddress: set.Validators[i].Address,
				ValidatorIndex:   int32(i),
				Timestamp:        time.Now(),
			}
			_, err := types.SignAndCheckVote(vote, keys[i], "chain", false)
			must(t, err)
			_, err = round.Votes.AddVote(vote, "", false)
			must(t, err)
		}
		adjuster := timeouts{
			round: round, skipped: prometheus.NewCounter(prometheus.CounterOpts{}),
			absent: func(a presence.Address) bool { return bytes.Equal(a[:], set.GetProposer().Address) == c.proposerAbsent },
		}
		want := time.Second
		if c.skipped {
			want = 0
		}
		if got := adjuster.adjust(timeout{Duration: time.Second, Height: 5, Round: c.round, Step: c.step}); got != want {
			t.Errorf("%s: the timeout is %s, want %s", name, got, want)
		}
	}
}
