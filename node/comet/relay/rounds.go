package relay

import (
	"time"

	"github.com/cometbft/cometbft/consensus"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/p2p"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	"github.com/cometbft/cometbft/types"
)

// Gossip sends a peer only the votes of the peer's own round, so a validator that returns after many failed rounds would
// wait out each of them. The node therefore sends a lagging peer its latest quorum: the prevotes or the precommits of
// more than two thirds in one round. The peer verifies them, and skips to that round.

// position is a round of a height.
type position struct {
	height int64
	round  int32
}

// latestQuorum returns the latest votes of more than two thirds, or nil.
func latestQuorum(rs *cstypes.RoundState) *types.VoteSet {
	for round := rs.Round; round > 0; round-- {
		for _, votes := range []*types.VoteSet{rs.Votes.Precommits(round), rs.Votes.Prevotes(round)} {
			if votes.HasTwoThirdsAny() {
				return votes
			}
		}
	}
	return nil
}

// announceRound sends the latest quorum to the peers that are in an earlier round of the same height.
func (r *Reactor) announceRound(rs *cstypes.RoundState, now time.Time) {
	quorum := latestQuorum(rs)
	if quorum == nil {
		return
	}
	at, messages := position{rs.Height, quorum.GetRound()}, voteMessages(quorum, func(*types.Vote) bool { return true })
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, l := range r.links {
		peer := l.state.GetRoundState()
		if peer.Height == at.height && peer.Round < at.round && l.quorum.due(at, now) {
			go sendAll(l.peer, messages)
		}
	}
}

// voteMessages returns the messages for the selected votes of a set.
func voteMessages(votes *types.VoteSet, selected func(*types.Vote) bool) (messages []p2p.Envelope) {
	for i := range int32(votes.Size()) {
		if vote := votes.GetByIndex(i); vote != nil && selected(vote) {
			messages = append(messages, p2p.Envelope{ChannelID: consensus.VoteChannel, Message: &cmtcons.Vote{Vote: vote.ToProto()}})
		}
	}
	return messages
}
