package comet

import (
	"context"
	"maps"

	cometnode "github.com/cometbft/cometbft/node"
	"github.com/cometbft/cometbft/p2p"

	"github.com/tallystick/tallystick/node/comet/presence"
)

// The names of CometBFT's reactors that the node replaces or wraps.
const (
	BlockSyncReactor = "BLOCKSYNC"
	ConsensusReactor = "CONSENSUS"
	EvidenceReactor  = "EVIDENCE"
	MempoolReactor   = "MEMPOOL"
	SnapshotReactor  = "STATESYNC"
)

// SetReactor adds or replaces a reactor. The engine must not have started.
func (e *Engine) SetReactor(name string, r p2p.Reactor) {
	cometnode.CustomReactors(map[string]p2p.Reactor{name: r})(e.node)
}

// SetPeerFilter sets the function that accepts or rejects each new connection. The engine must not have started.
func (e *Engine) SetPeerFilter(filter p2p.PeerFilterFunc) {
	p2p.SwitchPeerFilters(filter)(e.Switch().(*p2p.Switch))
}

// Reactors returns all reactors by name.
func (e *Engine) Reactors() map[string]p2p.Reactor {
	return maps.Clone(e.Switch().(*p2p.Switch).Reactors())
}

// Switch returns the manager of peer connections.
func (e *Engine) Switch() p2p.Switcher { return e.node.Switch() }

// Peers returns the connected peers, in no particular order.
func (e *Engine) Peers() []p2p.Peer { return e.node.Switch().Peers().Copy() }

// ValidatorOf returns the consensus address with which a peer claims to vote, or nil.
func (e *Engine) ValidatorOf(id p2p.ID) []byte { return e.presence.ValidatorOf(id) }

// Meshed reports whether a peer and this node are both connected directly to every reachable validator.
func (e *Engine) Meshed(id p2p.ID) bool { return e.presence.Meshed(id) }

// Relay sends this validator's votes and proposals to its peers, and controls gossip, until ctx ends.
func (e *Engine) Relay(ctx context.Context) {
	e.Reactor.Run(ctx, e.node.EventBus())
}

// ReportPresence tells the peers which validators this node can reach, until ctx ends. The `voting` function
// reports whether this node can sign.
func (e *Engine) ReportPresence(ctx context.Context, voting func() bool) {
	own := presence.Address(e.PubKey.Address())
	e.presence.Run(ctx, func() presence.Local {
		validators := e.amended.Validators()
		if validators == nil {
			return presence.Local{}
		}
		return presence.Local{Validators: validators, Own: own, Voting: voting()}
	})
}
