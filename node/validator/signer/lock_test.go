package signer

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/privval"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// others is a set of three validators with equal power. A quorum needs more than two thirds of the power, so all three.
var others, otherKeys = types.RandValidatorSet(3, 10)

// consensus resets the simulated round state, and returns a Consensus that uses it.
func (v *validator) consensus() Consensus {
	v.state = new(cstypes.RoundState)
	return Consensus{Chain: v.chain, Round: v.state, Validators: func(int64) (*types.ValidatorSet, error) { return others, nil }}
}

// enter moves the simulated consensus state to the given height.
func (v *validator) enter(height int64) {
	if v.state.Height != height {
		*v.state = cstypes.RoundState{Height: height, Votes: cstypes.NewHeightVoteSet(chainID, height, others)}
		v.state.Votes.SetRound(20)
	}
}

func votesOfOthers(t *testing.T, network string, kind cmtproto.SignedMsgType, height int64, round int32, id types.BlockID) (votes []*types.Vote) {
	for i, key := range otherKeys {
		votes = append(votes, types.MakeVoteNoError(t, key, network, int32(i), height, round, kind, id, time.Unix(1, 0)))
	}
	return votes
}

// majority adds a quorum of prevotes for id to the consensus state, unless the other validators already voted in that
// round.
func (v *validator) majority(height int64, round int32, id types.BlockID) {
	v.enter(height)
	for _, vote := range votesOfOthers(v.t, chainID, prevote, height, round, id) {
		_, _ = v.state.Votes.AddVote(vote, "", false)
	}
}

func (v *validator) forbids(height int64, round int32, n byte) {
	v.t.Helper()
	if _, err := v.vote(prevote, height, round, n); !errors.Is(err, ErrLockRule) {
		v.t.Fatalf("the prevote for block %d in round %d: %v, want it forbidden", n, round, err)
	}
}

// startExternal simulates a restart of the node with its consensus key in an external signer.
func (v *validator) startExternal() {
	v.Signer = New(privval.GenFilePV("", ""), v.Options)
	v.check(v.OpenExternal(v.consensus(), v.key.PubKey(), v.path("cs.wal/wal")))
}

func (v *validator) hasLockFile() bool {
	_, err := os.Stat(v.path("lock"))
	return err == nil
}

// overflow simulates a message flood that has rotated out all older WAL files. Only a peer's vote and the given records
// remain.
func (v *validator) overflow(records ...[]byte) {
	v.bare = true
	v.check(errors.Join(os.RemoveAll(v.path("cs.wal")), os.Mkdir(v.path("cs.wal"), 0o700)))
	flood := v.encoded(v.logged(votesOfOthers(v.t, chainID, prevote, 20, 20, block(0))[0], "peer"))
	v.check(os.WriteFile(v.path("cs.wal/wal.007"), append(flood, slices.Concat(records...)...), 0o600))
}

func TestConsensusLockIsReleasedOnlyByALaterPrevoteQuorum(t *testing.T) {
	in := func(round int32, id types.BlockID) []*types.Vote {
		return votesOfOthers(t, chainID, prevote, 20, round, id)
	}
	variant := types.BlockID{Hash: block(1).Hash, PartSetHeader: block(2).PartSetHeader}
	two := in(3, block(2))[:2:2]
	stranger := types.MakeVoteNoError(t, types.NewMockPV(), chainID, 2, 20, 3, prevote, block(2), time.Now())
	for name, c := range map[string]struct {
		votes    []*types.Vote
		released bool
	}{
		"another block":        {in(3, block(2)), true},
		"nil":                  {in(3, block(0)), true},
		"other parts":          {in(3, variant), true},
		"the vote's own round": {in(5, block(2)), true},
		"no votes":             {nil, false},
		"the locked block":     {in(3, block(1)), false},
		"the lock's round":     {in(2, block(2)), false},
		"an earlier round":     {in(1, block(2)), false},
		"a future round":       {in(6, block(2)), false},
		"exactly two thirds":   {two, false},
		"a repeated vote":      {append(two, two[0]), false},
		"two rounds":           {append(two, in(4, block(2))[2]), false},
		"two values":           {append(two, in(3, block(0))[2]), false},
		"a stranger":           {append(two, stranger), false},
		"another network":      {votesOfOthers(t, "other", prevote, 20, 3, block(2)), false},
		"another height":       {votesOfOthers(t, chainID, prevote, 19, 3, block(2)), false},
		"precommits":           {votesOfOthers(t, chainID, precommit, 20, 3, block(0)), false},
	} {
		rule, lock := lockRule{chainID, others, func(int32) []*types.Vote { return c.votes }}, &Lock{2, block(1)}
		for _, id := range []types.BlockID{block(0), block(3), variant} {
			r := Request{HRS: HRS{20, 5, StepPrevote}, BlockID: id}
			if err := rule.check(r, lock); !r.needsMajority(lock) || (err == nil) != c.released {
				t.Errorf("%s: the prevote for %s: %v", name, id, err)
			}
		}
	}
}

