package consequence

import (
	"time"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/clearsign"
)

func (c *checker) grant(owner crypto.Address, op *ledger.GrantAllowance) {
	if now := time.Now().UTC(); expiresInFirstPeriod(op, now) {
		c.warn("the allowance expires in %s, before its first period ends",
			clearsign.RoundDuration(time.Unix(int64(op.Expiry), 0).Sub(now)))
	}
	c.check("earlier spending already uses up this allowance", func() error { return c.earlierSpending(owner, op) })
}

// expiresInFirstPeriod reports whether a periodic allowance that starts now, in UTC, would end without renewing.
func expiresInFirstPeriod(op *ledger.GrantAllowance, now time.Time) bool {
	start := ledger.UnixTime(now.Unix())
	end := start + ledger.UnixTime(op.Period)
	if op.Monthly {
		end = ledger.UnixTime(time.Date(now.Year(), now.Month()+1, 1, 0, 0, 0, 0, time.UTC).Unix())
	}
	return start < op.Expiry && op.Expiry <= end
}

// earlierSpending warns if the amount that was spent under a periodic allowance uses up its replacement.
func (c *checker) earlierSpending(owner crypto.Address, op *ledger.GrantAllowance) error {
	next := ledger.Allowance{Owner: owner, AllowanceTerms: ledger.AllowanceTerms(*op)}
	old, err := c.node.Allowance(c.ctx, next.ID())
	if isNotFound(err) {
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
		"To grant the whole amount now, first run `tally allowance revoke`.", effect,
		clearsign.Online(c.ctx, c.node).Quantity(op.Purpose, old.Spent, op.Asset))
	return nil
}

// handover reports the allowances to issue or control the asset that a change of issuer makes dormant or revives.
func (c *checker) handover(issuer crypto.Address, op *ledger.ChangeIssuer) {
	c.check("the old issuer leaves dormant allowances", func() error {
		return c.issuerAllowances("", issuer, op.Asset, "will be dormant, and usable again if the asset is handed back")
	})
	c.checkHarm(SurvivingAllowances, "the new issuer has dormant allowances", func() error {
		return c.issuerAllowances(SurvivingAllowances, op.To, op.Asset, "this change makes usable again")
	})
}

func (c *checker) issuerAllowances(h Harm, owner, asset crypto.Address, effect string) error {
	list, err := c.node.Allowances(c.ctx, wire.AllowanceFilter{Owner: &owner}) // at most ledger.MaxAllowances
	var spenders []string
	for _, a := range list {
		if a.Purpose != ledger.PurposePay && a.Record().Asset == asset {
			spenders = append(spenders, "spender "+a.Spender.String()+", purpose "+string(a.Purpose))
		}
	}
	if len(spenders) > 0 {
		c.harm(h, "%s has granted %s to issue or control this asset, which %s:\n%s\n"+
			"That account should revoke each with `tally allowance revoke --purpose PURPOSE --asset ASSET --spender ADDRESS`.",
			owner, describe.Count(uint64(len(spenders)), "allowance", "allowances"), effect, firstLines(spenders))
	}
	return err
}
