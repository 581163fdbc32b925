package signer

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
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

const chainID = "test"

// validator is the test fixture for a Signer. Its key and directory persist across simulated restarts.
type validator struct {
	t     *testing.T
	key   ed25519.PrivKey
	dir   string
	began time.Time // when the process started
	lost  bool      // the last-sign state is lost
	bare  bool      // the WAL is lost
	chain commits
	state *cstypes.RoundState
	log   bytes.Buffer
	stops []error
	*Signer

	remoteAtStart types.PrivValidator // nil for a local key
}

// commits is a fake block store that holds only commits, by height.
type commits map[int64]*types.Commit

func (c commits) Height() (top int64) {
	for h := range c {
		top = max(top, h)
	}
	return top
}
func (c commits) LoadBlockCommit(h int64) *types.Commit { return c[h] }
func (c commits) LoadSeenCommit(h int64) *types.Commit  { return c[h] }

func newValidator(t *testing.T) *validator {
	v := &validator{t: t, key: ed25519.GenPrivKey(), dir: t.TempDir(), began: time.Now().Add(-time.Hour), chain: commits{}}
	privval.NewFilePV(v.key, v.path("key"), v.path("state")).Save()
	v.start()
	return v
}

func (v *validator) path(name string) string { return filepath.Join(v.dir, name) }

// start simulates a restart at a later time.
func (v *validator) start() {
	v.t.Helper()
	file := privval.LoadFilePVEmptyState(v.path("key"), v.path("state"))
	if !v.lost {
		file = privval.LoadFilePV(v.path("key"), v.path("state"))
	}
	if last := file.LastSignState.Height; last > 0 && !v.bare { // a real WAL would have the end marker of the previous height
		v.ends(last - 1)
	}
	v.began = v.began.Add(time.Minute)
	v.Signer = New(file, Options{
		Remote:  v.remoteAtStart,
		ChainID: chainID, StateFile: v.path("state"), LockFile: v.path("lock"), PauseFile: v.path("hold"), Lost: v.lost, Started: v.began,
		Log: slog.New(slog.NewTextHandler(io.MultiWriter(&v.log, v.t.Output()), nil)), Stop: func(err error) { v.stops = append(v.stops, err) },
	})
	if err := errors.Join(v.ReadWAL(v.path("cs.wal/wal"), v.chain.Height()), v.Open(v.consensus())); err != nil {
		v.t.Fatal(err)
	}
}

// forget restarts the validator with an older last-sign state.
func (v *validator) forget(record []byte) {
	v.t.Helper()
	v.put(record)
	v.start()
}

func (v *validator) record() []byte {
	v.t.Helper()
	data, err := os.ReadFile(v.path("state"))
	if err != nil {
		v.t.Fatal(err)
	}
	return data
}

func (v *validator) put(record []byte) {
	v.t.Helper()
	if err := os.WriteFile(v.path("state"), record, 0o600); err != nil {
		v.t.Fatal(err)
	}
}

// block returns the ID of test block n, or the nil ID for 0.
func block(n byte) types.BlockID {
	if n == 0 {
		return types.BlockID{}
	}
	hash := bytes.Repeat([]byte{n}, 32)
	return types.BlockID{Hash: hash, PartSetHeader: types.PartSetHeader{Total: 1, Hash: hash}}
}

// ask returns an unsigned vote, dated after the process started.
func (v *validator) ask(kind cmtproto.SignedMsgType, height int64, round int32, n byte) *types.Vote {
	return &types.Vote{
		Type: kind, Height: height, Round: round, BlockID: block(n), ValidatorAddress: v.key.PubKey().Address(),
		Timestamp: v.began.Add(10 * time.Second).UTC(),
	}
}

