package nodeowner

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

// A faulty member cannot displace a node's real owner by listing the node's ID or by claiming another member's
// consensus key.
func TestNodeOwnerIsIdentifiedDespiteAnotherMembersFalseClaim(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		members := make([]Member, 2+r.IntN(6))
		for i := range members {
			members[i] = Member{Name: fmt.Sprint(i), Active: true, Key: ledger.ConsensusKey{1, byte(i)}, Nodes: []ledger.NodeID{{byte(i)}}}
		}
		faulty := &members[r.IntN(len(members))]
		faulty.Active = r.IntN(4) > 0
		for range r.IntN(8) {
			faulty.Nodes = append(faulty.Nodes, members[r.IntN(len(members))].Nodes[0])
		}
		for _, m := range members {
			node, claim := m.Nodes[0].String(), m.Key.Address()
			if m.Name == faulty.Name {
				claim = members[r.IntN(len(members))].Key.Address()
			}
			validator, replica := Names(Of(members, node, claim[:])), Names(Of(members, node, nil))
			if validator != m.Name || !strings.Contains(replica, m.Name) || !faulty.Active && replica != m.Name {
				t.Fatalf("seed %d: the node of %s belongs to %q as a validator, and to %q as a replica", seed, m.Name, validator, replica)
			}
		}
	}
}
