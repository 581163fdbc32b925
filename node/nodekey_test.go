//go:build long

package node

import (
	"os"
	"testing"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// This test runs "Replacing a node key" from docs/operate/keys.md on three validators, all of which are needed for a quorum.
func TestLostNodeKeyIsReplacedOnAHaltedChain(t *testing.T) {
	t.Parallel()
	n, next := newTestnet(t, 3), nodehome.Dir(t.TempDir())
	n.startAll()
	n.stop()
	_, err := nodehome.Init(next, config.Default())
	noErrors(t, err, os.Rename(next.NodeKeyFile(), n.files.Home(2).NodeKeyFile()))
	old, id := n.files.Identities[2].NodeID, n.start(2).ID()
	n.files.Identities[2].NodeID = id
	n.o.Configure = func(i int, c *config.Config) {
		devnettest.Quick(i, c)
		c.P2P.ReplacedNodes = []string{old + "=" + id}
	}
	n.start(0)
	n.start(1)
	n.reach(0, n.nodes[0].Height()+3)
	n.ready(0)
	ids := make(ledger.NodeIDs, 1)
	noErrors(t, ids[0].UnmarshalText([]byte(id)))
	n.apply(n.act(2, &ledger.SetNodes{NodeIDs: ids}))
	n.agree(n.nodes[0].Height() + 3) // the new node ID is now on the ledger, so ReplacedNodes no longer applies
}
