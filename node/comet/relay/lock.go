package relay

import (
	"time"

	"github.com/cometbft/cometbft/consensus"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/p2p"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// The majority behind a node's lock releases the earlier locks of its peers. If a faulty validator has sent a peer another
// prevote, the peer counts that majority only after a claim. Gossip sends the claim every few seconds, and only during a
// round whose proposal cites the majority, so it can miss many such rounds.

// announceLock sends the majority behind this node's lock to the peers that have left its round. No answer shows
// whether a peer needed it, so the repeats end before they can fill the peer's WAL during a long halt.
func (r *Reactor) announceLock(rs *cstypes.RoundState, now time.Time) {
	prevotes := rs.Votes.Prevotes(rs.LockedRound)
	if rs.LockedRound <= 0 || !prevotes.HasTwoThirdsMajority() { // no lock precedes round 0
		return
	}
	at, messages := position{rs.Height, rs.LockedRound}, majorityMessages(prevotes)
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, l := range r.links {
		if peer := l.state.GetRoundState(); peer.Height == at.height && peer.Round > at.round && l.lock.due(at, now) &&
			now.Sub(l.lock.since) < maxAnnounceDelay {
			go sendAll(l.peer, messages)
		}
	}
}

// majorityMessages returns the claim of a set's majority, followed by its votes. After the claim, a peer also counts a
// vote whose validator has sent it another one. The votes use another channel and can overtake the claim, so the
// caller must repeat the messages.
func majorityMessages(votes *types.VoteSet) []p2p.Envelope {
	chosen, _ := votes.TwoThirdsMajority()
	claim := p2p.Envelope{ChannelID: consensus.StateChannel, Message: &cmtcons.VoteSetMaj23{
		Height: votes.GetHeight(), Round: votes.GetRound(), Type: cmtproto.SignedMsgType(votes.Type()), BlockID: chosen.ToProto(),
	}}
	return append([]p2p.Envelope{claim}, voteMessages(votes, func(v *types.Vote) bool { return v.BlockID.Equals(chosen) })...)
}
