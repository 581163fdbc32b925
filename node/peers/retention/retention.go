// Package retention tracks which blocks a node's peers retain, so that a node can tell when none
// of them has the block that it needs next.
//
// Every release sends its first and last height in CometBFT's block sync status message, when a
// connection opens and on request. This package records those heights as they
// arrive. They are unverified claims.
package retention

import (
	"fmt"

	"github.com/cometbft/cometbft/blocksync"
	"github.com/cometbft/cometbft/p2p"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"

	"github.com/tallystick/tallystick/ledger"
)

const peerKey = "tallystick.retention" // the key under which a connection stores its peer's Range

// Range is the first and the last block that a peer retains. Both are 0 if it has none.
type Range struct{ Base, Height ledger.Height }

// Record wraps the block sync reactor, to record the ranges that peers report to it.
func Record(blockSync p2p.Reactor) p2p.Reactor { return recorder{blockSync} }

type recorder struct{ p2p.Reactor }

// Receive implements p2p.Reactor.
func (r recorder) Receive(e p2p.Envelope) {
	if status, ok := e.Message.(*bcproto.StatusResponse); ok && blocksync.ValidateMsg(status) == nil {
		e.Src.Set(peerKey, Range{ledger.Height(status.Base), ledger.Height(status.Height)})
	}
	r.Reactor.Receive(e)
}

// RangeOf returns the range that a peer reported last.
func RangeOf(p p2p.Peer) (r Range, known bool) {
	r, known = p.Get(peerKey).(Range)
	return r, known
}

// Refresh asks peers for their ranges. Block sync stops asking once it has ended.
func Refresh(peers []p2p.Peer) {
	for _, p := range peers {
		p.TrySend(p2p.Envelope{ChannelID: blocksync.BlocksyncChannel, Message: &bcproto.StatusRequest{}})
	}
}

// Gap is a block that the network has committed and that no connected peer retains.
type Gap struct {
	Needed   ledger.Height
	Earliest ledger.Height // the first later block that a peer retains
}

// FindGap reports a gap if the peers have pruned the needed block. It returns nil if a peer retains that
// block, or if no peer has a later block.
func FindGap(needed ledger.Height, peers []Range) *Gap {
	var gap *Gap
	for _, p := range peers {
		switch {
		case p.Height < needed:
		case p.Base <= needed:
			return nil
		case gap == nil || p.Base < gap.Earliest:
			gap = &Gap{needed, p.Base}
		}
	}
	return gap
}

// Remedy tells the operator how to close a gap.
const Remedy = "stop the node and run `tally archive restore` with an archive that has the missing blocks, " +
	"or move the contents of data/ aside, except priv_validator_*.json, and run `tally join`"

// String describes the gap.
func (g *Gap) String() string {
	return fmt.Sprintf("no peer retains block %d (connected peers start at block %d or later)", g.Needed, g.Earliest)
}
