package retention

import (
	"github.com/cometbft/cometbft/blocksync"
	"github.com/cometbft/cometbft/p2p"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
)

// maxStatusBytes exceeds the size of every block sync message except a block, which a listener never requests.
const maxStatusBytes = 64

// NewListener returns a reactor that records peers' ranges on a switch without block sync. It sends nothing.
func NewListener() p2p.Reactor {
	l := &listener{}
	l.BaseReactor = *p2p.NewBaseReactor("Retention", l)
	return Record(l)
}

type listener struct{ p2p.BaseReactor }

// GetChannels implements p2p.Reactor.
func (*listener) GetChannels() []*p2p.ChannelDescriptor {
	return []*p2p.ChannelDescriptor{
		{ID: blocksync.BlocksyncChannel, Priority: 1, RecvMessageCapacity: maxStatusBytes, MessageType: &bcproto.Message{}},
	}
}
