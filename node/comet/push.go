package comet

import (
	"bytes"
	"context"

	"github.com/cometbft/cometbft/consensus"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/p2p"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// PushVotes sends this validator's votes and small proposals to its peers immediately, until ctx ends. CometBFT's
// gossip polls every gossipSleep, which would delay a block's proposal, prevotes and precommits. Pushed messages
// are recorded in the peer's state, and the gossip still sends anything that a peer was not ready for.
func (e *Engine) PushVotes(ctx context.Context) {
	const subscriber = "push"
	bus := e.node.EventBus()
	for ctx.Err() == nil {
		votes, err := bus.Subscribe(ctx, subscriber, types.EventQueryVote, 1024)
		if err != nil {
			return // the node is stopping
		}
		e.pushFrom(ctx, votes)
		_ = bus.UnsubscribeAll(context.WithoutCancel(ctx), subscriber) // fails only if already unsubscribed
	}
}

// pushFrom pushes votes until ctx ends, or until CometBFT cancels the subscription because pushFrom reads too slowly.
func (e *Engine) pushFrom(ctx context.Context, votes types.Subscription) {
	own := e.PubKey.Address()
	for {
		select {
		case <-ctx.Done():
			return
		case <-votes.Canceled():
			return
		case m := <-votes.Out():
			vote := m.Data().(types.EventDataVote).Vote
			if !bytes.Equal(vote.ValidatorAddress, own) {
				continue
			}
			var proposed *cstypes.RoundState
			if vote.Type == cmtproto.PrevoteType {
				proposed = e.ownProposal(vote)
			}
			for _, peer := range e.Peers() {
				if state, known := peer.Get(types.PeerStateKey).(*consensus.PeerState); known {
					pushTo(peer, state, proposed, vote)
				}
			}
		}
	}
}

// ownProposal returns the round state if this validator proposed a single-part block in the vote's
// round, and nil otherwise. Larger blocks are left to the gossip, in which peers share the parts.
func (e *Engine) ownProposal(vote *types.Vote) *cstypes.RoundState {
	rs := e.Consensus.GetRoundState()
	if rs.Height != vote.Height || rs.Round != vote.Round || rs.Proposal == nil || rs.ProposalBlock == nil || rs.ProposalBlockParts.Total() != 1 ||
		!bytes.Equal(rs.Validators.GetProposer().Address, vote.ValidatorAddress) {
		return nil
	}
	return rs
}

// pushTo sends the vote to a peer that is in the same round. It also sends the proposal if the peer lacks it.
func pushTo(peer p2p.Peer, state *consensus.PeerState, proposed *cstypes.RoundState, vote *types.Vote) {
	at := state.GetRoundState()
	if at.Height != vote.Height || at.Round != vote.Round {
		return
	}
	// Do not send the proposal to a peer that already expects a different block, decided in a later round.
	// That peer would reject the proposal.
	if proposed != nil && !at.Proposal && at.ProposalBlockPartSetHeader.IsZero() && peer.TrySend(p2p.Envelope{
		ChannelID: consensus.DataChannel, Message: &cmtcons.Proposal{Proposal: *proposed.Proposal.ToProto()},
	}) {
		state.SetHasProposal(proposed.Proposal)
		if part, err := proposed.ProposalBlockParts.GetPart(0).ToProto(); err == nil && peer.TrySend(p2p.Envelope{
			ChannelID: consensus.DataChannel, Message: &cmtcons.BlockPart{Height: vote.Height, Round: vote.Round, Part: *part},
		}) {
			state.SetHasProposalBlockPart(vote.Height, vote.Round, 0)
		}
	}
	if peer.TrySend(p2p.Envelope{ChannelID: consensus.VoteChannel, Message: &cmtcons.Vote{Vote: vote.ToProto()}}) {
		state.SetHasVote(vote)
	}
}
