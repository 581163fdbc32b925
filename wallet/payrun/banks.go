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
// second one, must therefore not pay a bill again. The search treats such an earlier payment as if it had the row's asset.

// inRowAsset returns an earlier payment's leg in the asset of the rows that it resembles, if the two assets have the same
// reserve asset. Otherwise it returns the leg unchanged. It calls the node only if the asset is the one difference.
func (s *search) inRowAsset(ctx context.Context, leg ledger.Leg) (ledger.Leg, error) {
	if len(s.assets) == 1 && s.assets[0] == leg.Asset {
		return leg, nil
	}
	isIdentical := func(leg ledger.Leg) bool { return s.identical()[normal(leg)] }
	for _, matches := range []func(ledger.Leg) bool{isIdentical, s.resembles} {
		if matches(leg) {
			return leg, nil
		}
		for _, asset := range s.assets {
			other := leg
			if other.Asset = asset; !matches(other) {
				continue
			}
			if same, err := s.sameReserveAsset(ctx, asset, leg.Asset); err != nil {
				return leg, fmt.Errorf("check whether a payment in the asset %s is a duplicate: %w", leg.Asset, err)
			} else if same {
				return other, nil
			}
		}
	}
	return leg, nil
}

// sameReserveAsset reports whether both assets are deposit assets, and have the same reserve asset.
func (s *search) sameReserveAsset(ctx context.Context, a, b crypto.Address) (bool, error) {
	first, err := s.reserveAsset(ctx, a)
	if err != nil || first.IsZero() {
		return false, err
	}
	second, err := s.reserveAsset(ctx, b)
	return err == nil && first == second, err
}

// reserveAsset returns the reserve asset of a deposit asset, and zero for any other address.
func (s *search) reserveAsset(ctx context.Context, address crypto.Address) (crypto.Address, error) {
	if reserveAsset, known := s.reserveAssets[address]; known {
		return reserveAsset, nil
	}
	var reserveAsset crypto.Address
	asset, err := s.node.Asset(ctx, address.String())
	switch e, is := errors.AsType[*client.Error](err); {
	case is && e.Name == client.NameNotFound: // a draft can name any address
	case err != nil:
		return reserveAsset, err
	case ledger.AssetFlags(asset.Flags)&ledger.FlagDeposit != 0:
		deposit, err := s.node.DepositAsset(ctx, address)
		if err != nil {
			return reserveAsset, err
		}
		reserveAsset = deposit.ReserveAsset
	}
	s.reserveAssets[address] = reserveAsset
	return reserveAsset, nil
}
