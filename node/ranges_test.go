package node

import (
	"testing"

	"github.com/cometbft/cometbft/p2p"

	"github.com/tallystick/tallystick/test/sweep"
)

// A new channel, message or field needs a row in test/sweep/ranges.txt, and a subject that delivers it.
func TestEveryPeerFieldHasAStatedRange(t *testing.T) {
	t.Parallel()
	var channels []*p2p.ChannelDescriptor
	for _, reactor := range newTestnet(t, 1).start(0).engine.Switch().(*p2p.Switch).Reactors() {
		channels = append(channels, reactor.GetChannels()...)
	}
	for _, gap := range sweep.Gaps(channels) {
		t.Error(gap)
	}
}
