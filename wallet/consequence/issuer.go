package consequence

import (
	"fmt"
	"strings"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/clearsign"
)

// maxAssets is the number of assets that are searched for an issuer. The state has no index of assets by issuer.
const maxAssets = 1000

// firstAssets returns up to maxAssets assets. If the ledger has more, it also returns an error.
func (c *checker) firstAssets() ([]wire.Asset, error) {
	page, err := c.node.Assets(c.ctx, wire.Page{Limit: maxAssets})
	if err != nil {
		return nil, err
	}
	if page.Next != nil {
		err = fmt.Errorf("only the first %d assets were checked; `tally asset list --json` shows every issuer", len(page.Items))
	}
	return page.Items, err
}

func (c *checker) closing(account crypto.Address) error {
	assets, err := c.firstAssets()
	var outstanding, empty []string
	for _, a := range assets {
		if a.Issuer != account {
			continue
		}
		name := fmt.Sprintf("%s (%s), supply %s", a.Symbol, a.Asset, client.FormatDecimal(a.Supply, a.Decimals))
		if !a.Supply.IsZero() {
			outstanding = append(outstanding, name+": "+withoutIssuer(a.Status))
		} else if !isRetired(a.Status) {
			empty = append(empty, name+": it can never be issued again")
		}
	}
	if lines := append(outstanding, empty...); len(lines) > 0 {
		c.warn("closing %s leaves these assets without an issuer, permanently:\n%s\n"+
			"First redeem the whole supply, or hand over an asset that is not retired with `tally asset issuer`.",
			account, firstLines(lines))
	}
	return err
}

func isRetired(status string) bool { return strings.HasPrefix(status, ledger.AssetRetired.String()) }

// withoutIssuer describes what happens to the units of an asset whose issuer can never act again.
func withoutIssuer(status string) string {
	switch {
	case isRetired(status):
		return "it is retired, so its units can never move or be redeemed"
	case status == ledger.AssetPaused.String(), status == ledger.AssetPausedByBoth.String():
		return "its issuer has paused it, so its units can never move or be redeemed"
	}
	return "its units can never be redeemed, and no holder can be unfrozen or approved"
}

func (c *checker) money(amount ledger.Amount, asset crypto.Address) string {
	return clearsign.Online(c.ctx, c.node).Quantity(amount, asset)
}

func (c *checker) freezing(op *ledger.FreezeBalance) error {
	balance, err := c.node.Balance(c.ctx, op.Account, op.Asset, nil)
	if err != nil || balance.Held.IsZero() {
		return err
	}
	if holder, err := c.node.Holder(c.ctx, op.Asset, op.Account); err == nil && holder.Frozen {
		return nil // no capture is possible
	}
	c.warn("this freeze does not cover the %s that the account has on hold, which can still leave by a capture.\n"+
		"To stop captures too, run `tally asset freeze %s %s`.", c.money(balance.Held, op.Asset), op.Asset, op.Account)
	return nil
}

// clawback points to the holds if the clawback takes the whole available balance or more.
func (c *checker) clawback(op *ledger.Clawback) error {
	balance, err := c.node.Balance(c.ctx, op.From, op.Asset, nil)
	if err == nil && !balance.Held.IsZero() && op.Amount.Cmp(balance.Available) >= 0 {
		c.warn("a clawback cannot take the %s that the account has on hold. First end each hold with `tally hold release`.\n"+
			"The explorer lists them at /api/v1/holds?account=%s&asset=%s&status=open\n"+
			"That list also has holds that are payable to the account. Do not release those.",
			c.money(balance.Held, op.Asset), op.From, op.Asset)
	}
	return err
}
