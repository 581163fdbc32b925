package approvals

import (
	"errors"
	"strings"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// maxAssetChoices is the length of the payment form's list of assets. Any issuer can create assets, so no page reads
// all of them.
const maxAssetChoices = 100

// loadAssetChoices sets Assets, unless the network has too many.
func (p *page) loadAssetChoices() {
	list, err := p.Node.Assets(p.Request.Context(), wire.Page{Limit: maxAssetChoices})
	if err != nil {
		p.loadError = err
	} else if list.Next == nil {
		p.Assets = list.Items
	}
}

// findAsset returns the asset with a symbol or address. It returns nil if there is none, or after setting loadError.
func (p *page) findAsset(name string) *wire.Asset {
	if address, err := crypto.ParseAddress(name); err == nil {
		name = address.String()
	} else if name = strings.ToUpper(name); !ledger.ValidSymbol(name) {
		return nil
	}
	if asset, cached := p.assets[name]; cached || p.assetsFailed {
		return asset
	}
	p.assets[name] = nil
	asset, err := p.Node.Asset(p.Request.Context(), name)
	switch e, is := errors.AsType[*client.Error](err); {
	case is && e.Name == client.NameNotFound:
	case err != nil:
		p.loadError, p.assetsFailed = err, true
	case asset.Decimals <= ledger.MaxDecimals && (asset.Symbol == name || asset.Asset.String() == name):
		p.assets[name] = asset
		p.store.assetNames.Store(asset.Asset, describe.AssetName{Symbol: asset.Symbol, Decimals: asset.Decimals})
	}
	return p.assets[name]
}

// Asset implements describe.Names. An asset's symbol and decimals never change, so if the node fails, Asset returns those
// that an earlier page has read.
func (p *page) Asset(address crypto.Address) (name describe.AssetName, ok bool) {
	asset := p.findAsset(address.String())
	if asset == nil {
		seen, ok := p.store.assetNames.Load(address)
		name, _ = seen.(describe.AssetName)
		return name, ok
	}
	return describe.AssetName{Symbol: asset.Symbol, Decimals: asset.Decimals}, true
}
