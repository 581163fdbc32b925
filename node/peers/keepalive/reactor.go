package keepalive

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/cosmos/gogoproto/proto"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/internal/reactor"
)

// Channel carries Status messages.
const Channel byte = 0x70

const (
	// interval is the time between status messages, and between checks of each peer.
	interval = 500 * time.Millisecond
	// maxIdleChecks is the number of consecutive checks without data after which a peer is disconnected.
	maxIdleChecks = 6
	// maxIdleChecksJoining applies to `tally join`, which lacks Channel and sends nothing while it waits for a chunk.
	maxIdleChecksJoining = 240
	// maxMessageBytes leaves space for later releases to add fields.
	maxMessageBytes = 1 << 10
)

// Redacted implements reactor.Redactable.
func (s *Status) Redacted() proto.Message { return s }

// Reactor exchanges status messages with peers. Create it with New.
type Reactor struct {
	reactor.Base
	height func() ledger.Height
}

// New returns a reactor. The `height` function must return the height of the node's latest block.
func New(height func() ledger.Height) *Reactor {
	r := &Reactor{height: height}
	r.BaseReactor = *p2p.NewBaseReactor("Keepalive", r)
	return r
}

func (*Reactor) GetChannels() []*p2p.ChannelDescriptor {
	return []*p2p.ChannelDescriptor{{
		ID: Channel, Priority: 10, SendQueueCapacity: 1, RecvMessageCapacity: maxMessageBytes, MessageType: &Status{},
	}}
}

func (r *Reactor) OnStart() error {
	r.Running.Go(r.run)
	return nil
}

// peerKey is the key under which a connection stores its *peer.
const peerKey = "tallystick.keepalive"

// peer is the state of one connection.
type peer struct {
	status atomic.Pointer[PeerStatus] // nil until the first status arrives
	bytes  int64                      // bytes received as of the last check; owned by run
	idle   int                        // consecutive checks without new data; owned by run
}

// PeerStatus is the status that a peer last reported. It is unverified.
type PeerStatus struct {
	Height      ledger.Height // its latest block
	ClockOffset time.Duration // its clock minus the local clock, reduced by the network delay
	At          time.Time     // when the status arrived
}

// PeerStatusOf returns a connected peer's latest status, or nil if it has sent none.
func PeerStatusOf(p p2p.Peer) *PeerStatus {
	if known, ok := p.Get(peerKey).(*peer); ok {
		return known.status.Load()
	}
	return nil
}

func (*Reactor) InitPeer(p p2p.Peer) p2p.Peer {
	p.Set(peerKey, new(peer))
	return p
}

// AddPeer implements p2p.Reactor. It sends the status at once, because a node that has just started needs its peers' heights.
func (r *Reactor) AddPeer(p p2p.Peer) {
	r.sendStatus(p)
	go r.reconcile(p)
}

func (*Reactor) Receive(e p2p.Envelope) {
	from, known := e.Src.Get(peerKey).(*peer)
	status, ours := e.Message.(*Status)
	if known && ours {
		now := time.Now()
		from.status.Store(&PeerStatus{ledger.Height(status.Height), time.UnixMilli(status.Time).Sub(now), now})
	}
}

// run checks all peers and sends them the status, until the reactor stops.
func (r *Reactor) run() {
	for tick := time.Tick(interval); ; {
		select {
		case <-r.Quit():
			return
		case <-tick:
		}
		for _, p := range r.Switch.Peers().Copy() {
			if checks := checkIdle(p); checks >= idleLimit(p) {
				r.Switch.StopPeerForError(p, fmt.Errorf("no data from peer for %s; reconnecting", time.Duration(checks)*interval))
				continue
			}
			r.sendStatus(p)
		}
	}
}

// sendStatus does not wait if the queue is full, because other data is then already being sent.
func (r *Reactor) sendStatus(p p2p.Peer) {
	p.TrySend(p2p.Envelope{ChannelID: Channel, Message: &Status{Height: uint64(r.height()), Time: time.Now().UnixMilli()}})
}

// checkIdle returns the number of consecutive checks without new data from a peer.
func checkIdle(p p2p.Peer) (idle int) {
	known, ok := p.Get(peerKey).(*peer)
	if !ok {
		return 0
	}
	if bytes := p.Status().RecvMonitor.Bytes; bytes != known.bytes {
		known.bytes, known.idle = bytes, 0
		return 0
	}
	known.idle++
	return known.idle
}

func idleLimit(p p2p.Peer) int {
	if reactor.HasChannel(p, Channel) {
		return maxIdleChecks
	}
	return maxIdleChecksJoining
}
