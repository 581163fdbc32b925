package relay

import (
	"context"
	"fmt"
	"time"

	"github.com/cometbft/cometbft/consensus"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/p2p"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
)

// A node stops voting once it has seen a majority of precommits for a block, and waits for that block. Gossip does not
// give those precommits to peers in later rounds, and those peers do not serve the block. If they need the node's vote,
// the chain halts. The node therefore announces the decision until the block arrives.
const (
	decisionInterval = time.Second
	// maxDecisionDelay limits the delay between announcements, which doubles while no part of the block arrives.
	maxDecisionDelay = 30 * time.Second
)

// announceDecisions runs until ctx ends. It waits for the consensus lock only while a height is late.
func (r *Reactor) announceDecisions(ctx context.Context) {
	var received string // the height, and the parts that had arrived at the previous tick
	var since, next time.Time
	for tick := time.Tick(decisionInterval); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
		now := time.Now()
		if !r.isLate(now) {
			continue
		}
		rs := r.consensus.GetRoundState()
		if rs.Step != cstypes.RoundStepCommit || rs.ProposalBlockParts == nil {
			continue
		}
		if parts := fmt.Sprint(rs.Height, rs.ProposalBlockParts.BitArray()); parts != received {
			received, since, next = parts, now, now
		} else if now.After(next) {
			r.announceDecision(rs)
			next = now.Add(min(now.Sub(since), maxDecisionDelay))
		}
	}
}

func (r *Reactor) isLate(now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.progress.idle && now.Sub(r.progress.since) > lateAfter
}

// announceDecision asks every peer for the missing parts, and gives the precommits to the peers at the same height.
func (r *Reactor) announceDecision(rs *cstypes.RoundState) {
	precommits := rs.Votes.Precommits(rs.CommitRound)
	decided, _ := precommits.TwoThirdsMajority()
	header := rs.ProposalBlockParts.Header()
	messages := []p2p.Envelope{
		{ChannelID: consensus.StateChannel, Message: &cmtcons.NewValidBlock{
			Height: rs.Height, Round: rs.Round, BlockPartSetHeader: header.ToProto(), BlockParts: rs.ProposalBlockParts.BitArray().ToProto(), IsCommit: true,
		}},
		// After this claim, a peer also counts a precommit whose validator has sent it another one.
		{ChannelID: consensus.StateChannel, Message: &cmtcons.VoteSetMaj23{
			Height: rs.Height, Round: rs.CommitRound, Type: cmtproto.PrecommitType, BlockID: decided.ToProto(),
		}},
	}
	for i := range int32(precommits.Size()) {
		if vote := precommits.GetByIndex(i); vote != nil && vote.BlockID.Equals(decided) {
			messages = append(messages, p2p.Envelope{ChannelID: consensus.VoteChannel, Message: &cmtcons.Vote{Vote: vote.ToProto()}})
		}
	}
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

// sendAll waits while the connection is full, and gives up at the first timeout.
func sendAll(peer p2p.Peer, messages []p2p.Envelope) {
	for _, m := range messages {
		if !peer.Send(m) {
			return
		}
	}
}
