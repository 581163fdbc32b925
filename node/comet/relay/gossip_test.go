package relay

import (
	"testing"
	"time"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/p2p"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// quiet returns a fixture in which CometBFT's gossip to the peer is switched off. It also returns the time at which the
// node and its peer started height 7.
func quiet(t *testing.T) (*fixture, time.Time) {
	f, now := newFixture(t), time.Now().Add(time.Hour)
	first := <-f.sessions
	if !first.IsRunning() {
		t.Fatal("a new connection does not gossip")
	}
	f.enter(7, 0, cstypes.RoundStepPropose)
	f.reactor.progress.step(7, cstypes.RoundStepPropose, now)
	if f.reactor.review(now); first.IsRunning() || !f.IsRunning() {
		t.Fatal("gossip with a meshed peer continues, or the connection has ended")
	}
	return f, now
}

func TestGossipRunsOnlyIfDirectDeliveryIsLateOrImpossible(t *testing.T) {
	const late = lateAfter + time.Millisecond
	for name, c := range map[string]struct {
		change func(*fixture, time.Time)
		after  time.Duration
		want   bool
	}{
		"a block in time":      {func(*fixture, time.Time) {}, lateAfter, false},
		"a late block":         {func(*fixture, time.Time) {}, late, true},
		"a peer is not meshed": {func(f *fixture, _ time.Time) { f.meshed = false }, 0, true},
		"a large block": {func(f *fixture, _ time.Time) {
			f.vote(cmtproto.PrevoteType, 7, 0, maxPushedParts*int(types.BlockPartSizeBytes)+1)
		}, 0, true},
		"a large proposal arrives": {func(f *fixture, _ time.Time) {
			large := cmtproto.BlockID{PartSetHeader: cmtproto.PartSetHeader{Total: maxPushedParts + 1}}
			f.reactor.received(p2p.Envelope{Src: f, Message: &cmtcons.Proposal{Proposal: cmtproto.Proposal{BlockID: large}}})
		}, 0, true},
		"the round ended before the proposal was pushed": {func(f *fixture, _ time.Time) {
			f.reactor.StartRound(8, 0, f.self.Address)
			f.reactor.voted(prevote(7), func() *cstypes.RoundState { return &cstypes.RoundState{Height: 8} })
		}, 0, true},
		"a peer one behind": {func(f *fixture, now time.Time) { f.reactor.progress.step(8, cstypes.RoundStepNewHeight, now) }, 0, false},
		"a peer two behind": {func(f *fixture, now time.Time) { f.reactor.progress.step(9, cstypes.RoundStepNewHeight, now) }, 0, true},
		"a peer two ahead":  {func(f *fixture, _ time.Time) { f.enter(9, 0, cstypes.RoundStepNewHeight) }, 0, true},
		"a peer stays behind an idle node": {func(f *fixture, now time.Time) {
			f.reactor.progress.step(8, cstypes.RoundStepNewHeight, now)
		}, late, true},
		"both are idle": {func(f *fixture, now time.Time) {
			f.reactor.progress.step(8, cstypes.RoundStepNewHeight, now)
			f.enter(8, 0, cstypes.RoundStepNewHeight)
		}, time.Minute, false},
		"rounds fail quickly": {func(f *fixture, now time.Time) {
			f.reactor.progress.step(7, cstypes.RoundStepPropose, now.Add(lateAfter))
		}, late, true},
		"steps are reported out of order": {func(f *fixture, now time.Time) {
			f.reactor.progress.step(7, cstypes.RoundStepNewHeight, now)
			f.reactor.progress.step(6, cstypes.RoundStepCommit, now.Add(lateAfter))
		}, late, true},
	} {
		t.Run(name, func(t *testing.T) {
			f, now := quiet(t)
			c.change(f, now)
			f.reactor.review(now.Add(c.after))
			if got := f.reactor.links[f.ID()].gossip != nil; got != c.want {
				t.Fatalf("gossip runs: %t, want %t", got, c.want)
			}
			if c.want && !(<-f.sessions).IsRunning() {
				t.Error("the gossip routines would exit at once")
			}
		})
	}
}

func TestVoteAndStepAnnouncementsAreOmittedWhileGossipIsOff(t *testing.T) {
	f, now := quiet(t)
	announce := func() {
		b := broadcaster{reactor: f.reactor}
		b.TryBroadcast(p2p.Envelope{Message: &cmtcons.HasVote{Height: 7}})
		for _, step := range []cstypes.RoundStepType{cstypes.RoundStepPropose, cstypes.RoundStepPrevote} {
			b.BroadcastAsync(p2p.Envelope{Message: &cmtcons.NewRoundStep{Height: 7, Step: uint32(step)}})
		}
		b.BroadcastAsync(p2p.Envelope{Message: &cmtcons.NewValidBlock{Height: 7}})
	}
	announce()
	f.expect("NewRoundStep", "NewValidBlock")
	f.meshed = false
	f.reactor.review(now)
	announce()
	f.expect("HasVote", "NewRoundStep", "NewRoundStep", "NewValidBlock")
}

func TestGossipResumesBeforeTheProposalTimesOut(t *testing.T) {
	for timeout, limit := range map[time.Duration]time.Duration{
		300 * time.Millisecond: 150 * time.Millisecond,
		time.Second:            lateAfter,
		time.Minute:            lateAfter,
	} {
		f, now := quiet(t)
		f.reactor.SetProposeTimeout(timeout)
		for _, after := range []time.Duration{limit, limit + time.Millisecond} {
			f.reactor.review(now.Add(after))
			if got := f.reactor.links[f.ID()].gossip != nil; got != (after > limit) {
				t.Errorf("timeout_propose %s: gossip runs after %s: %t", timeout, after, got)
			}
		}
	}
}
