package peers

import (
	"github.com/cometbft/cometbft/consensus"
	"github.com/cometbft/cometbft/p2p"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cosmos/gogoproto/proto"

	"github.com/tallystick/tallystick/node/comet"
	"github.com/tallystick/tallystick/node/comet/blocksync"
	"github.com/tallystick/tallystick/node/internal/reactor"
)

// unlistedKey is the key under which a connection stores its *unlisted, which is nil for an authorised peer.
const unlistedKey = "tallystick.unlisted"

// unlisted is a connection to a configured peer that no member lists in the local state. That state may be outdated, so
// the node fetches blocks from the peer. The peer may also belong to a removed member, so it receives only requests and the
// node's position in the chain. Other messages are discarded as if they had been sent, because gossip would retry them.
type unlisted struct{ p2p.Peer }

// Send implements p2p.Peer.
func (u *unlisted) Send(e p2p.Envelope) bool {
	e.Message = redact(e.Message)
	return e.Message == nil || u.Peer.Send(e)
}

// TrySend implements p2p.Peer.
func (u *unlisted) TrySend(e p2p.Envelope) bool {
	e.Message = redact(e.Message)
	return e.Message == nil || u.Peer.TrySend(e)
}

// redact returns the part of a message that an unlisted peer may receive, or nil.
func redact(message proto.Message) proto.Message {
	switch m := message.(type) {
	case *bcproto.StatusRequest, *bcproto.StatusResponse, *bcproto.BlockRequest,
		*cmtcons.NewRoundStep, *cmtcons.NewValidBlock, *cmtcons.VoteSetBits:
		return m
	case reactor.Redactable:
		return m.Redacted()
	}
	return nil
}

// helpsCatchUp reports whether the node handles a message from an unlisted peer.
func helpsCatchUp(e p2p.Envelope) bool {
	switch e.ChannelID {
	case consensus.StateChannel, consensus.DataChannel, consensus.VoteChannel, consensus.VoteSetBitsChannel:
		return true
	case blocksync.Channel:
		_, request := e.Message.(*bcproto.BlockRequest)
		return !request
	}
	_, needed := e.Message.(reactor.Redactable)
	return needed
}

// restricted returns a connection as reactors must see it, and whether its peer is unlisted.
func restricted(p p2p.Peer) (p2p.Peer, bool) {
	if u, _ := p.Get(unlistedKey).(*unlisted); u != nil {
		return u, true
	}
	return p, false
}

// Install makes the filter control which peers connect, and what unlisted peers receive. Call it after every other reactor
// has been added to the engine.
func (f *Filter) Install(e *comet.Engine) {
	e.SetPeerFilter(f.check)
	for name, r := range e.Reactors() {
		e.SetReactor(name, &restrictor{r, f})
	}
	e.SetReactor("FILTER", f.Reactor())
}

// restrictor wraps a reactor, so that it never gets an unrestricted connection to an unlisted peer.
type restrictor struct {
	p2p.Reactor
	filter *Filter
}

// InitPeer implements p2p.Reactor. The switch keeps the result, but passes the original to Receive and RemovePeer.
func (r *restrictor) InitPeer(p p2p.Peer) p2p.Peer {
	if p.Get(unlistedKey) == nil { // the first reactor decides for all
		var u *unlisted
		if !r.filter.serves(string(p.ID())) {
			u = &unlisted{p}
		}
		p.Set(unlistedKey, u)
	}
	p, _ = restricted(p)
	return r.Reactor.InitPeer(p)
}

// RemovePeer implements p2p.Reactor.
func (r *restrictor) RemovePeer(p p2p.Peer, reason any) {
	p, _ = restricted(p)
	r.Reactor.RemovePeer(p, reason)
}

// Receive implements p2p.Reactor.
func (r *restrictor) Receive(e p2p.Envelope) {
	var isUnlisted bool
	if e.Src, isUnlisted = restricted(e.Src); !isUnlisted || helpsCatchUp(e) {
		r.Reactor.Receive(e)
	}
}

// FilterMsgBytes implements p2p.MsgBytesFilter.
func (r *restrictor) FilterMsgBytes(channel byte, src p2p.Peer, data []byte) error {
	if filter, is := r.Reactor.(p2p.MsgBytesFilter); is {
		return filter.FilterMsgBytes(channel, src, data)
	}
	return nil
}

// SwitchToConsensus forwards the call that ends block sync to the consensus reactor.
func (r *restrictor) SwitchToConsensus(s sm.State, skipWAL bool) {
	r.Reactor.(interface{ SwitchToConsensus(sm.State, bool) }).SwitchToConsensus(s, skipWAL)
	r.filter.MembersChanged() // block sync postpones some reconnections
}
