package consequence

import (
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// suspensions warns of each suspension and reinstatement that the same proposal does not undo. It does not count
// customers, so that a member cannot delay its suspension by creating accounts.
func (c *checker) suspensions(actions ledger.ActionList) {
	var members []crypto.Address
	net := map[crypto.Address]int{} // suspensions minus reinstatements
	for _, action := range actions {
		switch a := action.(type) {
		case *ledger.SuspendMemberAction:
			members = append(members, a.Member)
			net[a.Member]++
		case *ledger.ReinstateMemberAction:
			members = append(members, a.Member)
			net[a.Member]--
		}
	}
	for _, member := range members {
		switch {
		case net[member] > 0:
			c.warn("while %s is suspended, any customers that it sponsors can no longer pay, and no other member can adopt them.\n"+
				"Any deposit assets of the member stop converting, so other banks' customers cannot pay those who have chosen them.\n"+
				"If only its validator is offline, propose --set-power %[1]s=0 instead: see docs/payments/incidents.md#long-outage-of-a-validator", member)
		case net[member] < 0:
			c.warn("after %s is reinstated, the same keys, allowances and holds of its accounts work again.\n"+
				"If a thief controls its admin account, remove the member instead: see docs/payments/incidents.md#failed-member", member)
		}
		delete(net, member)
	}
}
