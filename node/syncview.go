package node

import (
	"bytes"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cometbft/cometbft/consensus"
	"github.com/cometbft/cometbft/p2p"
	cmttypes "github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/keepalive"
	"github.com/tallystick/tallystick/node/retention"
)

const (
	// syncStatusAge is how old a status may be that is given once more.
	syncStatusAge = 200 * time.Millisecond
	// believed is how long a peer's word for its height counts.
	believed = 3 * time.Second
	// believedOld is how long one's does that says it in consensus alone, after the last
	// sign of life.
	believedOld = 20 * time.Second
)

// cachedSyncStatus is the latest status.
type cachedSyncStatus struct {
	mu       sync.Mutex
	observer syncObserver
	latest   syncStatus
	at       time.Time
	syncing  bool // then

	missing atomic.Pointer[string] // whose votes are missing while blocks have stopped; nil for unknown
}

// syncStatus tells how this node stands to its network, now: a process that was
// paused must not answer with what it thought before.
func (n *Node) syncStatus() syncStatus {
	n.status.mu.Lock()
	defer n.status.mu.Unlock()
	syncing := n.syncing()
	if j := &n.status; j.at.IsZero() || time.Since(j.at) > syncStatusAge || j.syncing != syncing {
		if v, err := n.syncView(); err == nil {
			j.latest = j.observer.status(v)
		} else {
			n.log.Error("how this node stands to its network is not judged", "err", err)
		}
		j.at, j.syncing = time.Now(), syncing
	}
	return n.status.latest
}

// syncView collects what a judgement is made of.
func (n *Node) syncView() (*syncView, error) {
	v := &syncView{
		now: time.Now(), genesis: n.genesis.Doc.GenesisTime, syncing: n.syncing(), height: n.store.Height(), quiet: time.Since(n.lastBlock()),
		tolerance: n.comet.Consensus.BlockTimeTolerance,
		fresh:     quietHeartbeats*n.config.Consensus.HeartbeatInterval + quietSlack,
	}
	v.gap = retention.FindGap(v.height+1, n.retainedByPeers(v.now))
	if v.syncing {
		v.alone = n.chain.Switch().Peers().Size() == 0
		return v, nil
	}
	if meta := n.env.BlockStore.LoadBlockMeta(int64(v.height)); meta != nil {
		v.blockTime = meta.Header.Time
	}
	heights := map[ledger.NodeID]ledger.Height{}
	for _, p := range n.peers() {
		var id ledger.NodeID
		if height, known := heightOf(p, v.now); known && id.UnmarshalText([]byte(p.ID())) == nil {
			heights[id] = height
		}
	}
	voters, err := n.app.Voters()
	if err != nil {
		return nil, fmt.Errorf("read the members: %w", err)
	}
	if len(voters) > 0 {
		v.count(voters, n.env.PubKey.Bytes(), heights)
		return v, nil
	}
	// Without members, each configured node counts for one validator.
	nodes := append(peerIDs(n.config.P2P.Peers), n.ID())
	slices.Sort(nodes)
	v.own, v.total = 1, uint64(len(slices.Compact(nodes)))
	for _, height := range heights {
		v.others = append(v.others, memberHeight{1, height})
	}
	return v, nil
}

// count adds the power of members, and what their connected nodes say. Of a member
// with several nodes the highest counts.
func (v *syncView) count(voters []app.Voter, own []byte, heights map[ledger.NodeID]ledger.Height) {
	for _, m := range voters {
		v.total += m.Power
		if bytes.Equal(m.Key[:], own) {
			v.own = m.Power
			continue
		}
		highest, connected := ledger.Height(0), false
		for _, id := range m.Nodes {
			if height, is := heights[id]; is {
				highest, connected = max(highest, height), true
			}
		}
		if connected {
			v.others = append(v.others, memberHeight{m.Power, highest})
		}
	}
}

// retainedByPeers returns the block ranges that connected peers have reported.
func (n *Node) retainedByPeers(now time.Time) (ranges []retention.Range) {
	for _, p := range n.peers() {
		if r, known := retention.RangeOf(p); known {
			height, _ := heightOf(p, now) // reported more often than the range
			ranges = append(ranges, retention.Range{Base: r.Base, Height: max(r.Height, height)})
		}
	}
	return ranges
}

// peers are the nodes that this one is connected with, in no order.
func (n *Node) peers() []p2p.Peer { return n.chain.Switch().Peers().Copy() }

// heightOf is the newest block of a peer, as it says, where it has said so lately. A
// peer of the first release says in consensus alone which height it works on.
func heightOf(p p2p.Peer, now time.Time) (height ledger.Height, known bool) {
	if said := keepalive.PeerStatusOf(p); said != nil {
		return said.Height, now.Sub(said.At) <= believed
	}
	if state, ok := p.Get(cmttypes.PeerStateKey).(*consensus.PeerState); ok && state.GetHeight() > 0 {
		return ledger.Height(state.GetHeight() - 1), p.Status().RecvMonitor.Idle <= believedOld
	}
	return 0, false
}

// ownerOf is the member that lists a node, or the node's ID where none does.
func (n *Node) ownerOf(id string) string {
	voters, err := n.app.Voters()
	if err != nil {
		return id
	}
	for _, m := range voters {
		for _, node := range m.Nodes {
			if node.String() == id {
				return m.Name
			}
		}
	}
	return id
}
