package ledger

import (
	"encoding/json"
	"slices"

	"github.com/tallystick/tallystick/config/jsonfile"
)

// RotateValidatorKey gives the sender's validator another consensus key. It
// votes with it two blocks later; the old one then counts no more.
type RotateValidatorKey struct {
	ConsensusKey ConsensusKey `json:"consensusKey"`
}

func (o *RotateValidatorKey) fields(v *visitor) {
	v.bytes32("consensusKey", (*[32]byte)(&o.ConsensusKey))
	v.refuse(o.ConsensusKey.IsZero(), CodeInvalidField)
}

// SetNodes says which nodes of the sender may connect to the network, in place of
// those it had.
type SetNodes struct {
	NodeIDs NodeIDs `json:"nodeIds"` // ascending, at most MaxNodes; none only without power
}

func (o *SetNodes) fields(v *visitor) {
	v.nodeIDs("nodeIds", &o.NodeIDs)
}

// apply of rotateValidatorKey checks the member, its role, the time since its
// last rotation and the key, in this order.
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

// apply of setNodes checks the member, that there is a change, and that a member
// that has power or is to get it still lists a node, in this order.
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

// NodeIDs is a list of node IDs, in JSON never null.
type NodeIDs []NodeID

// MarshalJSON writes a list, of nothing too.
func (n NodeIDs) MarshalJSON() ([]byte, error) { return json.Marshal(append([]NodeID{}, n...)) }

// UnmarshalJSON reads a list; one of nothing is nil, as a decoder makes it.
func (n *NodeIDs) UnmarshalJSON(data []byte) error {
	var list []NodeID
	if err := jsonfile.Unmarshal(data, &list); err != nil {
		return err
	}
	*n = append(NodeIDs(nil), list...)
	return nil
}

// RoleNames is Roles, in JSON a list of their names.
type RoleNames Roles

// MarshalJSON writes the names in the order of their bits.
func (r RoleNames) MarshalJSON() ([]byte, error) { return json.Marshal(Roles(r).Names()) }

// UnmarshalJSON reads names in any order, each once.
func (r *RoleNames) UnmarshalJSON(data []byte) error {
	var names []string
	if err := jsonfile.Unmarshal(data, &names); err != nil {
		return err
	}
	roles, err := ParseRoles(names)
	*r = RoleNames(roles)
	return err
}
