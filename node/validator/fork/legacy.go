package fork

import (
	"github.com/cometbft/cometbft/p2p"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
	"github.com/cosmos/gogoproto/proto"

	"github.com/tallystick/tallystick/node/comet/blocksync"
)

// requestBlock requests a block from a peer that does not support Channel, once the peer has announced its
// height. It prefers the block after the highest height that both nodes have, because that block contains
// the commit for that height.
func (c *connection) requestBlock() {
	r := c.request
	if !c.announced || r.block > 0 {
		return
	}
	if r.block = min(r.height+1, c.latest); r.block == 0 {
		c.complete()
		return
	}
	if !c.peer.TrySend(p2p.Envelope{ChannelID: blocksync.Channel, Message: &bcproto.BlockRequest{Height: r.block}}) {
		r.block = 0 // the peer's next announcement repeats the request
	}
}

// receiveBlock consumes the response to requestBlock. It returns false for other messages.
func (c *connection) receiveBlock(m proto.Message) bool {
	if c.request == nil || c.request.block == 0 {
		return false
	}
	switch m := m.(type) {
	case *bcproto.NoBlockResponse:
		if m.Height == c.request.block {
			c.complete()
			return true
		}
	case *blocksync.Block:
		if head, err := m.Head(); err == nil && head.Header.Height == c.request.block {
			c.compareBlock(head)
			return true
		}
	}
	return false
}

func (c *connection) compareBlock(b blocksync.Head) {
	parent := parentCommit(b.Header, b.LastCommit)
	if !c.differs(parent.Height, parent.BlockID.Hash, parent) && !c.differs(b.Header.Height, b.Header.Hash(), nil) {
		c.complete()
	}
}
