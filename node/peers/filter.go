package peers

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/cometbft/cometbft/p2p"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/internal/reactor"
)

const (
	// logAgainAfter and maxLogged limit the log output that unknown nodes can cause.
	logAgainAfter = time.Minute
	maxLogged     = 32
	// reviewInterval is how often connected peers are checked if the members do not change. The periodic check
	// is needed because, once a node has caught up, it stops admitting configured peers that no member lists.
	reviewInterval = 5 * time.Second

	notListed  = "no active member lists the node"
	notDialled = "the node was removed from p2p.peers"
	nowListed  = "a member now lists the node, so it receives data once it has reconnected"
)

// FilterOptions are the inputs of a Filter.
type FilterOptions struct {
	Peers    *List    // p2p.peers
	Replaced []string // p2p.replaced_nodes
	// Nodes returns the nodes of the active members. The result `governed` is false on a network without members.
	Nodes      func() (nodes map[ledger.NodeID]bool, governed bool, err error)
	CatchingUp func() bool          // the lists may be outdated
	Syncing    func() bool          // block sync is running
	Diverged   func(id string) bool // reports whether a node has a conflicting history
	Log        *slog.Logger
	// Uncompared is optional. It admits a configured peer that no member lists, so that their histories can be compared.
	Uncompared func(id string) bool
}

// Filter decides which nodes may connect, by their IDs and their handshakes (handshake.go).
//
// Only the nodes that active members list in the committed state may connect. A node that is catching
// up has outdated lists, so it also admits its configured peers, but serves them no data (unlisted.go).
// On a network without members, only configured peers may connect.
//
// A halted chain cannot list a new node key, so the operator can let a new ID replace a listed one. That permission ends when
// the old ID is no longer listed, so it cannot outlast a membership.
type Filter struct {
	o        FilterOptions
	replaces map[string]string // the old node ID, by new ID
	changed  chan struct{}     // capacity 1
	closed   *closedConnections

	mu     sync.Mutex           // guards logged
	logged map[string]time.Time // when each rejected node was last logged
}

// NewFilter creates a filter, which takes effect once Install is called.
func NewFilter(o FilterOptions) *Filter {
	replaces := map[string]string{}
	for _, pair := range o.Replaced {
		old, id, _ := strings.Cut(pair, "=")
		replaces[id] = old
	}
	return &Filter{
		o: o, replaces: replaces,
		changed: make(chan struct{}, 1), closed: newClosedConnections(), logged: map[string]time.Time{},
	}
}

// Reactor returns the reactor that tells the filter of closed connections. Install adds it to the switch.
func (f *Filter) Reactor() p2p.Reactor { return f.closed }

// MembersChanged schedules a review of the connected peers, unless one is already scheduled. It does not block.
func (f *Filter) MembersChanged() { reactor.TrySend(f.changed, struct{}{}) }

// refusalOf returns the reason why a node may not connect, or "" if it may.
func (f *Filter) refusalOf(id string) string {
	if f.o.Diverged(id) {
		return "the node has a different history; see docs/recover/forks.md"
	}
	if f.closed.holdTooMuch(p2p.ID(id), time.Now()) {
		return "the node's closed connections still occupy too much memory; it can connect again within " + releasedAfter.String()
	}
	nodes, governed, err := f.o.Nodes()
	if err != nil {
		return "cannot read the members' node lists: " + err.Error()
	}
	return f.refusal(id, nodes, governed)
}

// refusal checks a node against the members' lists.
func (f *Filter) refusal(id string, nodes map[ledger.NodeID]bool, governed bool) string {
	configured := f.o.Peers.has(id)
	if !governed {
		if configured {
			return ""
		}
		return "the node is not in p2p.peers"
	}
	if f.belongsToMember(id, nodes) || configured && f.o.CatchingUp() {
		return ""
	}
	if configured && f.o.Uncompared != nil && f.o.Uncompared(id) {
		return ""
	}
	return notListed
}

