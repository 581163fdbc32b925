package backend

import (
	"errors"
	"slices"
	"strings"
	"unicode"

	"github.com/cometbft/cometbft/consensus"
	"github.com/cometbft/cometbft/p2p"
	cmttypes "github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/comet"
	"github.com/tallystick/tallystick/node/peers"
	"github.com/tallystick/tallystick/rpc/wire"
)

func (b *Backend) Peers() ([]wire.Peer, error) {
	out := []wire.Peer{}
	for _, p := range b.Connected() {
		out = append(out, b.peerOf(p))
	}
	slices.SortFunc(out, func(x, y wire.Peer) int { return strings.Compare(x.NodeID, y.NodeID) })
	return out, nil
}

// maxMoniker is the length in bytes to which a peer's self-reported name is truncated.
const maxMoniker = 64

func (b *Backend) peerOf(p p2p.Peer) wire.Peer {
	out := wire.Peer{
		NodeID: string(p.ID()), Address: p.RemoteAddr().String(), Direction: "in",
		ConnectedMs: uint64(p.Status().Duration.Milliseconds()),
	}
	if p.IsOutbound() {
		out.Direction = "out"
	}
	if info, ok := p.NodeInfo().(p2p.DefaultNodeInfo); ok { // CometBFT has checked that the moniker is ASCII
		out.Moniker = info.Moniker[:min(len(info.Moniker), maxMoniker)]
		if r := comet.ReleaseOf(info); r != nil {
			out.Release = &wire.Release{Version: r.Version, Protocols: r.Protocols}
		}
	}
	if address := b.ValidatorOf(p.ID()); address != nil {
		out.ValidatorAddress = new(wire.Bytes(address))
	}
	// A peer reports the height on which it is running consensus, which is one above its last block.
	if state, ok := p.Get(cmttypes.PeerStateKey).(*consensus.PeerState); ok && state.GetHeight() > 0 {
		out.Height = new(uint64(state.GetHeight() - 1))
	}
	return out
}

func (b *Backend) MissingPeers(connected []wire.Peer) []wire.MissingPeer {
	out := []wire.MissingPeer{}
	for _, p := range b.Configured() {
		if slices.ContainsFunc(connected, func(c wire.Peer) bool { return c.NodeID == p.ID }) {
			continue
		}
		missing := wire.MissingPeer{NodeID: p.ID, Address: p.Address, Rejects: errors.Is(p.Failure, peers.ErrRejected)}
		if p.Failure != nil {
			// The error has a line for each address, and can quote the peer's handshake.
			missing.Reason = strings.Join(strings.FieldsFunc(p.Failure.Error(), func(r rune) bool { return !unicode.IsPrint(r) }), "; ")
		}
		out = append(out, missing)
	}
	return out
}