// vote asks the Signer to sign a vote for test block n. For a non-nil precommit, it first adds the required quorum of
// prevotes.
func (v *validator) vote(kind cmtproto.SignedMsgType, height int64, round int32, n byte) (*types.Vote, error) {
	v.t.Helper()
	if v.enter(height); kind == precommit && n != 0 {
		v.majority(height, round, block(n))
	}
	vote := v.ask(kind, height, round, n)
	recoverable, err := types.SignAndCheckVote(vote, v.Signer, chainID, false)
	if !recoverable {
		v.t.Fatalf("consensus would panic: %v", err)
	}
	return vote, err
}

const prevote, precommit = cmtproto.PrevoteType, cmtproto.PrecommitType

// must returns a signed vote, and fails the test if signing is refused.
func (v *validator) must(kind cmtproto.SignedMsgType, height int64, round int32, n byte) *types.Vote {
	v.t.Helper()
	vote, err := v.vote(kind, height, round, n)
	if err != nil {
		v.t.Fatalf("%v at %d/%d: %v", kind, height, round, err)
	}
	if err := vote.Verify(chainID, v.key.PubKey()); err != nil {
		v.t.Fatal(err)
	}
	return vote
}

func (v *validator) withholds(kind cmtproto.SignedMsgType, height int64, round int32) {
	v.t.Helper()
	if _, err := v.vote(kind, height, round, 1); !errors.Is(err, ErrPaused) {
		v.t.Fatalf("%v at %d/%d: %v, want it withheld", kind, height, round, err)
	}
}

// elsewhere signs a vote with the given time, bypassing the signer, as another machine would.
func (v *validator) elsewhere(kind cmtproto.SignedMsgType, height int64, round int32, n byte, at time.Time) *types.Vote {
	v.t.Helper()
	vote := v.ask(kind, height, round, n)
	vote.Timestamp = at.UTC()
	signature, err := v.key.Sign(types.VoteSignBytes(chainID, vote.ToProto()))
	if err != nil {
		v.t.Fatal(err)
	}
	vote.Signature = signature
	return vote
}

func commitOf(votes ...*types.Vote) *types.Commit {
	c := &types.Commit{Height: votes[0].Height, Round: votes[0].Round, BlockID: votes[0].BlockID}
	for _, vote := range votes {
		c.Signatures = append(c.Signatures, vote.CommitSig())
	}
	return c
}

// Seeing its own votes from before a restart neither stops nor pauses a validator.
func TestValidatorKeepsVotingAfterSeeingVotesThatItRemembersSigning(t *testing.T) {
	v := newValidator(t)
	var cast []*types.Vote
	vote := func(height int64) {
		cast = append(cast, v.must(prevote, height, 0, 1), v.must(precommit, height, 0, 1))
		v.chain[height] = commitOf(cast[len(cast)-1])
	}
	for _, until := range []int64{remembered + 10, remembered + 20} {
		for v.chain.Height() < until {
			vote(v.chain.Height() + 1)
		}
		for _, old := range cast {
			v.See(old)
		}
		v.SeeCommits(1, v.chain.Height())
		vote(v.chain.Height() + 1)
		v.start()
	}
	if len(v.stops) > 0 || v.hold != nil {
		t.Errorf("it stops with %v, or holds back: %+v", v.stops, v.hold)
	}
}

