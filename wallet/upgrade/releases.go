package upgrade

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Outcome says whether enough voting power supports a protocol version.
type Outcome string

// The outcomes.
const (
	Enough    Outcome = "enough"    // more than two thirds support it
	NotEnough Outcome = "notEnough" // at least a third does not
	Unknown   Outcome = "unknown"   // it depends on validators whose releases are unknown
)

// Support is one node's view of the validators' support for a protocol version. It rests on the claims of peers.
type Support struct {
	Protocol    uint64      `json:"protocol"`
	Outcome     Outcome     `json:"outcome"`
	Supported   uint64      `json:"supportedPower"`
	Unsupported uint64      `json:"unsupportedPower"`
	Total       uint64      `json:"totalPower"`
	Validators  []Validator `json:"validators"`
}

// Validator is a validator and its release.
type Validator struct {
	Name    string        `json:"name"` // its member's name, or else its consensus address
	Power   uint64        `json:"power"`
	Release *wire.Release `json:"release"` // null if unknown
}

// NextProtocol returns the scheduled protocol version, or else the newest one that the chain or this binary has.
func NextProtocol(p *wire.Params) uint64 {
	if p.Upgrade != nil {
		return p.Upgrade.Version
	}
	return max(p.Protocol, ledger.Protocol)
}

// ReadSupport asks a node which validators support a protocol version, which defaults to NextProtocol if it is 0.
// An API key needs the admin scope.
func ReadSupport(ctx context.Context, node *client.Client, protocol uint64) (*Support, error) {
	peers, peersErr := node.Peers(ctx)
	status, statusErr := node.Status(ctx)
	members, membersErr := node.AllMembers(ctx)
	params, paramsErr := node.Params(ctx)
	validators, err := node.Validators(ctx)
	if err := cmp.Or(peersErr, statusErr, membersErr, paramsErr, err); err != nil {
		return nil, err
	}
	return NewSupport(cmp.Or(protocol, NextProtocol(params)), status, peers.Items, members, validators), nil
}

// NewSupport finds each validator's release among a node and its peers.
func NewSupport(protocol uint64, status *wire.Status, peers []wire.Peer, members []wire.Member, validators *wire.Validators) *Support {
	s := &Support{Protocol: protocol, Outcome: Unknown, Total: validators.TotalPower}
	for _, v := range validators.Items {
		var release *wire.Release
		if bytes.Equal(v.ConsensusAddress, status.ValidatorAddress) {
			release = &wire.Release{Version: status.Version, Protocols: status.Protocols}
		} else if i := slices.IndexFunc(members, func(m wire.Member) bool { return bytes.Equal(m.ConsensusAddress, v.ConsensusAddress) }); i >= 0 {
			release = releaseOf(members[i], peers, status.NodeID)
		}
		if release != nil && slices.Contains(release.Protocols, protocol) {
			s.Supported += v.Power
		} else if release != nil {
			s.Unsupported += v.Power
		}
		s.Validators = append(s.Validators, Validator{cmp.Or(v.Name, fmt.Sprintf("0x%x", []byte(v.ConsensusAddress))), v.Power, release})
	}
	if 3*s.Supported > 2*s.Total {
		s.Outcome = Enough
	} else if 3*s.Unsupported >= s.Total {
		s.Outcome = NotEnough
	}
	return s
}

// releaseOf returns the release of a member's validator, or nil. The candidates are the member's nodes that claim
// to be its validator or, if none does, all of its nodes except `self`. They must be connected and run the same release.
func releaseOf(m wire.Member, peers []wire.Peer, self string) *wire.Release {
	var candidates, claimants []*wire.Release
	for _, id := range m.NodeIDs {
		var peer wire.Peer
		if i := slices.IndexFunc(peers, func(p wire.Peer) bool { return p.NodeID == id.String() }); i >= 0 {
			peer = peers[i]
		}
		if peer.ValidatorAddress != nil && bytes.Equal(*peer.ValidatorAddress, m.ConsensusAddress) {
			claimants = append(claimants, peer.Release)
		} else if peer.ValidatorAddress == nil && id.String() != self {
			candidates = append(candidates, peer.Release)
		}
	}
	if len(claimants) > 0 {
		candidates = claimants
	}
	if len(candidates) == 0 || slices.ContainsFunc(candidates, func(r *wire.Release) bool { return !reflect.DeepEqual(r, candidates[0]) }) {
		return nil
	}
	return candidates[0]
}

// ReleaseText names a release, which may be nil.
func ReleaseText(r *wire.Release) string {
	if r == nil {
		return "release unknown"
	}
	return "release " + r.Version
}

// Summary states the outcome in one line.
func (s *Support) Summary() string {
	return fmt.Sprintf("protocol version %d is supported by %d of %d voting power (%d unsupported, %d unknown): %s",
		s.Protocol, s.Supported, s.Total, s.Unsupported, s.Total-s.Supported-s.Unsupported, map[Outcome]string{
			Enough: "enough", NotEnough: "not enough, so activating it would halt the chain", Unknown: "unknown whether more than two thirds support it",
		}[s.Outcome])
}

// Text lists the validators, followed by the summary. The caller must escape it for a terminal.
func (s *Support) Text() (text string) {
	for _, v := range s.Validators {
		text += "validator   " + v.Describe(s.Protocol) + "\n"
	}
	return text + "support     " + s.Summary() + "\n"
}

// Describe states the validator's power and release, and whether it would halt at a protocol version.
func (v Validator) Describe(protocol uint64) string {
	text := fmt.Sprintf("%s, power %d, %s", v.Name, v.Power, ReleaseText(v.Release))
	if v.Release != nil && !slices.Contains(v.Release.Protocols, protocol) {
		text += fmt.Sprintf(": would halt at protocol version %d", protocol)
	}
	return text
}
