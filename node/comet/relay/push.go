package relay

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/cometbft/cometbft/consensus"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/p2p"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

const (
	// keptMessages is the number of own messages that are kept for peers that are not ready. It covers two heights
	// of two rounds each. Gossip serves a peer that is further behind.
	keptMessages = 12
	// maxPushedParts limits a pushed block to 256 KiB, or about 2,000 transfers. Larger blocks are left to gossip, in
	// which peers share the parts, so that the proposer's bandwidth is not the limit.
	maxPushedParts = 4
)

// ownMessage is one of this validator's votes, or one of its proposals with the block.
type ownMessage struct {
	number   uint64 // counts from 1
	height   int64
	round    int32
	vote     *types.Vote // nil for a proposal
	proposal *types.Proposal
	parts    *types.PartSet
}

// StartRound records the proposer of a round. It does not block.
func (r *Reactor) StartRound(height int64, round int32, proposer types.Address) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if bytes.Equal(proposer, r.address) {
		r.turn.height, r.turn.round = height, round
	}
}

// mayHaveProposed reports whether this validator's latest turn is the vote's round or a later one.
func (r *Reactor) mayHaveProposed(vote *types.Vote) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return cmp.Or(cmp.Compare(r.turn.height, vote.Height), cmp.Compare(r.turn.round, vote.Round)) >= 0
}

// voted pushes a vote of this validator, which CometBFT has synced to its log. After a prevote for the validator's
// own block, it also pushes the proposal, unless the block is large. Only a proposer calls roundState, which waits
// for the consensus lock and would delay the next vote.
func (r *Reactor) voted(vote *types.Vote, roundState func() *cstypes.RoundState) {
	r.add(ownMessage{height: vote.Height, round: vote.Round, vote: vote})
	parts := vote.BlockID.PartSetHeader
	if vote.Type != cmtproto.PrevoteType || parts.Total == 0 {
		return
	}
	unpushed := parts.Total > maxPushedParts
	if !unpushed && r.mayHaveProposed(vote) {
		// The round may have ended, for example if this validator can commit alone.
		rs := roundState()
		unpushed = rs.Height != vote.Height || rs.Round != vote.Round || rs.Proposal == nil || !rs.Proposal.BlockID.Equals(vote.BlockID) ||
			rs.ProposalBlock == nil || !rs.ProposalBlockParts.HasHeader(parts)
		if !unpushed {
			r.add(ownMessage{height: vote.Height, round: vote.Round, proposal: rs.Proposal, parts: rs.ProposalBlockParts})
		}
	}
	r.setUnpushed(unpushed)
}

// add records a message and pushes it to the peers that are ready.
func (r *Reactor) add(m ownMessage) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if m.number = 1; len(r.own) > 0 {
		m.number = r.own[len(r.own)-1].number + 1
	}
	r.own = append(slices.Delete(r.own, 0, max(0, len(r.own)+1-keptMessages)), m)
	for _, l := range r.links {
		l.push(r.own)
	}
}

// push sends the messages whose round the peer has reached, each at most once. It records them in the peer's
// state, so gossip sends only those that did not fit in the connection's queue. The caller must hold Reactor.mu.
func (l *link) push(own []ownMessage) {
	at := l.state.GetRoundState()
	for _, m := range own {
		if m.number <= l.pushed {
			continue
		}
		if cmp.Or(cmp.Compare(m.height, at.Height), cmp.Compare(m.round, at.Round)) > 0 {
			return
		}
		if l.pushed = m.number; m.vote != nil {
			l.pushVote(at, m.vote)
		} else {
			l.pushProposal(at, m)
		}
	}
}

// pushVote sends a vote, unless the peer has passed its height. A peer collects precommits for the previous block
// until it starts a round, but only those of the round in which it committed that block.
func (l *link) pushVote(at *cstypes.PeerRoundState, vote *types.Vote) {
	late := vote.Type == cmtproto.PrecommitType && at.Height == vote.Height+1 && at.Step == cstypes.RoundStepNewHeight && at.LastCommitRound == vote.Round
	if (at.Height == vote.Height || late) && l.peer.TrySend(p2p.Envelope{ChannelID: consensus.VoteChannel, Message: &cmtcons.Vote{Vote: vote.ToProto()}}) {
		l.state.SetHasVote(vote)
	}
}

// pushProposal sends a proposal and its block to a peer in the same round. It skips a peer that has the proposal,
// or that expects a different block which was decided in a later round.
func (l *link) pushProposal(at *cstypes.PeerRoundState, m ownMessage) {
	if at.Height != m.height || at.Round != m.round || at.Proposal ||
		!at.ProposalBlockPartSetHeader.IsZero() && !at.ProposalBlockPartSetHeader.Equals(m.proposal.BlockID.PartSetHeader) {
		return
	}
	if !l.peer.TrySend(p2p.Envelope{ChannelID: consensus.DataChannel, Message: &cmtcons.Proposal{Proposal: *m.proposal.ToProto()}}) {
		return
	}
	l.state.SetHasProposal(m.proposal)
	for i := range int(m.parts.Total()) {
		part, err := m.parts.GetPart(i).ToProto()
		if err == nil && l.peer.TrySend(p2p.Envelope{
			ChannelID: consensus.DataChannel,
			Message:   &cmtcons.BlockPart{Height: m.height, Round: m.round, Part: *part},
		}) {
			l.state.SetHasProposalBlockPart(m.height, m.round, i)
		}
	}
}
