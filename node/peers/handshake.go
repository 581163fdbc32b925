package peers

import (
	"slices"

	"github.com/cometbft/cometbft/p2p"

	"github.com/tallystick/tallystick/node/comet"
)

const mustUpgrade = "the node's release is too old for this network, and it must upgrade; see docs/releases/upgrading.md"

// "Peer channels" in docs/internals/consensus.md names each channel.
var (
	// joinChannels are the channels of `tally join`, which only downloads a snapshot and announces no release.
	joinChannels = []byte{0x40, 0x60, 0x61}
	// nodeChannels are the channels of every running node. They exclude 0x71, which a node with an external signer lacks.
	// A channel may be added only once every supported release has it.
	nodeChannels = []byte{0x20, 0x21, 0x22, 0x23, 0x30, 0x38, 0x40, 0x60, 0x61, 0x70, 0x72, 0x73, 0x74}
)

// compatible reports whether a handshake is from `tally join`, or from a node that has every required protocol. A handshake
// is unverified, so this guards against accidents: a faulty peer can still send any message, or ignore a channel.
func compatible(info p2p.DefaultNodeInfo) bool {
	return containsAll(joinChannels, info.Channels) || containsAll(info.Channels, nodeChannels) && comet.AcceptsAnyRound(info)
}

func containsAll(channels, wanted []byte) bool {
	return !slices.ContainsFunc(wanted, func(channel byte) bool { return !slices.Contains(channels, channel) })
}
