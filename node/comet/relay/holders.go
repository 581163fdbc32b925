package relay

import (
	"time"

	"github.com/cometbft/cometbft/p2p"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	"github.com/cometbft/cometbft/types"
)

// A slow peer may not acknowledge a block during the proposer's head start, and every node would then send it a copy. Nodes
// therefore form a ring in the order of their IDs. The holders of the block that most closely precede the peer relay it first.

// promptRelayers is the number of nodes that relay a block to a peer as soon as the head start ends. With two, one node's
// false acknowledgement cannot delay a new block that was proposed in time.
const promptRelayers = 2

// acknowledgement is a peer's unverified claim that it has a whole block.
type acknowledgement struct {
	block    types.PartSetHeader
	received time.Time
}

// recordAcknowledgement notes that the peer has a whole block. It reads the peer's state instead of the message's contents,
// because CometBFT applies only valid messages. The caller must hold Reactor.mu.
func (l *link) recordAcknowledgement(m *cmtcons.NewValidBlock, now time.Time) {
	peer := l.state.GetRoundState()
	block := peer.ProposalBlockPartSetHeader
	if peer.Height == m.Height && peer.Round == m.Round && peer.ProposalBlockParts.IsFull() && !l.holds.block.Equals(block) {
		l.holds = acknowledgement{block, now}
	}
}

// othersRelayFirst reports whether enough meshed nodes between this node and a peer acknowledged a block before the head start
// ended. A node that got the block later would begin a new head start. The caller must hold mu.
func (r *Reactor) othersRelayFirst(to p2p.ID, block types.PartSetHeader, headStartEnd time.Time) bool {
	holders := 0
	for id, l := range r.links {
		if between(r.peers.Self, id, to) && l.holds.block.Equals(block) && l.holds.received.Before(headStartEnd) && r.peers.Meshed(id) {
			holders++
		}
	}
	return holders >= promptRelayers
}

// between reports whether id comes after from and before to in the ring.
func between(from, id, to p2p.ID) bool {
	if from < to {
		return from < id && id < to
	}
	return from < id || id < to
}
