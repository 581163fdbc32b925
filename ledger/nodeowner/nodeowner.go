// Package nodeowner decides which member a node belongs to, for logs and diagnostics.
//
// A member can list any node ID, including those of other members, so a list alone proves nothing. A node's claim to be
// a validator is also unverified. The two together are reliable: an honest node claims only its own validator, and an
// honest member does not list a faulty member's node.
package nodeowner

import (
	"bytes"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Member is the part of a member's record that decides which nodes it owns.
type Member struct {
	Admin  crypto.Address
	Name   string
	Active bool
	Key    ledger.ConsensusKey // zero for none
	Nodes  []ledger.NodeID
}

// Of returns the members that may run a node. The `validator` argument is the consensus address that the node claims,
// or nil. Among the members that list the node, Of prefers the one with that validator, and then the active ones.
func Of(members []Member, nodeID string, validator []byte) []Member {
	var listing, active []Member
	for _, m := range members {
		if !slices.ContainsFunc(m.Nodes, func(id ledger.NodeID) bool { return id.String() == nodeID }) {
			continue
		}
		if address := m.Key.Address(); bytes.Equal(address[:], validator) {
			return []Member{m}
		}
		if listing = append(listing, m); m.Active {
			active = append(active, m)
		}
	}
	if len(active) > 0 {
		return active
	}
	return listing
}

// Names returns text such as "Bank A" or "Bank A or Bank B", or "" if there are no owners.
func Names(owners []Member) string {
	names := make([]string, len(owners))
	for i, m := range owners {
		names[i] = m.Name
	}
	return strings.Join(names, " or ")
}
