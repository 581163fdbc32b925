package payrun

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/payfile"
)

// ReadFile calls read with options that look assets up on the node. A failure of the node takes precedence over read's error.
func ReadFile(ctx context.Context, node *client.Client, o payfile.Options, read func(payfile.Options) (*payfile.File, error)) (*payfile.File, error) {
	var unanswered, unlisted error
	symbols := sync.OnceValues(func() (set map[string]bool, complete bool) {
		page, err := node.Assets(ctx, wire.Page{}) // only one page, because any issuer can lengthen the list
		if unlisted = err; err != nil {
			return nil, false // the reader then treats every symbol as possible
		}
		set = map[string]bool{}
		for _, asset := range page.Items {
			set[asset.Symbol] = true
		}
		return set, page.Next == nil
	})
	o.IsSymbol = func(text string) (is, known bool) {
		set, complete := symbols()
		return set[text], set[text] || complete
	}
	o.Asset = func(name string) (payfile.Asset, error) {
		asset, err := findAsset(ctx, node, name)
		if !errors.Is(err, payfile.ErrUnknownAsset) {
			unanswered = err
		}
		return asset, err
	}
	file, err := read(o)
	if unlisted != nil && err == nil {
		file.Notes = append(file.Notes, fmt.Sprintf("Check that no unknown column names another asset, "+
			"because the node did not list the assets: %v.", unlisted))
	}
	return file, cmp.Or(unanswered, err)
}

// findAsset resolves a symbol or an address. The error wraps payfile.ErrUnknownAsset if the network has no such asset.
func findAsset(ctx context.Context, node Node, name string) (payfile.Asset, error) {
	asset, err := node.Asset(ctx, name)
	if e, is := errors.AsType[*client.Error](err); is && e.Name == client.NameNotFound {
		return payfile.Asset{}, fmt.Errorf("%w: %s", payfile.ErrUnknownAsset, e.Message)
	} else if err != nil {
		return payfile.Asset{}, err
	}
	found := payfile.Asset{Address: asset.Asset, Symbol: asset.Symbol, Decimals: asset.Decimals}
	if ledger.AssetFlags(asset.Flags)&ledger.FlagDeposit == 0 {
		return found, nil
	}
	deposit, err := node.DepositAsset(ctx, asset.Asset)
	if err != nil {
		return payfile.Asset{}, err
	}
	reserve, err := node.Asset(ctx, deposit.ReserveAsset.String())
	if err != nil {
		return payfile.Asset{}, err
	}
	found.Reserve, found.ReserveSymbol = reserve.Asset, reserve.Symbol
	return found, nil
}
