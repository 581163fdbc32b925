package consequence

import (
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

func (c *checker) unfreezing(account crypto.Address) {
	c.warn("once %s is no longer frozen, the same keys, allowances and holds work again.\n"+
		"If a key was stolen, the thief can act before the owner: see docs/payments/incidents.md#stolen-customer-key", account)
}

// unfreezingByRegistrar warns unless a node confirms that the members' freeze remains.
func (c *checker) unfreezingByRegistrar(account crypto.Address) {
	if c.node != nil {
		if a, err := c.node.AccountInfo(c.ctx, account, nil); err == nil && a.Status == ledger.StatusFrozenByBoth.String() {
			return
		}
	}
	c.unfreezing(account)
}

// unfreezingByVote ignores a registrar's freeze, which can end before the proposal takes effect.
func (c *checker) unfreezingByVote(actions ledger.ActionList) {
	for _, action := range actions {
		if a, ok := action.(*ledger.UnfreezeAccountAction); ok {
			c.unfreezing(a.Account)
		}
	}
}
