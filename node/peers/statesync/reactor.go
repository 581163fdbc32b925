// Package statesync downloads a snapshot from peers over CometBFT's state sync protocol, which every node
// serves. It replaces CometBFT's client, which cannot resume a download, never stops searching, and needs
// a trusted third party.
package statesync

import (
	cometsync "github.com/cometbft/cometbft/statesync"

	"github.com/cometbft/cometbft/p2p"
	ssproto "github.com/cometbft/cometbft/proto/tendermint/statesync"
)

// These are CometBFT's limits on message sizes.
const (
	maxOfferBytes = 4_000_000
	maxChunkBytes = 16_000_000
)

// Reactor passes peer events and messages to Fetch.
type Reactor struct {
	p2p.BaseReactor
	events chan event
	ended  chan struct{} // closed when Fetch has returned
}

// event is a peer's message. If message is nil, the peer has connected or disconnected.
type event struct {
	peer    p2p.Peer
	gone    bool
	message any
}

// NewReactor returns a reactor for a switch that is used only by Fetch.
func NewReactor() *Reactor {
	r := &Reactor{events: make(chan event), ended: make(chan struct{})}
	r.BaseReactor = *p2p.NewBaseReactor("StateSync", r)
	return r
}

func (*Reactor) GetChannels() []*p2p.ChannelDescriptor {
	return []*p2p.ChannelDescriptor{
		{ID: cometsync.SnapshotChannel, Priority: 5, SendQueueCapacity: 10, RecvMessageCapacity: maxOfferBytes, MessageType: &ssproto.Message{}},
		{ID: cometsync.ChunkChannel, Priority: 3, SendQueueCapacity: 10, RecvMessageCapacity: maxChunkBytes, MessageType: &ssproto.Message{}},
	}
}

func (r *Reactor) AddPeer(p p2p.Peer) { r.deliver(event{peer: p}) }

func (r *Reactor) RemovePeer(p p2p.Peer, _ any) { r.deliver(event{peer: p, gone: true}) }

func (r *Reactor) Receive(e p2p.Envelope) { r.deliver(event{peer: e.Src, message: e.Message}) }

// deliver blocks until Fetch receives the event, which applies backpressure to peers that flood.
func (r *Reactor) deliver(e event) {
	select {
	case r.events <- e:
	case <-r.ended:
	}
}
