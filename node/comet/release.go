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
}

// maxProtocols limits the protocol versions that a peer can announce.
const maxProtocols = 256

var validVersion = regexp.MustCompile(`^[0-9A-Za-z.+~_/-]{1,64}$`)

// abilities are announced with the release. A version cannot imply them, because any build can be called "dev".
type abilities struct {
	// AnyRound means that the node can skip rounds any number of times at one height, as package relay makes it do.
	// Peers require it.
	AnyRound bool `json:"anyRound"`
}

// AcceptsAnyRound reports whether a peer's handshake announces abilities.AnyRound.
func AcceptsAnyRound(info p2p.DefaultNodeInfo) bool {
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
	if json.Unmarshal([]byte(info.Other.RPCAddress), &r) != nil {
		return nil
	}
	if !validVersion.MatchString(r.Version) || len(r.Protocols) == 0 || len(r.Protocols) > maxProtocols || slices.Max(r.Protocols) > math.MaxUint32 {
		return nil
	}
	return &r
}
