//go:build long

package node

import (
	"slices"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Both members register both node IDs. Each node must still be attributed to the member whose validator key it uses,
// regardless of the order of the members.
func TestMemberCannotClaimAnotherMembersNode(t *testing.T) {
	t.Parallel()
	n := newTestnet(t, 2)
	n.startAll()
	ids, names := make(ledger.NodeIDs, 2), make([]string, 2)
	for i := range ids {
		noErrors(t, ids[i].UnmarshalText([]byte(n.nodes[i].ID())))
		names[i] = n.nodes[i].memberName(n.nodes[i].ID())
	}
	slices.SortFunc(ids, func(a, b ledger.NodeID) int { return slices.Compare(a[:], b[:]) })
	n.apply(n.act(0, &ledger.SetNodes{NodeIDs: ids}), n.act(1, &ledger.SetNodes{NodeIDs: ids}))
	n.reach(1, n.commit(0, 0))
	for i, other := range []int{1, 0} {
		var peers wire.Peers
		n.until("the peer claims its validator", func() bool {
			n.ask(i, &peers, "ledger_peers")
			return len(peers.Items) == 1 && peers.Items[0].ValidatorAddress != nil
		})
		p := peers.Items[0]
		if logged := n.nodes[i].memberName(p.NodeID); p.Member == nil || *p.Member != n.admin(other).Address() ||
			p.MemberName != names[other] || logged != names[other] {
			t.Errorf("the node of %s is shown as %q and logged as %q", names[other], p.MemberName, logged)
		}
	}
}
