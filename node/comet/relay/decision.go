package relay

import (
	"github.com/cometbft/cometbft/consensus"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/p2p"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
)

// A node stops voting once it has seen a majority of precommits for a block, and waits for that block. Gossip does not
// give those precommits to peers in later rounds, and those peers do not serve the block. If they need the node's vote,
// the chain halts. The node therefore announces the decision until the block arrives.

// announceDecision asks every peer for the missing parts, and gives the precommits to the peers at the same height.
func (r *Reactor) announceDecision(rs *cstypes.RoundState) {
	if !rs.Votes.Precommits(rs.CommitRound).HasTwoThirdsMajority() { // consensus has ended while it ingested a fetched block
		return
	}
	header := rs.ProposalBlockParts.Header()
	messages := []p2p.Envelope{
		{ChannelID: consensus.StateChannel, Message: &cmtcons.NewValidBlock{
			Height: rs.Height, Round: rs.Round, BlockPartSetHeader: header.ToProto(), BlockParts: rs.ProposalBlockParts.BitArray().ToProto(), IsCommit: true,
		}},
	}
	messages = append(messages, majorityMessages(rs.Votes.Precommits(rs.CommitRound))...)
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, l := range r.links {
		if l.state.GetHeight() == rs.Height {
			go sendAll(l.peer, messages)
		} else {
			go sendAll(l.peer, messages[:1])
		}
	}
}
