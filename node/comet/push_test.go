package comet

import (
	"net"
	"testing"

	"github.com/cometbft/cometbft/consensus"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/p2p/mock"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// sentTo is a peer that keeps what it is sent.
type sentTo struct {
	*mock.Peer
	messages []any
}

// TrySend implements p2p.Peer.
func (p *sentTo) TrySend(e p2p.Envelope) bool {
	p.messages = append(p.messages, e.Message)
	return true
}

// A peer in the same round is sent the proposal, its block and the vote, once, and the gossip
// knows that it has them. One in another is sent nothing, since it would not take it.
func TestPushTo(t *testing.T) {
	parts := types.NewPartSetFromData([]byte("a small block"), types.BlockPartSizeBytes)
	id := types.BlockID{Hash: make([]byte, 32), PartSetHeader: parts.Header()}
	round := &cstypes.RoundState{
		Height: 7, Proposal: types.NewProposal(7, 0, -1, id), ProposalBlockParts: parts,
	}
	vote := &types.Vote{Type: cmtproto.PrevoteType, Height: 7, BlockID: id, ValidatorAddress: make([]byte, 20), ValidatorIndex: 1}
	for name, c := range map[string]struct {
		height int64
		want   int
	}{"in the same round": {7, 3}, "a height behind": {6, 0}} {
		t.Run(name, func(t *testing.T) {
			peer := &sentTo{Peer: mock.NewPeer(net.IPv4(127, 0, 0, 1))}
			state := consensus.NewPeerState(peer)
			state.ApplyNewRoundStepMessage(&consensus.NewRoundStepMessage{Height: c.height, Step: cstypes.RoundStepPropose, LastCommitRound: 0})
			state.EnsureVoteBitArrays(c.height, 4)
			pushTo(peer, state, round, vote)
			if len(peer.messages) != c.want {
				t.Fatalf("it is sent %d messages, want %d: %v", len(peer.messages), c.want, peer.messages)
			}
			if c.want == 0 {
				return
			}
			if _, is := peer.messages[2].(*cmtcons.Vote); !is {
				t.Errorf("the vote does not come last: %v", peer.messages)
			}
			at := state.GetRoundState()
			if !at.Proposal || !at.ProposalBlockParts.IsFull() || !at.Prevotes.GetIndex(1) {
				t.Errorf("the gossip would send it again: %+v", at)
			}
			if pushTo(peer, state, round, vote); len(peer.messages) != 4 {
				t.Errorf("the block is sent again: %v", peer.messages)
			}
		})
	}
}

// One that waits for another block, which was decided in a later round, gets the vote alone.
func TestPushToOneThatKnowsBetter(t *testing.T) {
	parts, other := types.NewPartSetFromData([]byte("a small block"), types.BlockPartSizeBytes), types.NewPartSetFromData([]byte("another"), types.BlockPartSizeBytes)
	id := types.BlockID{Hash: make([]byte, 32), PartSetHeader: parts.Header()}
	peer := &sentTo{Peer: mock.NewPeer(net.IPv4(127, 0, 0, 1))}
	state := consensus.NewPeerState(peer)
	state.ApplyNewRoundStepMessage(&consensus.NewRoundStepMessage{Height: 7, Step: cstypes.RoundStepPropose, LastCommitRound: 0})
	state.ApplyNewValidBlockMessage(&consensus.NewValidBlockMessage{Height: 7, BlockPartSetHeader: other.Header(), BlockParts: other.BitArray(), IsCommit: true})
	pushTo(peer, state, &cstypes.RoundState{Height: 7, Proposal: types.NewProposal(7, 0, -1, id), ProposalBlockParts: parts},
		&types.Vote{Type: cmtproto.PrevoteType, Height: 7, BlockID: id, ValidatorAddress: make([]byte, 20)})
	if len(peer.messages) != 1 {
		t.Errorf("it is sent %v", peer.messages)
	}
}