// The validator locked on a block in round 0, under a release that did not save its consensus lock to a file. Each case
// lists the records that survive in the WAL, such as "precommit0" for round 0. After a restart, the validator must recover
// the lock from the WAL, or else pause voting.
func TestVotingPausesUnlessTheWALRestoresTheConsensusLock(t *testing.T) {
	for left, paused := range map[string]bool{
		"prevote0 precommit0 prevote1 nil1 prevote2": false,
		"precommit0 prevote1 nil1":                   false,
		"precommit0 prevote1 end19 nil1 prevote2":    false,
		"prevote1 nil1 prevote2":                     true,
		"end19 prevote1 nil1 prevote2":               true,
		"end19":                                      true,
		"":                                           true,
	} {
		for _, downgraded := range []bool{false, true} {
			v := newValidator(t)
			v.chain[19] = &types.Commit{}
			signed := map[string][]byte{"end19": v.walRecord("end19", nil), "prevote0": v.walRecord("prevote0", nil)}
			if downgraded {
				v.check(v.saveLock())
			}
			v.LockFile = v.path("unused")
			signed["precommit0"], signed["prevote1"] = v.walRecord("precommit0", nil), v.walRecord("prevote1", nil)
			signed["nil1"], signed["prevote2"] = v.encoded(v.logged(v.must(precommit, 20, 1, 0), "")), v.encoded(v.logged(v.must(prevote, 20, 2, 1), ""))
			var records [][]byte
			for name := range strings.FieldsSeq(left) {
				records = append(records, signed[name])
			}
			v.overflow(records...)
			if v.start(); !paused {
				v.forbids(20, 3, 2)
				v.must(prevote, 20, 3, 1)
				continue
			}
			v.withholds(prevote, 20, 3)
			v.check(Resume(v.path("hold"), 19, 20))
			v.start()
			v.must(prevote, 20, 3, 2)

			v.check(os.Remove(v.path("lock"))) // losing the saved consensus lock again must pause voting again
			v.start()
			v.withholds(prevote, 20, 4)
			v.check(Resume(v.path("hold"), 19, 20))
			v.start()
			v.must(prevote, 20, 4, 2)
		}
	}
}

func TestUpgradeDoesNotPauseVotingIfNoBlockIsLocked(t *testing.T) {
	for _, first := range []string{"end18", "prevote0"} {
		v := newValidator(t)
		v.LockFile = v.path("unused")
		v.overflow(v.walRecord(first, nil), v.walRecord("prevote1", nil))
		v.start()
		v.must(prevote, 20, 2, 2)
	}
}

func TestVotingPausesIfTheWALIsStaleOrFromAnotherNode(t *testing.T) {
	for _, sender := range []string{"peer", ""} {
		v := newValidator(t)
		v.LockFile = v.path("unused")
		v.overflow(v.walRecord("end18", nil), v.walRecord("end19", nil), v.encoded(v.logged(v.must(prevote, 20, 0, 1), sender)), v.walRecord("round1", nil))
		v.must(precommit, 20, 0, 1)
		v.must(prevote, 20, map[string]int32{"peer": 1, "": 5}[sender], 1)
		v.start()
		v.withholds(prevote, 20, 6)
	}
}

func TestVotingPausesIfTheWALLacksTheQuorumThatJustifiedARoundSkip(t *testing.T) {
	for votes, paused := range map[int]bool{2: true, 3: false} {
		v := newValidator(t)
		v.LockFile = v.path("unused")
		v.overflow(v.walRecord("prevote0", nil))
		for _, vote := range votesOfOthers(t, chainID, prevote, 20, 1, block(0))[:votes] {
			v.appends(v.logged(vote, "peer"))
		}
		v.walRecord("proposal1", nil)
		if v.start(); v.Stale() != paused {
			t.Errorf("with %d of 3 votes, voting is paused: %t", votes, v.Stale())
		}
	}
}

func TestNewWALDamagePausesVotingAgainAfterTheOperatorResumedIt(t *testing.T) {
	v := newValidator(t)
	v.restore()
	v.withholds(prevote, 20, 0)
	v.check(Resume(v.path("hold"), 19, 20))
	v.start()
	v.overflow(v.walRecord("prevote0", nil), make([]byte, len(v.walRecord("precommit0", nil))), v.walRecord("prevote1", nil))
	v.check(os.Remove(v.path("lock")))
	v.start()
	v.withholds(prevote, 20, 2)
}

