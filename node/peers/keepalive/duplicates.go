package keepalive

import (
	"errors"
	"time"

	"github.com/cometbft/cometbft/p2p"
)

// CometBFT's switch starts a connection before adding it to its set of peers, and removes a failed connection by node ID.
// If two connections to one node are made at once and the second fails, the switch can therefore forget the first, which
// keeps running. The node would then neither count that peer nor check its authorisation, and the peer would refuse
// every new connection as a duplicate. The switch can also add the failed connection, and keep it indefinitely.

var errForgotten = errors.New("two connections to this peer were made at the same time; reconnecting")

// reconcile ensures that a connection runs only while the switch lists it, and is listed only while it runs.
func (r *Reactor) reconcile(p p2p.Peer) {
	peers := r.Switch.Peers()
	stopped := 0 // consecutive checks; the switch normally removes a connection shortly after stopping it
	for tick := time.Tick(interval); ; {
		select {
		case <-r.Quit():
			return
		case <-tick:
		}
		if peers.Get(p.ID()) != p {
			r.Switch.StopPeerForError(p, errForgotten) // does nothing if the connection has ended
			return
		}
		if !p.IsRunning() {
			stopped++
		}
		if stopped == maxIdleChecks {
			peers.(*p2p.PeerSet).Remove(p)
		}
	}
}
