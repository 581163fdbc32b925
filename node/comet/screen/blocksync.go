package screen

import (
	"fmt"

	"github.com/cometbft/cometbft/p2p"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
)

// lateBlockBytes is the size that a block may always have after block sync. A late answer, or a block with which a peer's
// history is compared, can come from a height with another maxBlockBytes.
const lateBlockBytes = 16 << 20

// BlockSync wraps CometBFT's block sync reactor. The `syncing` function reports whether block sync is still running.
func (s *Screen) BlockSync(r p2p.Reactor, syncing func() bool) p2p.Reactor {
	return syncReactor{r, s, syncing}
}

type syncReactor struct {
	p2p.Reactor
	screen  *Screen
	syncing func() bool
}

// FilterMsgBytes implements p2p.MsgBytesFilter. An error disconnects the peer.
func (r syncReactor) FilterMsgBytes(channel byte, from p2p.Peer, message []byte) error {
	if err := r.CheckBounds(from, message); err != nil {
		return err
	}
	return r.Reactor.(p2p.MsgBytesFilter).FilterMsgBytes(channel, from, message)
}

// CheckBounds returns an error if a message is too expensive to decode. It limits the size only after block sync. Until
// then, the members may have raised the limit in a block that this node has not yet executed.
func (r syncReactor) CheckBounds(from p2p.Peer, message []byte) error {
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
func (r syncReactor) Receive(e p2p.Envelope) {
	if _, block := e.Message.(*bcproto.BlockResponse); !block || r.syncing() {
		r.Reactor.Receive(e)
	}
}
