package relay

import (
	"bytes"
	"maps"
	"time"

	"github.com/cometbft/cometbft/consensus"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/p2p"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	"github.com/cometbft/cometbft/types"
)

// CometBFT's gossip sends a block to every peer that has not yet reported a majority for it, so while heights are late,
// each node would receive each block from all its peers. A node therefore acknowledges a block as soon as it has every part,
// and gives the proposer a head start before it relays parts to a meshed peer. See docs/internals/decisions/0067-gossip-cost.md.

const (
	// headStartRounds is the number of a height's rounds that have a head start. Liveness never depends on these rounds.
	headStartRounds = 3
	// smallBlockBytes is the size up to which a block is acknowledged only on connections that gossip, so that a lightly
	// loaded network sends no additional messages.
	smallBlockBytes = 4 << 10
	// retryInterval is how often gossip reconsiders a delayed part.
	retryInterval = 25 * time.Millisecond
)

// arrival describes a new block that another validator has proposed.
type arrival struct {
	header       types.PartSetHeader
	at           time.Time // of the first part
	acknowledged bool
}

// PartAdded records that consensus has accepted a block part, and acknowledges a complete block. It does not block. The
// consensus goroutine must call it, so that an acknowledgement cannot follow, and thus cancel, a request for another block.
func (r *Reactor) PartAdded(rs *cstypes.RoundState) {
	parts := rs.ProposalBlockParts
	// If a proposal cites a round, an acknowledgement could keep peers from sending that round's prevotes.
	if rs.Proposal == nil || rs.Proposal.POLRound >= 0 || !parts.HasHeader(rs.Proposal.BlockID.PartSetHeader) ||
		rs.Round >= headStartRounds || bytes.Equal(rs.Validators.GetProposer().Address, r.address) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	at := position{rs.Height, rs.Round}
	if r.arrivals[at] == nil {
		maps.DeleteFunc(r.arrivals, func(p position, _ *arrival) bool { return p.height < at.height-1 })
		r.arrivals[at] = &arrival{header: parts.Header(), at: time.Now()}
	}
	if r.arrivals[at].acknowledged || !parts.IsComplete() {
		return
	}
	r.arrivals[at].acknowledged = true
	// Despite its name, the message only says which parts its sender has.
	header := parts.Header()
	m := &cmtcons.NewValidBlock{
		Height: rs.Height, Round: rs.Round, BlockPartSetHeader: header.ToProto(), BlockParts: parts.BitArray().ToProto(),
	}
	for _, l := range r.links {
		if l.gossip != nil || parts.ByteSize() > smallBlockBytes {
			l.peer.TrySend(p2p.Envelope{ChannelID: consensus.StateChannel, Message: m}) // a failure only costs a duplicate
		}
	}
}

// peerRound is the round that a peer has reported.
type peerRound struct {
	position
	idle  bool      // the height's first round has not started
	since time.Time // when either of the other fields changed
}

func (p *peerRound) update(state *cstypes.PeerRoundState, now time.Time) {
	at, idle := position{state.Height, state.Round}, state.Step == cstypes.RoundStepNewHeight
	if at != p.position || idle != p.idle {
		*p = peerRound{at, idle, now}
	}
}

// headStart returns how much longer a part must wait before it is relayed to a peer. The result can be negative.
func (r *Reactor) headStart(to p2p.ID, part *cmtcons.BlockPart, now time.Time) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	l, block := r.links[to], r.arrivals[position{part.Height, part.Round}]
	if l == nil || block == nil || !r.peers.Meshed(to) || part.Height < r.progress.height-1 {
		return 0
	}
	l.round.update(l.state.GetRoundState(), now) // gossip can see a new round before received does
	late := r.late()
	started, arrived := l.round.since.Sub(now), block.at.Sub(now)
	wait, brief := started+late, max(started, arrived)+late/2
	committed := part.Height < r.progress.height // the peer may be the next proposer
	if arrived > wait {                          // usually an overloaded network, which duplicates would slow further
		if committed {
			return brief
		}
		wait = arrived + late
	}
	switch {
	case part.Part.Proof.Total > maxPushedParts: // the proposer may need its peers' bandwidth
		return min(wait, brief)
	case !committed && r.othersRelayFirst(to, block.header, now.Add(wait)):
		return wait + late
	}
	return wait
}

// InitPeer implements p2p.Reactor.
func (r *Reactor) InitPeer(p p2p.Peer) p2p.Peer {
	r.Reactor.InitPeer(recipient{p, r})
	return p
}

// recipient is the peer to which CometBFT's gossip sends block parts.
type recipient struct {
	p2p.Peer
	reactor *Reactor
}

// Send implements p2p.Peer. It refuses a part during the head start, and gossip tries again if the peer still lacks that
// part. It sleeps first, because gossip does not.
func (p recipient) Send(e p2p.Envelope) bool {
	if part, ok := e.Message.(*cmtcons.BlockPart); ok {
		if wait := p.reactor.headStart(p.ID(), part, time.Now()); wait > 0 {
			time.Sleep(min(wait, retryInterval))
			return false
		}
	}
	return p.Peer.Send(e)
}