// The validator restarts with an outdated last-sign state, and then sees a newer vote that it signed earlier. It must
// pause voting for quietHeights further blocks, even across restarts, and never sign a conflicting vote.
func TestValidatorPausesIfItSeesItsOwnVoteAheadOfItsLastSignState(t *testing.T) {
	v := newValidator(t)
	v.must(precommit, 10, 0, 1)
	old := v.record()
	seen := v.must(precommit, 20, 1, 1)
	v.forget(old)
	v.See(seen)
	for range 2 {
		v.withholds(prevote, 11, 0) // the node is still catching up
		v.withholds(prevote, 20, 2)
		v.See(seen)
		if _, err := v.vote(precommit, 20, 1, 2); err == nil {
			t.Fatal("it signed another block at the same place")
		}
		v.withholds(precommit, 21, 0)
		v.start()
	}
	if why, height := v.Paused(); !strings.Contains(why, "precommit at height 20, round 1") || height != 21 {
		t.Errorf("held back at %d: %q", height, why)
	}
	v.withholds(prevote, 20+quietHeights, 0)
	v.must(prevote, 21+quietHeights, 0, 1)
	v.start()
	v.must(precommit, 21+quietHeights, 0, 1)
	if _, err := os.Stat(v.path("hold")); !errors.Is(err, os.ErrNotExist) || len(v.stops) > 0 {
		t.Errorf("the hold is still there, %v, or the node was stopped: %v", err, v.stops)
	}
	if n := strings.Count(v.log.String(), "voting is paused"); n != 1 {
		t.Errorf("the log says %d times that votes are held back", n)
	}
}

// Voting also pauses if a commit contains a vote of this validator that is newer than its last-sign state.
func TestValidatorPausesIfACommitHasAVoteThatItForgotSigning(t *testing.T) {
	v := newValidator(t)
	v.must(precommit, 10, 0, 1)
	old := v.record()
	first, second := v.must(precommit, 20, 0, 1), v.must(precommit, 23, 0, 1)
	v.forget(old)
	v.See(first)
	v.chain[23] = commitOf(second)
	v.withholds(prevote, 24, 0)
	v.withholds(prevote, 23+quietHeights, 0)
	v.must(prevote, 24+quietHeights, 0, 1)

	v.chain[30] = commitOf(v.must(precommit, 30, 0, 1))
	v.forget(old) // the chain is now ahead of the last-sign state
	v.withholds(prevote, 30+quietHeights, 0)
	v.must(prevote, 31+quietHeights, 0, 1)
}

// The validator's last-sign state is outdated, and its newest vote is in a commit several blocks below the tip. It must
// find that vote and pause, whether the block was stored before startup or fetched afterwards.
func TestValidatorPausesIfAnOlderBlockHasAVoteThatItForgotSigning(t *testing.T) {
	for name, fetched := range map[string]bool{"stored": false, "fetched": true} {
		t.Run(name, func(t *testing.T) {
			v, other := newValidator(t), newValidator(t)
			v.must(precommit, 10, 0, 1)
			old := v.record()
			chain := commits{20: commitOf(v.must(precommit, 20, 0, 1))}
			for height := int64(21); height < 20+quietHeights; height++ {
				chain[height] = commitOf(other.must(precommit, height, 0, 1))
			}
			if !fetched {
				v.chain = chain
			}
			v.forget(old)
			if fetched {
				maps.Copy(v.chain, chain)
				v.SeeChain()
			}
			v.withholds(prevote, 20+quietHeights, 0)
			v.must(prevote, 21+quietHeights, 0, 1)
		})
	}
}

// The node stops if it sees a vote that another machine signed with the same key after this process started.
func TestNodeStopsIfAnotherMachineVotesWithItsKey(t *testing.T) {
	for name, see := range map[string]func(*validator, *types.Vote){
		"from a peer": func(v *validator, vote *types.Vote) { v.See(vote) },
		"in a commit": func(v *validator, vote *types.Vote) {
			v.chain[vote.Height] = commitOf(vote)
			v.SeeCommits(vote.Height-3, vote.Height)
		},
	} {
		t.Run(name, func(t *testing.T) {
			v := newValidator(t)
			v.must(prevote, 10, 0, 1)
			v.must(precommit, 10, 0, 1)
			see(v, v.elsewhere(precommit, 10, 0, 1, v.began.Add(time.Minute))) // differs only in its timestamp
			if len(v.stops) != 1 || !strings.Contains(v.stops[0].Error(), "another machine") {
				t.Fatalf("it stops with %v", v.stops)
			}
			if _, err := v.vote(prevote, 50, 0, 1); err == nil {
				t.Error("it still signs")
			}
			v.start() // the other machine is still running
			see(v, v.elsewhere(precommit, 11, 0, 1, v.began.Add(time.Second)))
			v.withholds(prevote, 12, 0)
			see(v, v.elsewhere(precommit, 12, 0, 1, v.began.Add(time.Minute)))
			if len(v.stops) != 2 {
				t.Errorf("it stops with %v", v.stops)
			}
		})
	}
}

