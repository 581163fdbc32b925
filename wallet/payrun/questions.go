package payrun

import (
	"context"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/csvfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/payfile"
)

// maxListedAssets limits the search for a payer's deposit assets, because any issuer can lengthen the list of assets.
const maxListedAssets = 1000

// Questions returns a file's questions, after looking up the payer's deposits if they matter.
func Questions(ctx context.Context, node *client.Client, payer crypto.Address, file *payfile.File, totals payfile.ExpectedTotals) (_ []csvfile.Problem, err error) {
	var deposits payfile.Deposits
	if len(file.ByCurrency) > 0 {
		if deposits, err = depositsOf(ctx, node, payer); err != nil {
			return nil, fmt.Errorf("list the payer's deposit assets: %w", err)
		}
	}
	return file.Questions(totals, deposits), nil
}

// depositsOf includes a deposit asset that the payer has chosen, so that the result does not change when its balance is zero.
func depositsOf(ctx context.Context, node *client.Client, payer crypto.Address) (d payfile.Deposits, err error) {
	page, err := node.Assets(ctx, wire.Page{Limit: maxListedAssets})
	if err != nil {
		return d, err
	}
	d.Truncated = page.Next != nil
	all := slices.DeleteFunc(page.Items, func(a wire.Asset) bool { return ledger.AssetFlags(a.Flags)&ledger.FlagDeposit == 0 })
	if len(all) == 0 {
		return d, nil
	}
	choices, err := node.DepositChoices(ctx, payer)
	if d.Hidden = client.IsNotPermitted(err); err != nil && !d.Hidden {
		return d, err
	}
	for _, listed := range all {
		if !d.Hidden && !slices.ContainsFunc(choices, func(c wire.DepositChoice) bool { return c.Asset == listed.Asset }) {
			if balance, err := node.Balance(ctx, payer, listed.Asset, nil); err != nil {
				return d, err
			} else if *balance == (wire.Balance{}) {
				continue
			}
		}
		asset, err := findAsset(ctx, node, listed.Asset.String())
		if err != nil {
			return d, err
		}
		d.Assets = append(d.Assets, asset)
	}
	return d, nil
}
