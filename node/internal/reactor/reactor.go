// Package reactor contains the code that the node's CometBFT reactors share.
package reactor

import (
	"sync"

	"github.com/cometbft/cometbft/p2p"
	"github.com/cosmos/gogoproto/proto"
)

// Base is embedded by a reactor that starts goroutines.
type Base struct {
	p2p.BaseReactor
	Running sync.WaitGroup // the goroutines, which must return when Quit is closed
}

// Stop implements p2p.Reactor. It waits for the goroutines, so the stores can be closed afterwards.
func (b *Base) Stop() error {
	err := b.BaseReactor.Stop()
	b.Running.Wait()
	return err
}

// Custom is embedded by a message that has its own encoding.
type Custom struct{}

// ProtoMessage implements proto.Message.
func (*Custom) ProtoMessage() {}

// Merge implements proto.Merger. It copies nothing, because connections use it only to clone the empty message.
func (*Custom) Merge(proto.Message) {}

// Redactable is a message that a node needs in order to catch up from a peer that is not known to be a member's.
type Redactable interface {
	// Redacted returns the message without any data of the chain except heights, or nil if it must not be sent.
	Redacted() proto.Message
}

// TrySend sends a value unless that would block, and reports whether it did.
func TrySend[T any](to chan<- T, value T) bool {
	select {
	case to <- value:
		return true
	default:
		return false
	}
}

// HasChannel reports whether a peer announced a channel when it connected.
func HasChannel(p p2p.Peer, channel byte) bool {
	info, _ := p.NodeInfo().(p2p.DefaultNodeInfo)
	return info.HasChannel(channel)
}
