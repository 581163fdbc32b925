package fork

import (
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/state"
)

// Gate wraps a reactor so that it receives a peer's messages only after the comparison of
// histories. The switch must also have a Guard.
//
// The `preview` callback is optional. If comparing histories is slow, the callback gets each queued message
// early, and the reactor still receives the message afterwards. Double-sign protection uses the callback to see
// votes within a fixed time. The gate waits for previewAfter before using the callback, because the validator's
// own votes from another history would pause voting on the local history.
func Gate(r p2p.Reactor, preview func(p2p.Envelope)) p2p.Reactor {
	return &gate{Reactor: r, preview: preview}
}

type gate struct {
	p2p.Reactor
	preview func(p2p.Envelope)
}

// Receive implements p2p.Reactor.
func (g *gate) Receive(e p2p.Envelope) { connectionOf(e.Src).receive(delivery{g, e}) }

// FilterMsgBytes implements p2p.MsgBytesFilter.
func (g *gate) FilterMsgBytes(channel byte, src p2p.Peer, data []byte) error {
	if filter, is := g.Reactor.(p2p.MsgBytesFilter); is {
		return filter.FilterMsgBytes(channel, src, data)
	}
	return nil
}

// SwitchToConsensus forwards the call that ends block sync to the consensus reactor.
func (g *gate) SwitchToConsensus(s state.State, skipWAL bool) {
	g.Reactor.(interface{ SwitchToConsensus(state.State, bool) }).SwitchToConsensus(s, skipWAL)
}

// delivery is a message and the gate at which it arrived.
type delivery struct {
	gate *gate
	p2p.Envelope
}

func (d delivery) deliver() { d.gate.Reactor.Receive(d.Envelope) }

func (d delivery) preview() {
	if d.gate.preview != nil {
		d.gate.preview(d.Envelope)
	}
}