func TestSignerIgnoresForgedVotesAndVotesOfOtherValidators(t *testing.T) {
	v := newValidator(t)
	v.must(precommit, 10, 0, 1)
	forged := v.elsewhere(precommit, 20, 0, 1, v.began.Add(time.Minute))
	forged.Round = 1
	v.See(forged)
	other := newValidator(t)
	v.See(other.must(precommit, 20, 0, 1))
	v.See(nil)
	v.must(precommit, 11, 0, 1)
	if len(v.stops) > 0 || v.hold != nil {
		t.Errorf("it stops with %v, or holds back: %+v", v.stops, v.hold)
	}
}

// A validator that has lost its last-sign state does not vote for several heights, to avoid double-signing.
func TestVotingPausesIfTheLastSignStateIsLost(t *testing.T) {
	v := newValidator(t)
	v.must(precommit, 10, 0, 1)
	v.lost = true
	v.start()
	v.withholds(prevote, 11, 0)
	v.withholds(prevote, 11, 5)
	v.start()
	v.withholds(precommit, 10+quietHeights, 5)
	v.must(prevote, 11+quietHeights, 0, 1)
}

// With a last-sign state but no WAL, a validator does not know which block it is locked on. Four such validators could
// commit two blocks without any double-signing.
func TestLostWALPausesVoting(t *testing.T) {
	v := newValidator(t)
	v.must(prevote, 20, 0, 1)
	v.must(precommit, 20, 0, 1)
	if err := os.RemoveAll(v.path("cs.wal")); err != nil {
		t.Fatal(err)
	}
	v.bare = true
	v.start()
	v.bare = false // killed again after consensus has started a new WAL
	v.start()
	v.withholds(prevote, 20, 1)
	if why, _ := v.Paused(); !strings.Contains(why, "signed at height 20") {
		t.Errorf("the reason does not reveal how far the chain had got: %s", why)
	}
	v.withholds(prevote, 20+quietHeights, 0)
	v.must(prevote, 21+quietHeights, 0, 2)
}

// After the WAL is lost, the last-sign state still forbids signing an earlier step again, even after Resume. If the halted
// chain needs that vote, the operator must also remove the last-sign state.
func TestSigningAnEarlierStepRequiresRemovingTheLastSignState(t *testing.T) {
	v := newValidator(t)
	v.must(precommit, 20, 0, 0)
	if err := os.RemoveAll(v.path("cs.wal")); err != nil {
		t.Fatal(err)
	}
	v.bare = true
	v.start()
	v.withholds(prevote, 20, 0)
	if err := Resume(v.path("hold"), 0, 20); err != nil {
		t.Fatal(err)
	}
	v.start()
	if _, err := v.vote(prevote, 20, 0, 2); err == nil {
		t.Error("it signs before what its record has")
	}
	v.lost = true
	v.start()
	v.must(prevote, 20, 0, 2)
}

