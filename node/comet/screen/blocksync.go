package screen

import (
	"fmt"

	"github.com/cometbft/cometbft/blocksync"
	"github.com/cometbft/cometbft/p2p"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
)

// lateBlockBytes is the size that a block may always have after block sync. A late answer, or a block with which a peer's
// history is compared, can come from a height with another maxBlockBytes.
const lateBlockBytes = 16 << 20

// maxQueuedBlocks limits the responses that wait for a peer to read them. An honest peer has at most 20 requests
// outstanding, but CometBFT would keep a thousand blocks in memory for a peer that requests them and does not read.
const maxQueuedBlocks = 24

// BlockSync wraps CometBFT's block sync reactor. The `syncing` function reports whether block sync is still running,
// and `height` returns the height of the latest stored block.
func (s *Screen) BlockSync(r p2p.Reactor, syncing func() bool, height func() int64) p2p.Reactor {
	return &syncReactor{Reactor: r, screen: s, syncing: syncing, height: height, claims: claims{byNode: map[p2p.ID]claim{}}}
}

type syncReactor struct {
	p2p.Reactor
	screen  *Screen
	syncing func() bool
	height  func() int64
	claims  claims
}

// GetChannels implements p2p.Reactor.
func (r *syncReactor) GetChannels() []*p2p.ChannelDescriptor {
	channels := r.Reactor.GetChannels()
	channels[0].SendQueueCapacity = maxQueuedBlocks
	return channels
}

// Start implements p2p.Reactor.
func (r *syncReactor) Start() error {
	err := r.Reactor.Start()
	go r.watchClaims()
	return err
}

// FilterMsgBytes implements p2p.MsgBytesFilter. An error disconnects the peer.
func (r *syncReactor) FilterMsgBytes(channel byte, from p2p.Peer, message []byte) error {
	if err := r.CheckBounds(from, message); err != nil {
		return err
	}
	return r.Reactor.(p2p.MsgBytesFilter).FilterMsgBytes(channel, from, message)
}

// CheckBounds returns an error if a message is too expensive to decode. It limits the size only after block sync. Until
// then, the members may have raised the limit in a block that this node has not yet executed.
func (r *syncReactor) CheckBounds(from p2p.Peer, message []byte) error {
	if limit := max(r.screen.maxBlockSize(), lateBlockBytes); !r.syncing() && int64(len(message)) > limit {
		return fmt.Errorf("a message of %d bytes arrived after block sync, and the limit is %d bytes", len(message), limit)
	}
	err := syncSchema.check(message)
	if err != nil {
		r.screen.blameSender(from, err) // honest nodes serve only committed blocks
	}
	return err
}

// Receive implements p2p.Reactor. It discards the blocks that arrive after block sync, which CometBFT would validate in
// any number of goroutines. They may be late answers of an honest peer.
func (r *syncReactor) Receive(e p2p.Envelope) {
	switch m := e.Message.(type) {
	case *bcproto.BlockResponse:
		if !r.syncing() {
			return
		}
	case *bcproto.StatusResponse:
		if r.syncing() && blocksync.ValidateMsg(m) == nil {
			r.receiveClaim(e, m.Height)
			return
		}
	}
	r.Reactor.Receive(e)
}
