package payrun

import (
	"context"
	"errors"
	"fmt"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Deposit assets with the same reserve asset are the same money to a payee. A payer that changes its bank, or pays from a
// second one, must therefore not pay a bill again. Rows and earlier payments are compared in their canonical asset, which is
// the first such deposit asset that was resolved. Any other asset, including the reserve asset, is its own canonical asset.

// assetMap has the resolved assets. It is nil if no row has a deposit asset, so that no other asset needs to be resolved.
type assetMap map[crypto.Address]resolvedAsset

type resolvedAsset struct {
	canonical    crypto.Address
	reserveAsset crypto.Address // zero unless the asset is a deposit asset
}

// resolveAssets returns the assetMap for the rows of a plan. After an error, it lacks some of their assets.
func resolveAssets(ctx context.Context, node Node, p Plan) (assetMap, error) {
	m := assetMap{}
	for row := range p.Rows {
		if err := m.resolve(ctx, node, p.leg(row)); err != nil {
			return m, err
		}
	}
	for _, asset := range m {
		if !asset.reserveAsset.IsZero() {
			return m, nil
		}
	}
	return nil, nil
}

// resolve adds the assets of some legs.
func (m assetMap) resolve(ctx context.Context, node Node, legs ...ledger.Leg) error {
	for _, leg := range legs {
		if _, known := m[leg.Asset]; known || m == nil {
			continue
		}
		reserveAsset, err := reserveAssetOf(ctx, node, leg.Asset)
		if err != nil {
			return fmt.Errorf("check whether a payment in the asset %s is a duplicate: %w", leg.Asset, err)
		}
		m[leg.Asset] = m.entryFor(leg.Asset, reserveAsset)
	}
	return nil
}

func (m assetMap) entryFor(asset, reserveAsset crypto.Address) resolvedAsset {
	if !reserveAsset.IsZero() {
		for _, other := range m {
			if other.reserveAsset == reserveAsset {
				return other
			}
		}
	}
	return resolvedAsset{asset, reserveAsset}
}

// canonical returns a leg in its canonical asset. The result is only for comparisons, and must never be signed.
func (m assetMap) canonical(leg ledger.Leg) ledger.Leg {
	if asset, known := m[leg.Asset]; known {
		leg.Asset = asset.canonical
	}
	return leg
}

// payment returns the payment of a leg, without a message ID or an invoice text.
func (m assetMap) payment(leg ledger.Leg) payment {
	return payment{Leg: m.canonical(leg), signedAsset: leg.Asset}
}

// digests returns the digests that a journal's header can have for a leg: one for each asset with its canonical asset.
func (m assetMap) digests(leg ledger.Leg) []string {
	digests := []string{legDigest(leg)}
	for address, asset := range m {
		if other := leg; address != leg.Asset && asset == m[leg.Asset] {
			other.Asset = address
			digests = append(digests, legDigest(other))
		}
	}
	return digests
}

// reserveAssetOf returns the reserve asset of a deposit asset, and zero for any other address.
func reserveAssetOf(ctx context.Context, node Node, address crypto.Address) (crypto.Address, error) {
	asset, err := node.Asset(ctx, address.String())
	if e, is := errors.AsType[*client.Error](err); is && e.Name == client.NameNotFound { // a draft can name any address
		return crypto.Address{}, nil
	}
	if err != nil || ledger.AssetFlags(asset.Flags)&ledger.FlagDeposit == 0 {
		return crypto.Address{}, err
	}
	deposit, err := node.DepositAsset(ctx, address)
	if err != nil {
		return crypto.Address{}, err
	}
	return deposit.ReserveAsset, nil
}
