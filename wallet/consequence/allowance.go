package consequence

import (
	"errors"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// grant warns if the amount that was spent under a periodic allowance uses up its replacement.
func (c *checker) grant(owner crypto.Address, op *ledger.GrantAllowance) error {
	next := ledger.Allowance{Owner: owner, AllowanceTerms: ledger.AllowanceTerms(*op)}
	old, err := c.node.Allowance(c.ctx, next.ID())
	if e, ok := errors.AsType[*client.Error](err); ok && e.Name == client.NameNotFound {
		return nil
	}
	if err != nil || old.Renews == nil || old.Spent.Cmp(op.Amount) < 0 {
		return err
	}
	effect := "ends at once"
	if next.Periodic() {
		effect = "has nothing left until it renews"
	}
	c.warn("the new allowance %s, because the %s spent in the current period still counts.\n"+
		"To grant the whole amount now, first run `tally allowance revoke`.", effect, c.money(old.Spent, op.Asset))
	return nil
}

// handover warns of the allowances to issue that a change of issuer makes dormant or revives.
func (c *checker) handover(issuer crypto.Address, op *ledger.ChangeIssuer) {
	c.check("the old issuer leaves dormant allowances to issue", func() error {
		return c.allowancesToIssue(issuer, op.Asset, "will be dormant, and usable again if the asset is handed back")
	})
	c.check("the new issuer has dormant allowances to issue", func() error {
		return c.allowancesToIssue(op.To, op.Asset, "this change makes usable again")
	})
}

func (c *checker) allowancesToIssue(owner, asset crypto.Address, effect string) error {
	list, err := c.node.Allowances(c.ctx, wire.AllowanceFilter{Owner: &owner}) // at most ledger.MaxAllowances
	if client.IsMethodNotFound(err) {
		return nil // the node's release has no allowances
	}
	var spenders []string
	for _, a := range list {
		if a.Purpose == ledger.PurposeIssue && a.Record().Asset == asset {
			spenders = append(spenders, "spender "+a.Spender.String())
		}
	}
	if len(spenders) > 0 {
		c.warn("%s has granted %s to issue this asset, which %s:\n%s\n"+
			"That account should revoke each with `tally allowance revoke --purpose issue --asset ASSET --spender ADDRESS`.",
			owner, describe.Count(uint64(len(spenders)), "allowance", "allowances"), effect, firstLines(spenders))
	}
	return err
}
