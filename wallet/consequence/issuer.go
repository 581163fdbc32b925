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

// eachAsset visits the ledger's assets until the assessment times out. The state has no index of assets by issuer.
func (c *checker) eachAsset(visit func(wire.Asset)) error {
	for cursor := ""; ; {
		page, err := c.node.Assets(c.ctx, wire.Page{Limit: maxPage, Cursor: cursor})
		if err != nil {
			return err
		}
		for _, a := range page.Items {
			visit(a)
		}
		if page.Next == nil {
			return nil
		}
		cursor = *page.Next
	}
}

func (c *checker) closing(account crypto.Address) error {
	var outstanding, empty []string
	err := c.eachAsset(func(a wire.Asset) {
		if a.Issuer != account {
			return
		}
		supply := client.FormatDecimal(a.Supply, a.Decimals)
		if a.Partial {
			supply = "hidden"
		}
		name := fmt.Sprintf("%s (%s), supply %s", a.Symbol, a.Asset, supply)
		if a.Partial || !a.Supply.IsZero() {
			outstanding = append(outstanding, name+": "+withoutIssuer(a.Status))
		} else if !isRetired(a.Status) {
			empty = append(empty, name+": it can never be issued again")
		}
	})
	if lines := append(outstanding, empty...); len(lines) > 0 {
		c.harm(StrandedAssets, "closing %s leaves these assets without an issuer, permanently:\n%s\n"+
			"First redeem the whole supply, or hand over an asset that is not retired with `tally asset issuer`.",
			account, firstLines(lines))
	}
	return err
}

// retiring finds harm if any unit of the asset is outside the issuer's available balance.
func (c *checker) retiring(address crypto.Address) error {
	asset, err := c.node.Asset(c.ctx, address.String())
	switch {
	case err != nil:
		return err
	case asset.Partial:
		return errBoundKey
	case asset.Supply.IsZero():
		return nil
	}
	own, err := c.node.Balance(c.ctx, asset.Issuer, address, nil)
	if err != nil {
		return err
	}
	if others, ok := asset.Supply.Sub(own.Available); ok && !others.IsZero() {
		c.harm(StrandedAssets, "holders have %s, which they can never transfer once the asset is retired.\n"+
			"To stop transfers reversibly, run `tally asset pause`.", c.money(others, address))
	}
	return nil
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
	return clearsign.Online(c.ctx, c.node).Money(amount, asset)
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
