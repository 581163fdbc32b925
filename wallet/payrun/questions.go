package payrun

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/csvfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/payfile"
)

// maxListedAssets limits the search for a payer's deposit assets, because any issuer can lengthen the list of assets.
const maxListedAssets = 1000

// Questions returns what the user must decide before a valid file starts a run or a draft: the asset for a currency in
// which the payer may have a deposit, and whether a line above the header is a payment. Expected totals answer the latter.
func Questions(ctx context.Context, node *client.Client, payer crypto.Address, file *payfile.File, totals ExpectedTotals) ([]csvfile.Problem, error) {
	var questions []csvfile.Problem
	if len(totals) == 0 {
		questions = slices.Clone(file.AboveHeader)
	}
	if len(file.ByCurrency) == 0 {
		return questions, nil
	}
	d, err := depositsOf(ctx, node, payer)
	if err != nil {
		return nil, fmt.Errorf("list the payer's deposit assets: %w", err)
	}
	for _, asset := range file.ByCurrency {
		if cause := d.question(asset); cause != "" {
			questions = append(questions, csvfile.Problem{Cause: cause})
		}
	}
	return questions, nil
}

// deposits are the deposit assets that a payer may have.
type deposits struct {
	assets    []payfile.Asset
	hidden    bool // the API key cannot read the payer, so assets has every deposit asset
	truncated bool // the network may have further deposit assets
}

// depositsOf includes a deposit asset that the payer has chosen, so that the result does not change when its balance is zero.
func depositsOf(ctx context.Context, node *client.Client, payer crypto.Address) (d deposits, err error) {
	page, err := node.Assets(ctx, wire.Page{Limit: maxListedAssets})
	if err != nil {
		return d, err
	}
	d.truncated = page.Next != nil
	all := slices.DeleteFunc(page.Items, func(a wire.Asset) bool { return ledger.AssetFlags(a.Flags)&ledger.FlagDeposit == 0 })
	if len(all) == 0 {
		return d, nil
	}
	choices, err := node.DepositChoices(ctx, payer)
	if d.hidden = client.IsNotPermitted(err); err != nil && !d.hidden {
		return d, err
	}
	for _, listed := range all {
		if !d.hidden && !slices.ContainsFunc(choices, func(c wire.DepositChoice) bool { return c.Asset == listed.Asset }) {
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
		d.assets = append(d.assets, asset)
	}
	return d, nil
}

// question asks for --asset if a file that names only the symbol of an asset may mean a deposit. Otherwise it returns "".
func (d deposits) question(named payfile.Asset) string {
	var symbols []string
	for _, asset := range d.assets {
		if asset != named && asset.Denotes(named.Symbol) {
			symbols = append(symbols, asset.Symbol)
		}
	}
	ask := func(finding string) string {
		return fmt.Sprintf("the file names only the currency %s, and %s: pass --asset with the asset to pay from, which can also be %[1]s itself",
			named.Symbol, finding)
	}
	switch {
	case symbols != nil && !d.hidden:
		return ask("the payer has a deposit in " + strings.Join(symbols, " and "))
	case symbols != nil:
		return ask("this API key cannot see whether the payer has a deposit in that currency")
	case d.truncated:
		return ask("the network has too many assets to check whether the payer has a deposit in that currency")
	}
	return ""
}
