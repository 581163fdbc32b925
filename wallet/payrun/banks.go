package payrun

import (
	"context"
	"errors"
	"fmt"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/wallet/payfile"
)

// A reserve asset and all its deposit assets are the same money to a payee, so a bill that was paid in one of them must not be
// paid again in another. Rows and earlier payments are therefore compared in their canonical asset, which is Asset.Money.

// assetMap has the canonical asset of each resolved asset.
type assetMap map[crypto.Address]crypto.Address

// resolveAssets returns the assetMap for the rows of a plan. After an error, it lacks some of their assets.
func resolveAssets(ctx context.Context, node Node, p Plan) (assetMap, error) {
	m := assetMap{}
	for row := range p.Rows {
		if err := m.resolve(ctx, node, p.leg(row)); err != nil {
			return m, err
		}
	}
	return m, nil
}

// resolve adds the assets of some legs.
func (m assetMap) resolve(ctx context.Context, node Node, legs ...ledger.Leg) error {
	for _, leg := range legs {
		if _, known := m[leg.Asset]; known {
			continue
		}
		switch asset, err := findAsset(ctx, node, leg.Asset.String()); {
		case errors.Is(err, payfile.ErrUnknownAsset): // a draft can name any address
			m[leg.Asset] = leg.Asset
		case err != nil:
			return fmt.Errorf("check whether a payment in the asset %s is a duplicate: %w", leg.Asset, err)
		default:
			m[leg.Asset] = asset.Money()
		}
	}
	return nil
}

// canonical returns a leg in its canonical asset. The result is only for comparisons, and must never be signed.
func (m assetMap) canonical(leg ledger.Leg) ledger.Leg {
	if asset, known := m[leg.Asset]; known {
		leg.Asset = asset
	}
	return leg
}

// digests returns the digests that a journal's header can have for a leg: one for each asset with its canonical asset.
func (m assetMap) digests(leg ledger.Leg) []string {
	digests := []string{legDigest(leg)}
	for address, canonical := range m {
		if other := leg; address != leg.Asset && canonical == m[leg.Asset] {
			other.Asset = address
			digests = append(digests, legDigest(other))
		}
	}
	return digests
}
