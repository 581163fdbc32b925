//go:build long

package node

import (
	"log/slog"
	"testing"

	"github.com/tallystick/tallystick/node/setup/nodehome"
)

func TestMembersNodeIsRejectedUntilItUpgrades(t *testing.T) {
	f := newStoppedFaultyPeer(t)
	rejected := newTurnedAway()
	f.log = slog.New(rejected)
	node := f.start(0)
	key, err := nodehome.ReadNodeKey(f.files.Home(1))
	f.must(err)

	f.announcement = `{"version":"0.5.0","protocols":[1,2,3,4]}`
	f.dial(1)
	f.until("the node logs the rejection", func() bool { return len(rejected.ids) > 0 })
	if id := <-rejected.ids; id != string(key.ID()) || len(node.engine.Peers()) > 0 {
		t.Fatalf("the node rejected %s, and has the peers %v", id, node.engine.Peers())
	}

	f.announcement = ""
	f.dial(1)
	f.until("the upgraded peer is connected", func() bool { return len(node.engine.Peers()) == 1 })
}