// If the file that records a voting pause is empty or truncated, as after a power loss, the pause starts over.
func TestVotingPauseStartsOverIfItsFileIsDamaged(t *testing.T) {
	v := newValidator(t)
	v.must(precommit, 10, 0, 1)
	for _, damaged := range []string{"", `{"height": 1`} {
		if err := os.WriteFile(v.path("hold"), []byte(damaged), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := Resume(v.path("hold"), 0, 11); err == nil || !strings.Contains(err.Error(), "start the node") {
			t.Errorf("resume with %q: %v", damaged, err)
		}
		v.start()
		v.withholds(prevote, 11, 0)
	}
	v.must(prevote, 11+quietHeights, 0, 1)
}

// Resume ends a voting pause only if the operator gives the height at which the chain is halted.
func TestOperatorCanEndAVotingPauseOnlyByGivingTheHaltedHeight(t *testing.T) {
	v := newValidator(t)
	refuses := func(height int64, want string) {
		t.Helper()
		if err := Resume(v.path("hold"), 0, height); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("resume at %d: %v, want something with %q", height, err, want)
		}
	}
	refuses(20, "nothing to resume")
	v.must(precommit, 10, 0, 1)
	old := v.record()
	seen := v.must(precommit, 20, 1, 1)
	v.forget(old)
	v.See(seen)
	refuses(20, "run it with a peer")
	v.withholds(prevote, 15, 0)
	refuses(15, "no connected peer has sent it")
	v.withholds(prevote, 20, 2)
	refuses(21, "at height 20")
	if err := Resume(v.path("hold"), 20, 20); err == nil || !strings.Contains(err.Error(), "blocks up to 20") {
		t.Errorf("after an archive has supplied that block: %v", err)
	}
	if err := Resume(v.path("hold"), 0, 20); err != nil {
		t.Fatal(err)
	}
	refuses(20, "already")
	v.start()
	v.See(seen)
	if _, err := v.vote(precommit, 20, 1, 2); err == nil {
		t.Error("it signed another block at the same place")
	}
	if again := v.must(precommit, 20, 1, 1); !bytes.Equal(again.Signature, seen.Signature) {
		t.Error("the same vote has another signature")
	}
	v.forbids(20, 2, 2)
	v.must(prevote, 20, 2, 1)
	v.must(prevote, 21, 0, 2)
	v.must(prevote, 21+quietHeights, 0, 2)
	if why, _ := v.Paused(); why != "" || v.hold != nil {
		t.Errorf("it still holds back: %q", why)
	}
}

// On seeing its own vote that the last-sign state lacks, a validator saves the pause file and then updates that state.
// Voting must stay paused if the process is killed between the two writes.
func TestKillBeforeSavingTheLastSignStateKeepsVotingPaused(t *testing.T) {
	v := newValidator(t)
	v.must(precommit, 10, 0, 1)
	old := v.record()
	seen := v.must(precommit, 20, 1, 1)
	v.forget(old)
	v.See(seen)
	v.put(old) // the pause was saved, but the last-sign state was not
	v.start()
	v.See(seen)
	v.withholds(prevote, 20, 2)
}

// The validator sees an unknown vote with its own key and a future timestamp. It must assume that it signed the vote
// earlier with a wrong clock, so it pauses voting but does not stop the node.
func TestFutureDatedVoteDoesNotStopTheNode(t *testing.T) {
	v := newValidator(t)
	v.must(precommit, 10, 0, 1)
	old := v.record()
	v.forget(old)
	v.See(v.elsewhere(precommit, 20, 0, 1, time.Now().Add(time.Hour)))
	v.withholds(prevote, 20, 1)
	if len(v.stops) > 0 {
		t.Errorf("it stops with %v", v.stops)
	}
}

// Another machine with the same key has just voted, and the vote arrives 100 ms after this node is first asked to sign.
// The node must wait long enough to see it, and refuse to sign a conflicting vote.
func TestNodeRefusesToSignIfAnotherMachineHasJustVotedWithItsKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newValidator(t)
		v.must(precommit, 6, 0, 1)
		v.start()
		v.Listen(nil)
		other := v.elsewhere(precommit, 7, 0, 1, v.began.Add(time.Second))
		go func() {
			time.Sleep(100 * time.Millisecond)
			v.See(other)
		}()
		if vote, err := v.vote(precommit, 7, 0, 0); err == nil {
			t.Fatalf("it signed %v beside %v", vote, other)
		}
	})
}
