package node

import (
	"testing"

	"github.com/cometbft/cometbft/p2p"

	"github.com/tallystick/tallystick/test/sweep"
)

// Every field of every peer message must have its valid range listed in test/sweep/ranges.txt, and be covered by
// test/sweep.
func TestEveryFieldOfEveryPeerMessageHasAStatedRange(t *testing.T) {
	t.Parallel()
	var channels []*p2p.ChannelDescriptor
	for _, reactor := range newTestnet(t, 1).start(0).engine.Switch().(*p2p.Switch).Reactors() {
		channels = append(channels, reactor.GetChannels()...)
	}
	for _, gap := range sweep.Gaps(channels) {
		t.Error(gap)
	}
}
