package node

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	abcicli "github.com/cometbft/cometbft/abci/client"
	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/proxy"

	"github.com/tallystick/tallystick/ledger"
)

// peerFilter says which nodes may be connected. CometBFT asks the application
// about each peer, by a query; the filter answers those itself and passes every
// other on.
//
// On a network with members their lists in the committed state decide: an active
// member's nodes may connect, and nobody else's. A node that has not caught up
// knows old lists only, so until it has, those of its own configuration may too.
// On a network without members the configuration decides alone.
type peerFilter struct {
	proxy.ClientCreator
	configured map[string]bool
	nodes      func() (nodes map[ledger.NodeID]bool, governed bool, err error)
	catchingUp func() bool
	diverged   func(id string) bool // set before the node starts
	log        *slog.Logger

	mu     sync.Mutex
	logged map[string]time.Time // when each stranger was last logged; mu
}

const (
	filterByID      = "/p2p/filter/id/"
	filterByAddress = "/p2p/filter/addr/"
	// logAgainAfter and maxLogged bound what strangers can make the node log.
	logAgainAfter = time.Minute
	maxLogged     = 256
	// codeStranger is any code but OK; CometBFT only compares.
	codeStranger = 1
	// reviewPeers is how often connected peers are judged again besides when
	// members change: a node that catches up trusts its configuration less then.
	reviewPeers = 5 * time.Second
)

// newPeerFilter makes a filter for the peers of a configuration. nodes is
// app.Application.Nodes.
func newPeerFilter(c proxy.ClientCreator, peers []string, nodes func() (map[ledger.NodeID]bool, bool, error), catchingUp func() bool, log *slog.Logger) *peerFilter {
	f := &peerFilter{ClientCreator: c, configured: map[string]bool{}, nodes: nodes, catchingUp: catchingUp, log: log, logged: map[string]time.Time{}}
	f.diverged = func(string) bool { return false }
	for _, id := range peerIDs(peers) {
		f.configured[id] = true
	}
	return f
}

// NewABCIClient returns a client whose queries pass the filter.
func (f *peerFilter) NewABCIClient() (abcicli.Client, error) {
	client, err := f.ClientCreator.NewABCIClient()
	if err != nil {
		return nil, err
	}
	return filteredClient{client, f}, nil
}

// refusalOf returns the reason why a node may not connect, or "" if it may.
func (f *peerFilter) refusalOf(id string) string {
	if f.diverged(id) {
		return "it has a different history; see docs/RECOVERY.md"
	}
	nodes, governed, err := f.nodes()
	if err != nil {
		return "the lists of members' nodes cannot be read: " + err.Error()
	}
	return f.refusal(id, nodes, governed)
}

// refusal is refusalOf by lists that were read.
func (f *peerFilter) refusal(id string, nodes map[ledger.NodeID]bool, governed bool) string {
	if !governed {
		if f.configured[id] {
			return ""
		}
		return "it is not in p2p.peers"
	}
	var node ledger.NodeID
	if node.UnmarshalText([]byte(id)) == nil && nodes[node] || f.configured[id] && f.catchingUp() {
		return ""
	}
	return "no active member lists it as its node"
}

// banned lists the peers that may be connected no longer, with the reasons. Where
// the lists cannot be read that is nobody: one node's bad disk is no reason
// against the others.
func (f *peerFilter) banned(ids []string) map[string]string {
	nodes, governed, err := f.nodes()
	if err != nil {
		f.log.Error("connected nodes are not judged", "err", err)
		return nil
	}
	out := map[string]string{}
	for _, id := range ids {
		if why := f.refusal(id, nodes, governed); why != "" {
			out[id] = why
		}
	}
	return out
}

// review disconnects peers that may be connected no longer, when members change
// and now and then, until ctx ends.
func (f *peerFilter) review(ctx context.Context, sw p2p.Switcher, changed <-chan struct{}) {
	ticker := time.NewTicker(reviewPeers)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-ticker.C:
		}
		peers := sw.Peers().Copy()
		ids := make([]string, len(peers))
		for i, peer := range peers {
			ids[i] = string(peer.ID())
		}
		banned := f.banned(ids)
		for _, peer := range peers {
			if why, is := banned[string(peer.ID())]; is {
				f.log.Warn("disconnecting a node", "nodeId", peer.ID(), "reason", why)
				sw.StopPeerGracefully(peer)
			}
		}
	}
}

type filteredClient struct {
	abcicli.Client
	filter *peerFilter
}

// Query answers CometBFT's questions about peers.
func (c filteredClient) Query(ctx context.Context, req *abci.RequestQuery) (*abci.ResponseQuery, error) {
	if strings.HasPrefix(req.Path, filterByAddress) {
		return &abci.ResponseQuery{}, nil // the ID is what counts, and is asked next
	}
	id, isPeer := strings.CutPrefix(req.Path, filterByID)
	if !isPeer {
		return c.Client.Query(ctx, req)
	}
	why := c.filter.refusalOf(id)
	if why == "" {
		return &abci.ResponseQuery{}, nil
	}
	c.filter.logRefused(id, why)
	return &abci.ResponseQuery{Code: codeStranger, Log: fmt.Sprintf("node %s: %s", id, why)}, nil
}

// logRefused logs a stranger, now and then.
func (f *peerFilter) logRefused(id, why string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.logged[id]) < logAgainAfter {
		return
	}
	if len(f.logged) >= maxLogged {
		clear(f.logged)
	}
	f.logged[id] = time.Now()
	f.log.Warn("a node was turned away", "nodeId", id, "reason", why)
}
