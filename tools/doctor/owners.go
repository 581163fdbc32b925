package doctor

import (
	"cmp"
	"slices"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/nodeowner"
	"github.com/tallystick/tallystick/rpc/wire"
)

// ownersOf returns the members that may run a node.
func (a *responses) ownersOf(nodeID string) []nodeowner.Member {
	var validator []byte
	if a.status != nil && a.status.NodeID == nodeID {
		validator = a.status.ValidatorAddress
	}
	for _, p := range a.peers {
		if p.NodeID == nodeID && p.ValidatorAddress != nil {
			validator = *p.ValidatorAddress
		}
	}
	members := make([]nodeowner.Member, len(a.members))
	for i, m := range a.members {
		members[i] = nodeowner.Member{
			Admin: m.Member, Name: m.Name, Active: m.Status == "active", Key: *cmp.Or(m.ConsensusKey, &ledger.ConsensusKey{}), Nodes: m.NodeIDs,
		}
	}
	return nodeowner.Of(members, nodeID, validator)
}

// mayRun reports whether a node may belong to a validator's member.
func (a *responses) mayRun(v *wire.Validator, nodeID string) bool {
	return v.Member != nil && slices.ContainsFunc(a.ownersOf(nodeID), func(m nodeowner.Member) bool { return m.Admin == *v.Member })
}
