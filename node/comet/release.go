package comet

import (
	"encoding/json"
	"math"
	"regexp"
	"slices"

	"github.com/cometbft/cometbft/p2p"
)

// Release describes a node's software. The node announces it as JSON in the handshake's rpc_address field, which
// every release accepts and CometBFT does not use. A message would need one of the 16 channels that CometBFT allows.
type Release struct {
	Version   string   `json:"version"`
	Protocols []uint64 `json:"protocols"`
	Inferred  bool     `json:"-"` // the release is in silentReleases
}

// maxProtocols limits the protocol versions that a peer can announce.
const maxProtocols = 256

var validVersion = regexp.MustCompile(`^[0-9A-Za-z.+~_/-]{1,64}$`)

// cometChannels are the channels that every full node has, in ascending order.
const cometChannels = "\x20\x21\x22\x23\x30\x38\x40\x60\x61"

// silentReleases identifies the releases that predate announcements by their channels. It never needs another entry.
var silentReleases = map[string]Release{
	cometChannels:                          {"0.1.0", []uint64{1}, true},
	cometChannels + "\x70\x71\x72":         {"0.2.0", []uint64{1, 2}, true},
	cometChannels + "\x70\x71\x72\x73\x74": {"0.3.0", []uint64{1, 2, 3}, true},
}

// abilities are announced with the release. A version cannot imply them, because any build can be called "dev".
type abilities struct {
	AnyRound bool `json:"anyRound"` // see relay.Peers.AcceptsAnyRound
}

func acceptsAnyRound(peer p2p.Peer) bool {
	info, _ := peer.NodeInfo().(p2p.DefaultNodeInfo)
	var a abilities
	return json.Unmarshal([]byte(info.Other.RPCAddress), &a) == nil && a.AnyRound
}

// announcement encodes r and the hash of the genesis document. It replaces a version that peers would reject.
func (r Release) announcement(genesis string) string {
	if !validVersion.MatchString(r.Version) {
		r.Version = "dev"
	}
	text, _ := json.Marshal(struct {
		Release
		abilities
		genesisClaim
	}{r, abilities{AnyRound: true}, genesisClaim{genesis}}) // strings and numbers always encode
	return string(text)
}

// ReleaseOf returns the release that a peer claims in its handshake, or nil if it is unknown or malformed.
func ReleaseOf(info p2p.DefaultNodeInfo) *Release {
	var r Release
	if text := info.Other.RPCAddress; text == "" || text[0] != '{' {
		r = silentReleases[string(slices.Sorted(slices.Values(info.Channels)))]
	} else if json.Unmarshal([]byte(text), &r) != nil {
		return nil
	}
	if !validVersion.MatchString(r.Version) || len(r.Protocols) == 0 || len(r.Protocols) > maxProtocols || slices.Max(r.Protocols) > math.MaxUint32 {
		return nil
	}
	return &r
}
