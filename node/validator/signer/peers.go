package signer

import (
	"sync"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/internal/reactor"
)

const (
	// Channel carries requests for a validator's latest vote, and their responses.
	Channel = byte(0x71)
	// responseTimeout limits how long the start of consensus waits for responses.
	responseTimeout = time.Second
	// maxRequests limits the queue of peers' requests. Each connection may send one request.
	maxRequests = 256
)

// Peers is the reactor that asks each new peer for this validator's latest vote, and serves the same
// request from other validators. Nodes with an external signer, and `tally join`, lack the channel and are not asked.
type Peers struct {
	reactor.Base
	see      func(*types.Vote)
	newest   func(types.Address) *types.Vote
	address  types.Address
	requests chan request
	changed  chan struct{} // signals a change in peers; capacity 1

	mu    sync.Mutex
	peers map[p2p.ID]*peer // connected peers; guarded by mu
}

// peer is the state of one connection.
type peer struct {
	connection p2p.Peer
	open       bool // its response is outstanding
}

type request struct {
	from    p2p.Peer
	address types.Address
}

// NewPeers returns the reactor for the validator with the given address. The reactor calls `see` with each
// vote of that validator that a peer reports. `newest` returns the latest vote that this node has from a
// given validator, and may block.
func NewPeers(address types.Address, see func(*types.Vote), newest func(types.Address) *types.Vote) *Peers {
	r := &Peers{
		see: see, newest: newest, address: address, requests: make(chan request, maxRequests),
		changed: make(chan struct{}, 1), peers: map[p2p.ID]*peer{},
	}
	r.BaseReactor = *p2p.NewBaseReactor("Signer", r)
	return r
}

// GetChannels implements p2p.Reactor.
func (*Peers) GetChannels() []*p2p.ChannelDescriptor {
	return []*p2p.ChannelDescriptor{{
		ID: Channel, Priority: 5, SendQueueCapacity: 2, RecvMessageCapacity: maxMessageBytes, MessageType: &Message{},
	}}
}

// OnStart implements service.Service.
func (r *Peers) OnStart() error {
	r.Running.Go(func() {
		for {
			select {
			case <-r.Quit():
				return
			case q := <-r.requests:
				q.from.TrySend(p2p.Envelope{ChannelID: Channel, Message: newAnswer(r.newest(q.address))})
			}
		}
	})
	return nil
}

// AddPeer implements p2p.Reactor.
func (r *Peers) AddPeer(p p2p.Peer) {
	r.mu.Lock()
	r.peers[p.ID()] = &peer{connection: p, open: true}
	r.mu.Unlock()
	r.notify()
	if !p.TrySend(p2p.Envelope{ChannelID: Channel, Message: newAsk(r.address)}) {
		r.close(p)
	}
}

// close stops waiting for a peer's response.
func (r *Peers) close(p p2p.Peer) {
	r.mu.Lock()
	if known := r.peers[p.ID()]; known != nil && known.connection == p {
		known.open = false
	}
	r.mu.Unlock()
	r.notify()
}

// expects reports whether a peer's response is outstanding.
func (r *Peers) expects(p p2p.Peer) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	known := r.peers[p.ID()]
	return known != nil && known.connection == p && known.open
}

func (r *Peers) notify() { reactor.TrySend(r.changed, struct{}{}) }

// RemovePeer implements p2p.Reactor.
func (r *Peers) RemovePeer(p p2p.Peer, _ any) {
	r.mu.Lock()
	if known := r.peers[p.ID()]; known != nil && known.connection == p {
		delete(r.peers, p.ID())
	}
	r.mu.Unlock()
	r.notify()
}

// askedKey marks a connection whose peer has already sent its request.
const askedKey = "tallystick.signer.asked"

// Receive implements p2p.Reactor. Requests are served by another goroutine, so that they do not delay the
// peer's votes and blocks.
func (r *Peers) Receive(e p2p.Envelope) {
	m, ours := e.Message.(*Message)
	switch {
	case !ours:
	case m.kind == kindAnswer:
		if r.expects(e.Src) { // verifying a signature is expensive, so unsolicited responses are ignored
			r.see(m.vote)
			r.close(e.Src)
		}
	case e.Src.Get(askedKey) == nil:
		e.Src.Set(askedKey, true)
		reactor.TrySend(r.requests, request{e.Src, m.address}) // if the queue is full, the peer will time out and continue
	}
}

// state returns the number of connected peers and of outstanding responses.
func (r *Peers) state() (connected, open int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.peers {
		if p.open {
			open++
		}
	}
	return len(r.peers), open
}

// Wait blocks until all connected peers have responded, or for at most responseTimeout. Unless the
// validator can commit blocks alone, the timeout starts only when the first peer connects. Wait returns
// false if quit is closed first.
func (r *Peers) Wait(commitsAlone bool, quit <-chan struct{}) bool {
	var timeout <-chan time.Time
	for {
		connected, open := r.state()
		if connected > 0 && open == 0 {
			return true
		}
		if timeout == nil && (connected > 0 || commitsAlone) {
			timeout = time.After(responseTimeout)
		}
		select {
		case <-quit:
			return false
		case <-timeout:
			return true
		case <-r.changed:
		}
	}
}
