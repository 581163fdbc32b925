package index

import (
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// balancesAt returns an account's nonzero balances.
func balancesAt(x *Index, account crypto.Address, height ledger.Height) (held []HeldAsset, err error) {
	err = x.EachBalanceAt(account, crypto.Address{}, height, func(h HeldAsset) bool {
		if !h.Balance.IsZero() {
			held = append(held, h)
		}
		return true
	})
	return held, err
}
