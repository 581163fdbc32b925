package keepalive

import (
	"testing"
	"testing/synctest"
	"time"

	cometconfig "github.com/cometbft/cometbft/config"
	"github.com/cometbft/cometbft/p2p"

	"github.com/tallystick/tallystick/ledger"
)

// duplicate is a second connection to a node.
type duplicate struct {
	*fakePeer
	id p2p.ID
}

func (d duplicate) ID() p2p.ID { return d.id }

type idleTransport struct{ p2p.Transport }

func (idleTransport) Cleanup(p2p.Peer) {}

// The test follows the steps of CometBFT's addPeer for two connections that have both passed its check for duplicates.
func TestPeerCanReconnectAfterTwoSimultaneousConnections(t *testing.T) {
	for name, c := range map[string]struct{ firstEnds, secondIsAdded bool }{
		"the first is forgotten":        {},
		"the failed one replaces it":    {secondIsAdded: true},
		"only the failed one is listed": {firstEnds: true, secondIsAdded: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			sw, r := p2p.NewSwitch(cometconfig.DefaultP2PConfig(), idleTransport{}), New(func() ledger.Height { return 7 })
			sw.AddReactor("KEEPALIVE", r)
			if err := r.Start(); err != nil {
				t.Fatal(err)
			}
			defer r.Stop()
			add := func(p p2p.Peer) {
				p2p.AddPeerToSwitchPeerSet(sw, p)
				r.AddPeer(p)
			}
			first, other := newFakePeer(), newFakePeer()
			second := duplicate{newFakePeer(), first.ID()}
			add(first)
			add(other)
			sw.StopPeerForError(second, "closed by the peer")
			if sw.Peers().Has(first.ID()) || !first.IsRunning() {
				t.Fatal("CometBFT no longer forgets the first connection, so duplicates.go may be unnecessary")
			}
			if c.firstEnds {
				sw.StopPeerForError(first, "closed by the peer")
			}
			if c.secondIsAdded {
				add(second)
			}
			time.Sleep(5 * time.Second)
			if first.IsRunning() || sw.Peers().Has(first.ID()) {
				t.Errorf("%s: the first connection is running: %t; the node is listed: %t", name, first.IsRunning(), sw.Peers().Has(first.ID()))
			}
			if !other.IsRunning() || !sw.Peers().Has(other.ID()) {
				t.Errorf("%s: another peer was disconnected", name)
			}
		})
	}
}
