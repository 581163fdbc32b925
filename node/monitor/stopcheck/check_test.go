package stopcheck

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/crypto/ed25519"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/monitor/syncstatus"
)

var blockID = types.BlockID{Hash: make([]byte, 32), PartSetHeader: types.PartSetHeader{Total: 1, Hash: make([]byte, 32)}}

// fakeChain commits a block each second. Its validators have equal powers, and the first is the one that asks.
type fakeChain struct {
	// votes has a pattern for each height, and repeats. Each letter is a validator that is in the commit (c), has only
	// prevoted for the block (p), has prevoted nil (n) or is silent (-).
	votes []string
	lag   time.Duration // the age of a block's time when its height begins on this node
	now   view

	t       *testing.T
	started time.Time
	keys    []types.PrivValidator
	set     *types.ValidatorSet
}

func (f *fakeChain) start(t *testing.T) {
	var validators []*types.Validator
	for i := range f.votes[0] {
		key := ed25519.GenPrivKeyFromSecret([]byte{byte(i)})
		f.keys, validators = append(f.keys, types.MockPV{PrivKey: key}), append(validators, types.NewValidator(key.PubKey(), 10))
	}
	slices.SortFunc(f.keys, func(a, b types.PrivValidator) int {
		return bytes.Compare(a.(types.MockPV).PrivKey.PubKey().Address(), b.(types.MockPV).PrivKey.PubKey().Address())
	})
	f.t, f.started, f.set = t, time.Now(), types.NewValidatorSet(validators)
}

func (f *fakeChain) view() (view, error) {
	height := 1 + int64(time.Since(f.started)/time.Second)
	if f.now.round != nil && f.now.round.Height == height {
		return f.now, nil
	}
	f.now.round = &cstypes.RoundState{Height: height, Validators: f.set, Votes: cstypes.NewHeightVoteSet("test", height, f.set)}
	for i, letter := range f.votes[int(height)%len(f.votes)] {
		if id, prevoted := map[rune]types.BlockID{'p': blockID, 'n': {}}[letter]; prevoted {
			vote := types.MakeVoteNoError(f.t, f.keys[i], "test", int32(i), height, 0, cmtproto.PrevoteType, id, time.Now())
			if _, err := f.now.round.Votes.AddVote(vote, "", false); err != nil {
				f.t.Fatal(err)
			}
		}
	}
	return f.now, nil
}

func (f *fakeChain) block(height int64) (*types.BlockMeta, *types.Commit) {
	commit := &types.Commit{BlockID: blockID, Signatures: make([]types.CommitSig, f.set.Size())}
	for i, letter := range f.votes[int(height)%len(f.votes)] {
		if letter == 'c' {
			commit.Signatures[i].BlockIDFlag = types.BlockIDFlagCommit
		}
	}
	return &types.BlockMeta{Header: types.Header{Time: f.started.Add(time.Duration(height-1)*time.Second - f.lag)}}, commit
}

func (f *fakeChain) name(validator types.Address) string {
	i, _ := f.set.GetByAddress(validator)
	return "Bank " + string('A'+i)
}

func TestOnlyEnoughNewVotesOfTheOthersGiveAYes(t *testing.T) {
	all := []string{"cccc"}
	stopsAfter := func(blocks int) []string {
		return append(slices.Repeat(all, blocks), slices.Repeat([]string{"ccc-"}, 100)...)
	}
	for name, c := range map[string]struct {
		chain  fakeChain
		answer Answer
		reason string
	}{
		"all vote":                   {fakeChain{votes: all}, Yes, ""},
		"this validator is paused":   {fakeChain{votes: []string{"-ccc"}}, Yes, ""},
		"a precommit is late":        {fakeChain{votes: []string{"cccp"}}, Yes, ""},
		"one of seven is silent":     {fakeChain{votes: []string{"cccccc-"}}, Yes, ""},
		"exactly two thirds remain":  {fakeChain{votes: []string{"ccccc-"}}, Unknown, "40 of 60"},
		"one has just stopped":       {fakeChain{votes: stopsAfter(3)}, Unknown, "from Bank D"},
		"one rejects every block":    {fakeChain{votes: []string{"cccn"}}, Unknown, "from Bank D"},
		"two never vote together":    {fakeChain{votes: []string{"ccc-", "cc-c"}}, Unknown, "20 of 40"},
		"this validator has a third": {fakeChain{votes: []string{"ccc"}}, No, "10 of 30"},
		"powers are changing":        {fakeChain{votes: all, now: view{changing: true}}, Unknown, "changing"},
		"the chain is halted":        {fakeChain{votes: all, now: view{status: syncstatus.Status{State: syncstatus.Stalled}}}, No, "halted"},
		"the node is behind":         {fakeChain{votes: all, now: view{status: syncstatus.Status{State: syncstatus.Behind}}}, Unknown, "behind"},
		"old heights begin locally":  {fakeChain{votes: stopsAfter(20), lag: 20 * time.Second}, Unknown, "from Bank D"},
		"a slow clock hides the lag": {fakeChain{votes: stopsAfter(20), now: view{clockBehind: 20 * time.Second}}, Unknown, "from Bank D"},
		"blocks are from the future": {fakeChain{votes: all, lag: -50 * time.Second}, Unknown, noNewBlock},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c.chain.start(t)
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				if answer, reason := run(ctx, &c.chain, c.chain.set.Validators[0].Address); answer != c.answer || !strings.Contains(reason, c.reason) {
					t.Errorf("got %s (%s), want %s (%s)", answer, reason, c.answer, c.reason)
				}
			})
		})
	}
}
