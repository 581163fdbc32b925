package screen

import (
	"testing"

	"github.com/cometbft/cometbft/p2p"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
)

type peerWithChannels struct {
	p2p.Peer
	channels []byte
}

func (p peerWithChannels) NodeInfo() p2p.NodeInfo { return p2p.DefaultNodeInfo{Channels: p.channels} }

func TestNewRoundStepMessageIsDroppedIfThePeerLacksTheDataChannel(t *testing.T) {
	const stateChannel, voteChannel = 0x20, 0x22
	for channel, want := range map[byte]bool{dataChannel: true, voteChannel: false} {
		from := peerWithChannels{channels: []byte{stateChannel, channel}}
		if got := new(Screen).Admits(p2p.Envelope{Src: from, Message: &cmtcons.NewRoundStep{Height: 1}}); got != want {
			t.Errorf("the round of a peer with the channels %x: admitted=%t, want %t", from.channels, got, want)
		}
	}
}
