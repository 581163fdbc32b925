package screen

import (
	"fmt"

	"github.com/cometbft/cometbft/p2p"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
)

// CheckSyncMessage returns an error if decoding a block sync message would take far more memory than its size.
func CheckSyncMessage(message []byte) error { return syncSchema.check(message) }

// BlockSync wraps CometBFT's block sync reactor. The `syncing` function reports whether block sync is still running.
func (s *Screen) BlockSync(r p2p.Reactor, syncing func() bool) p2p.Reactor {
	return syncReactor{r, s, syncing}
}

type syncReactor struct {
	p2p.Reactor
	screen  *Screen
	syncing func() bool
}

// FilterMsgBytes implements p2p.MsgBytesFilter. An error disconnects the peer, which is the message's author, because
// honest nodes serve only committed blocks.
func (r syncReactor) FilterMsgBytes(channel byte, from p2p.Peer, message []byte) error {
	if err := r.check(message); err != nil {
		r.screen.blameSender(from, err)
		return err
	}
	return r.Reactor.(p2p.MsgBytesFilter).FilterMsgBytes(channel, from, message)
}

// The `check` method limits a message's size only after block sync. Until then, the members may have raised the limit in a block
// that this node has not yet executed.
func (r syncReactor) check(message []byte) error {
	if limit := r.screen.maxBlockSize(); !r.syncing() && int64(len(message)) > limit {
		return fmt.Errorf("a message of %d bytes arrived after block sync, and no block exceeds %d bytes", len(message), limit)
	}
	return CheckSyncMessage(message)
}

// Receive implements p2p.Reactor. It discards the blocks that arrive after block sync, which CometBFT would validate in
// any number of goroutines. They may be late answers of an honest peer.
func (r syncReactor) Receive(e p2p.Envelope) {
	if _, block := e.Message.(*bcproto.BlockResponse); !block || r.syncing() {
		r.Reactor.Receive(e)
	}
}
