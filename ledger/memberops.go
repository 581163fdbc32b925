package ledger

import (
	"encoding/json"
	"slices"

	"github.com/tallystick/tallystick/internal/jsonfile"
)

// RotateValidatorKey replaces the consensus key of the sender's validator. The new key takes effect two blocks
// later, and the old key then loses its voting power.
type RotateValidatorKey struct {
	ConsensusKey ConsensusKey `json:"consensusKey"`
}

func (o *RotateValidatorKey) fields(v *visitor) {
	v.bytes32("consensusKey", (*[32]byte)(&o.ConsensusKey))
	v.refuse(o.ConsensusKey.IsZero(), CodeInvalidField)
}

// SetNodes replaces the node list of the sender's member. The listed nodes may connect to the network.
type SetNodes struct {
	NodeIDs NodeIDs `json:"nodeIds"` // ascending, at most MaxNodes; may be empty only without voting power
}

func (o *SetNodes) fields(v *visitor) {
	v.nodeIDs("nodeIds", &o.NodeIDs)
}

// apply checks, in order, that the sender is an active member with the validator role, the key rotation
// cooldown has passed, and the new key has never been used.
func (o *RotateValidatorKey) apply(s *state, b *Body) Code {
	c, code := s.votingMember(b.Sender)
	if code != Applied {
		return code
	}
	m := c.value
	switch {
	case !m.Roles.Has(RoleValidator):
		return CodeMissingRole
	case m.RotatedAt != 0 && uint64(s.time-m.RotatedAt) < s.params.KeyRotationCooldown:
		return CodeKeyCooldown
	}
	if code := s.takeKey(o.ConsensusKey, b.Sender); code != Applied {
		return code
	}
	m.Key, m.RotatedAt = o.ConsensusKey, s.time
	s.memberTable.set(c, m)
	s.emit(Event{Type: EventValidatorKeyChanged, Other: b.Sender, Keys: o.ConsensusKey.String()})
	return Applied
}

// apply checks that the sender is an active member, and that the new node list differs from the current list.
// If the member has current or target voting power, the new list must not be empty.
func (o *SetNodes) apply(s *state, b *Body) Code {
	c, code := s.votingMember(b.Sender)
	if code != Applied {
		return code
	}
	m := c.value
	switch {
	case slices.Equal(m.Nodes, o.NodeIDs):
		return CodeNoChange
	case len(o.NodeIDs) == 0 && max(m.Power, m.Target) > 0:
		return CodeNoNodes
	}
	s.memberTable.edit(c).Nodes = o.NodeIDs
	s.emit(Event{Type: EventNodesChanged, Other: b.Sender, Nodes: nodesText(o.NodeIDs)})
	return Applied
}

// NodeIDs is a list of node IDs that is never null in JSON.
type NodeIDs []NodeID

// MarshalJSON writes a JSON array, even if the list is empty.
func (n NodeIDs) MarshalJSON() ([]byte, error) { return json.Marshal(append([]NodeID{}, n...)) }

// UnmarshalJSON reads a JSON array. An empty array becomes nil, as in the RLP decoder.
func (n *NodeIDs) UnmarshalJSON(data []byte) error {
	var list []NodeID
	if err := jsonfile.Unmarshal(data, &list); err != nil {
		return err
	}
	*n = append(NodeIDs(nil), list...)
	return nil
}

// RoleNames is a Roles value that is encoded in JSON as a list of names.
type RoleNames Roles

// MarshalJSON writes the names in the order of their bits.
func (r RoleNames) MarshalJSON() ([]byte, error) { return json.Marshal(Roles(r).Names()) }

// UnmarshalJSON accepts names in any order but rejects duplicates.
func (r *RoleNames) UnmarshalJSON(data []byte) error {
	var names []string
	if err := jsonfile.Unmarshal(data, &names); err != nil {
		return err
	}
	roles, err := ParseRoles(names)
	*r = RoleNames(roles)
	return err
}
