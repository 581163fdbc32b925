package relay

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cometbft/cometbft/consensus"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/p2p/mock"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// fixture is a reactor with one mock peer, which records the types of the messages sent to it. By default, both count as
// directly connected to all validators (meshed).
type fixture struct {
	*mock.Peer
	t        *testing.T
	reactor  *Reactor
	state    *consensus.PeerState
	meshed   bool
	full     bool // the connection accepts no messages
	sent     []string
	sessions chan p2p.Peer
	self     *types.Validator
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{
		Peer: mock.NewPeer(net.IPv4(127, 0, 0, 1)), t: t, meshed: true, sessions: make(chan p2p.Peer, 8),
		self: types.NewValidator(ed25519.GenPrivKey().PubKey(), 1),
	}
	f.state = consensus.NewPeerState(f)
	f.Set(types.PeerStateKey, f.state)
	f.reactor = &Reactor{
		address: f.self.Address, links: map[p2p.ID]*link{}, startGossip: func(p p2p.Peer) { f.sessions <- p },
		peers: Peers{Meshed: func(p2p.ID) bool { return f.meshed }}, arrivals: map[position]*arrival{},
	}
	f.reactor.AddPeer(f)
	return f
}

func (f *fixture) TrySend(e p2p.Envelope) bool {
	if !f.full {
		f.sent = append(f.sent, strings.TrimPrefix(fmt.Sprintf("%T", e.Message), "*consensus."))
	}
	return !f.full
}

// enter moves the peer to a round, as a NewRoundStep message does.
func (f *fixture) enter(height int64, round int32, step cstypes.RoundStepType) {
	f.state.ApplyNewRoundStepMessage(&consensus.NewRoundStepMessage{Height: height, Round: round, Step: step})
	f.state.EnsureVoteBitArrays(height, 4)
	f.reactor.received(p2p.Envelope{Src: f, Message: &cmtcons.NewRoundStep{}})
}

// vote casts a vote for a block of the given size, which this validator has proposed.
func (f *fixture) vote(kind cmtproto.SignedMsgType, height int64, round int32, blockBytes int) {
	parts := types.NewPartSetFromData(make([]byte, blockBytes), types.BlockPartSizeBytes)
	id := types.BlockID{Hash: make([]byte, 32), PartSetHeader: parts.Header()}
	vote := &types.Vote{Type: kind, Height: height, Round: round, BlockID: id, ValidatorAddress: f.self.Address, ValidatorIndex: 1, Timestamp: time.Now()}
	f.reactor.StartRound(height, round, f.self.Address)
	f.reactor.voted(vote, func() *cstypes.RoundState {
		return &cstypes.RoundState{
			Height: height, Round: round, Proposal: types.NewProposal(height, round, -1, id), ProposalBlock: new(types.Block), ProposalBlockParts: parts,
		}
	})
}

func (f *fixture) expect(want ...string) {
	f.t.Helper()
	if !slices.Equal(f.sent, want) {
		f.t.Fatalf("the peer was sent %v, want %v", f.sent, want)
	}
	f.sent = nil
}

func TestPushSendsEachMessageOnce(t *testing.T) {
	f := newFixture(t)
	f.enter(7, 0, cstypes.RoundStepPropose)
	f.vote(cmtproto.PrevoteType, 7, 0, int(types.BlockPartSizeBytes)+1)
	f.expect("Vote", "Proposal", "BlockPart", "BlockPart")
	if at := f.state.GetRoundState(); !at.Proposal || !at.ProposalBlockParts.IsFull() || !at.Prevotes.GetIndex(1) {
		t.Errorf("gossip would send the messages again: %+v", at)
	}
	f.enter(7, 0, cstypes.RoundStepPrevote)
	f.vote(cmtproto.PrecommitType, 7, 0, 100)
	f.expect("Vote")
}

func TestPushWaitsUntilThePeerIsReady(t *testing.T) {
	f := newFixture(t)
	f.enter(6, 0, cstypes.RoundStepPropose)
	f.vote(cmtproto.PrevoteType, 7, 0, 100)
	f.vote(cmtproto.PrevoteType, 7, 1, 100)
	f.expect()
	f.enter(7, 0, cstypes.RoundStepNewHeight)
	f.expect("Vote", "Proposal", "BlockPart")
	f.enter(7, 1, cstypes.RoundStepPropose)
	f.expect("Vote", "Proposal", "BlockPart")
}

func TestPeerAtTheNextHeightIsSentAPrecommitOnlyBeforeItsRoundStarts(t *testing.T) {
	for step, want := range map[cstypes.RoundStepType][]string{cstypes.RoundStepNewHeight: {"Vote"}, cstypes.RoundStepPropose: nil} {
		f := newFixture(t)
		f.enter(8, 0, step)
		f.vote(cmtproto.PrevoteType, 7, 0, 100)
		f.vote(cmtproto.PrecommitType, 7, 0, 100)
		f.expect(want...)
	}
}

func TestPeerThatExpectsAnotherBlockGetsNoProposal(t *testing.T) {
	f := newFixture(t)
	f.enter(7, 0, cstypes.RoundStepPropose)
	other := types.NewPartSetFromData([]byte("another"), types.BlockPartSizeBytes)
	f.state.ApplyNewValidBlockMessage(&consensus.NewValidBlockMessage{
		Height:             7,
		BlockPartSetHeader: other.Header(),
		BlockParts:         other.BitArray(),
		IsCommit:           true,
	})
	f.vote(cmtproto.PrevoteType, 7, 0, 100)
	f.expect("Vote")
}

func TestMessagesAreNotMarkedSentIfTheSendQueueIsFull(t *testing.T) {
	f := newFixture(t)
	f.enter(7, 0, cstypes.RoundStepPropose)
	f.full = true
	f.vote(cmtproto.PrevoteType, 7, 0, 100)
	if at := f.state.GetRoundState(); at.Proposal || at.Prevotes.GetIndex(1) {
		t.Errorf("unsent messages are recorded as sent: %+v", at)
	}
}

func TestReactorKeepsOnlyItsLatestOutgoingMessages(t *testing.T) {
	f := newFixture(t)
	for height := range int64(3 * keptMessages) {
		f.vote(cmtproto.PrecommitType, height+1, 0, 100)
	}
	if own := f.reactor.own; len(own) != keptMessages || own[keptMessages-1].height != 3*keptMessages {
		t.Errorf("kept %+v", own)
	}
}

func TestNonProposerSendsVoteWithoutReadingRoundState(t *testing.T) {
	f := newFixture(t)
	f.enter(7, 0, cstypes.RoundStepPropose)
	f.reactor.StartRound(6, 3, f.self.Address)
	f.reactor.StartRound(7, 0, make(types.Address, 20))
	f.reactor.voted(prevote(7), func() *cstypes.RoundState { panic("the round state was read") })
	f.expect("Vote")
}

func prevote(height int64) *types.Vote {
	return &types.Vote{Type: cmtproto.PrevoteType, Height: height, BlockID: types.BlockID{PartSetHeader: types.PartSetHeader{Total: 1}}}
}

func TestLatePrecommitOfAnotherRoundIsNotPushed(t *testing.T) {
	f := newFixture(t)
	f.state.ApplyNewRoundStepMessage(&consensus.NewRoundStepMessage{Height: 8, Step: cstypes.RoundStepNewHeight, LastCommitRound: 1})
	for round, want := range [][]string{nil, {"Vote"}, nil} {
		f.vote(cmtproto.PrecommitType, 7, int32(round), 100)
		f.expect(want...)
	}
}