func TestRestoredValidatorResumesWithItsSavedLockedBlock(t *testing.T) {
	v := newValidator(t)
	v.chain[19] = &types.Commit{}
	golden, _ := goldenLockRecord()
	v.majority(20, 1, golden.Lock.ID)
	vote := v.ask(precommit, 20, 1, 1)
	vote.BlockID, v.state.LockedBlockParts = golden.Lock.ID, golden.Parts
	v.check(v.SignVote(chainID, vote.ToProto()))
	v.restore()
	v.withholds(prevote, 20, 0)
	v.check(Resume(v.path("hold"), 19, 20))
	if v.start(); !v.StartHeight(20).Parts.HasHeader(vote.BlockID.PartSetHeader) {
		t.Error("consensus resumes without the block")
	}
}

func TestRestoredValidatorReportsSavedVotesOfOtherValidators(t *testing.T) {
	v := newValidator(t)
	v.must(precommit, 20, 1, 1)
	v.restore()
	for seenAt, want := range map[int64]int64{19: 20, 21: 21} {
		seen := votesOfOthers(t, chainID, precommit, seenAt, 0, block(1))[1]
		if got := v.OrRecorded(seen, seen.ValidatorAddress); got.Height != want || got.ValidatorIndex != 1 {
			t.Errorf("with a vote at height %d, it reports %s", seenAt, got)
		}
	}
}

func TestResumingVotingKeepsTheSavedConsensusLock(t *testing.T) {
	for _, lostState := range []bool{false, true} {
		v := newValidator(t)
		v.chain[19] = &types.Commit{}
		v.must(precommit, 20, 0, 1)
		v.must(prevote, 20, 1, 1)
		v.lost = lostState
		v.restore()
		v.withholds(prevote, 20, 2)
		v.check(Resume(v.path("hold"), 19, 20))
		v.start()
		_, err := v.vote(prevote, 19, 1, 2)
		v.fails(err, "paused")
		v.forbids(20, 2, 2)
		v.forbids(20, 2, 0)
		v.must(prevote, 20, 2, 1)
	}
}

func TestConsensusLockIsSavedInSlowRoundsButNotFastOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newValidator(t)
		v.must(prevote, 19, 0, 1)
		own := v.must(precommit, 19, 0, 1)
		v.SaveSlowRound()
		v.chain[19] = commitOf(own)
		time.Sleep(time.Minute)
		if v.SaveSlowRound(); v.hasLockFile() {
			t.Fatal("a block that was committed promptly cost a write")
		}
		v.must(prevote, 20, 0, 1)
		time.Sleep(slowRound)
		v.SaveSlowRound()
		v.check(os.Remove(v.path("lock")))
		v.chain[20] = commitOf(v.must(precommit, 20, 0, 1))
		v.check(os.Remove(v.path("lock")))
		if v.must(precommit, 21, 0, 1); v.hasLockFile() {
			t.Fatal("the height after a slow one cost a write")
		}
	})
}

func TestSigningFailsIfTheConsensusLockCannotBeSaved(t *testing.T) {
	v := newValidator(t)
	v.must(precommit, 20, 0, 1)
	before := v.record()
	v.LockFile = v.path("missing/lock")
	for range 2 {
		_, err := v.vote(prevote, 20, 1, 1)
		v.fails(err, "write the lock record")
	}
	if len(v.stops) != 1 || !bytes.Equal(v.record(), before) {
		t.Errorf("the node stopped with %v, and has the last-sign state %s", v.stops, v.record())
	}
}

func TestSavedSigningRequestIsRepeatedAfterACrash(t *testing.T) {
	v := newValidator(t)
	v.chain[19] = &types.Commit{}
	v.must(prevote, 20, 3, 1)
	before := v.record()
	v.must(precommit, 20, 3, 1)
	v.overflow()
	v.forget(before)
	v.enter(20)
	r := v.StartHeight(20)
	if r.Request.HRS != (HRS{20, 3, StepPrecommit}) || r.Lock.Round != 3 || len(r.Votes) != others.Size() {
		t.Fatalf("consensus resumes from %+v", r)
	}
	v.check(v.SignVote(chainID, v.ask(precommit, 20, 3, 1).ToProto())) // must work before the prevotes are received again
}

func TestSavedConsensusLockOfAnotherKeyOrNetworkIsIgnored(t *testing.T) {
	v := newValidator(t)
	v.must(precommit, 20, 1, 1)
	for network, address := range map[string]types.Address{"successor": v.address, chainID: ed25519.GenPrivKey().PubKey().Address()} {
		if r, damage, err := readLockRecord(v.path("lock"), network, address); r.Lock != nil || damage != nil || err != nil {
			t.Errorf("%s: read %+v, %v, %v", network, r, damage, err)
		}
	}
}
