package relay

import (
	"github.com/cometbft/cometbft/p2p"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	"github.com/cometbft/cometbft/types"
)

// A slow peer may not acknowledge a block during the proposer's head start, and every node would then send it a copy. Nodes
// therefore form a ring in the order of their IDs. The holders of the block that most closely precede the peer relay it first.

// promptRelayers is the number of nodes that relay a block to a peer as soon as the head start ends. With two, one node's
// false acknowledgement delays nothing.
const promptRelayers = 2

// recordAcknowledgement notes that the peer has a whole block. It reads the peer's state instead of the message's contents,
// because CometBFT applies only valid messages. The caller must hold Reactor.mu.
func (l *link) recordAcknowledgement(m *cmtcons.NewValidBlock) {
	if peer := l.state.GetRoundState(); peer.Height == m.Height && peer.Round == m.Round && peer.ProposalBlockParts.IsFull() {
		l.holds = peer.ProposalBlockPartSetHeader
	}
}

// othersRelayFirst reports whether enough meshed nodes between this node and a peer have acknowledged a block. The caller must
// hold mu.
func (r *Reactor) othersRelayFirst(to p2p.ID, block types.PartSetHeader) bool {
	holders := 0
	for id, l := range r.links {
		if between(r.peers.Self, id, to) && l.holds.Equals(block) && r.peers.Meshed(id) {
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
