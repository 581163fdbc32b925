package fork

import (
	"github.com/cometbft/cometbft/blocksync"
	"github.com/cometbft/cometbft/p2p"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
	"github.com/cometbft/cometbft/types"
	"github.com/cosmos/gogoproto/proto"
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
	c.peer.TrySend(p2p.Envelope{ChannelID: blocksync.BlocksyncChannel, Message: &bcproto.BlockRequest{Height: r.block}})
}

// expectsBlock reports whether an encoded message may be the requested block. It applies
// the block sync reactor's limit on signatures, which bounds the memory for decoding.
func (c *connection) expectsBlock(channel byte, data []byte) bool {
	if !c.legacy || channel != blocksync.BlocksyncChannel {
		return false
	}
	c.mu.Lock()
	requested := c.request != nil && c.request.block > 0
	c.mu.Unlock()
	var counted bcproto.SigCountMessage
	if !requested || counted.Unmarshal(data) != nil {
		return false
	}
	r := counted.BlockResponse
	return r != nil && r.ExtCommit == nil && r.Block != nil &&
		(r.Block.LastCommit == nil || len(r.Block.LastCommit.Signatures) <= types.MaxVotesCount)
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
	case *bcproto.BlockResponse:
		if m.Block != nil && m.Block.Header.Height == c.request.block {
			c.compareBlock(m)
			return true
		}
	}
	return false
}

func (c *connection) compareBlock(m *bcproto.BlockResponse) {
	block, err := types.BlockFromProto(m.Block)
	if err != nil {
		c.guard.Switch.StopPeerForError(c.peer, err)
		return
	}
	if parent := block.LastCommit; c.differs(parent.Height, parent.BlockID.Hash, parent) || c.differs(block.Height, block.Hash(), nil) {
		return
	}
	c.complete()
}
