//go:build long

package node

import (
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/rpc/wire"
)

// reloadPeers reloads the settings of node i with another value of p2p.peers.
func (n *testnet) reloadPeers(i int, peers ...string) error {
	c := n.configuration(i)
	c.P2P.Peers = peers
	return n.nodes[i].api.Reload(c)
}

// withoutPeers empties p2p.peers on the nodes that start afterwards.
func (n *testnet) withoutPeers() {
	n.o.Configure = func(i int, c *config.Config) {
		devnettest.Quick(i, c)
		c.P2P.Peers = nil
	}
}

func TestReloadAddsMovesAndRemovesAPeer(t *testing.T) {
	t.Parallel()
	n := newTestnet(t, 2)
	entry, id := n.configuration(0).P2P.Peers[0], n.files.Identities[1].NodeID
	n.withoutPeers()
	node := n.start(0)
	n.start(1)
	noErrors(t, n.reloadPeers(0, id+"@"+devnettest.FreeAddress(t)))
	n.until("the peer is reported as missing", func() bool {
		var peers wire.Peers
		n.ask(0, &peers, "ledger_peers")
		return len(peers.Missing) == 1 && peers.Missing[0].NodeID == id && peers.Missing[0].Reason != ""
	})
	noErrors(t, n.reloadPeers(0, entry))
	n.reach(0, 2)

	errorContains(t, n.reloadPeers(0, "no address"), "p2p.peers")
	invalid := n.configuration(0)
	invalid.RPC.KeysFile = "missing.toml"
	errorContains(t, node.api.Reload(invalid), "missing.toml")
	if listed := node.peers.IDs(); !slices.Equal(listed, []string{id}) {
		t.Errorf("invalid settings changed the peers to %v", listed)
	}

	noErrors(t, n.reloadPeers(0))
	n.until("the peer is disconnected", func() bool { return len(node.engine.Peers()) == 0 })
}

func TestFounderOnAnEmptyVolumeWaitsForEveryPeerListedSinceItsStart(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(*testnet){"with peers": func(*testnet) {}, "without peers": (*testnet).withoutPeers} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newTestnet(t, 4)
			prepare(n)
			n.emptyVolume(t, 0)
			first, added := n.start(0).peers.IDs(), strings.Repeat("a", 40)
			noErrors(t, n.reloadPeers(0, added+"@"+devnettest.FreeAddress(t)), n.reloadPeers(0))
			n.explains(0, append(first, added, "paused at height 1 until every node")...)
		})
	}
}