// belongsToMember reports whether an active member lists a node, or the node that it replaces.
func (f *Filter) belongsToMember(id string, nodes map[ledger.NodeID]bool) bool {
	old, replaces := f.replaces[id]
	return isListed(id, nodes) || replaces && isListed(old, nodes)
}

func isListed(id string, nodes map[ledger.NodeID]bool) bool {
	var node ledger.NodeID
	return node.UnmarshalText([]byte(id)) == nil && nodes[node]
}

// serves reports whether a node that was allowed to connect may also receive data.
func (f *Filter) serves(id string) bool {
	nodes, governed, err := f.o.Nodes()
	return err == nil && (!governed || f.belongsToMember(id, nodes))
}

// banned returns the connections that must end, with the reasons. `served` tells for each connected peer whether it
// receives data. That is fixed for a connection, because reactors do not repeat what they consider sent, so a peer
// reconnects when it changes. The result is empty if the members' node lists cannot be read, because a local disk failure
// is no reason to drop peers.
func (f *Filter) banned(served map[string]bool) map[string]string {
	nodes, governed, err := f.o.Nodes()
	if err != nil {
		f.o.Log.Error("cannot check the connected peers against the members' node lists", "err", err)
		return nil
	}
	out := map[string]string{}
	for id, served := range served {
		switch reason, authorised := f.refusal(id, nodes, governed), !governed || f.belongsToMember(id, nodes); {
		case reason != "":
			out[id] = reason
		case served && !authorised:
			out[id] = notListed
		case !served && authorised && !f.o.Syncing(): // block sync could end early without this peer
			out[id] = nowListed
		}
	}
	return out
}

// Enforce disconnects peers that lose their authorisation, until ctx ends. CometBFT consults the
// filter only when a peer connects. Enforce also closes the connections that this node has made to peers that are no longer
// configured.
func (f *Filter) Enforce(ctx context.Context, sw p2p.Switcher) {
	for tick := time.Tick(reviewInterval); ; {
		_, reloaded := f.o.Peers.watch()
		select {
		case <-ctx.Done():
			return
		case <-f.changed:
		case <-reloaded:
		case <-tick:
		}
		peers := sw.Peers().Copy()
		served := map[string]bool{}
		for _, peer := range peers {
			_, isUnlisted := restricted(peer)
			served[string(peer.ID())] = !isUnlisted
		}
		banned := f.banned(served)
		for _, peer := range peers {
			reason := banned[string(peer.ID())]
			if peer.IsOutbound() && f.o.Peers.removed(string(peer.ID())) {
				reason = notDialled
			}
			if reason != "" {
				level := slog.LevelWarn
				if reason == nowListed || reason == notDialled {
					level = slog.LevelInfo
				}
				f.o.Log.Log(ctx, level, "disconnecting a node", "nodeId", peer.ID(), "reason", reason)
				sw.StopPeerGracefully(peer)
			}
		}
	}
}

// check is the switch's p2p.PeerFilterFunc. It runs for connections in both directions, before any reactor sees the peer.
func (f *Filter) check(_ p2p.IPeerSet, p p2p.Peer) error {
	reason := f.refusalOf(string(p.ID()))
	if info, _ := p.NodeInfo().(p2p.DefaultNodeInfo); reason == "" && !compatible(info) {
		reason = mustUpgrade
	}
	if reason == "" {
		return nil
	}
	f.logRefused(string(p.ID()), reason)
	return errors.New(reason)
}

// logRefused logs each rejected node at most once per logAgainAfter. Anyone can create node IDs, so after maxLogged
// nodes in that time it logs only configured peers.
func (f *Filter) logRefused(id, reason string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.logged, func(_ string, at time.Time) bool { return time.Since(at) >= logAgainAfter })
	if _, recent := f.logged[id]; recent || len(f.logged) >= maxLogged && !f.o.Peers.has(id) {
		return
	}
	f.logged[id] = time.Now()
	f.o.Log.Warn("rejected a connection", "nodeId", id, "reason", reason)
}
