package index

import (
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// EachBalanceAt calls visit for each asset above the address `after` that an account has held at any retained height,
// in address order, until visit returns false. The balance is the one after the block at height, and can be zero.
func (x *Index) EachBalanceAt(account, after crypto.Address, height ledger.Height, visit func(HeldAsset) bool) (err error) {
	defer x.watch(&err)
	return x.eachSuffix(key(spaceBalance, account[:]), after, func(asset crypto.Address) (bool, error) {
		b, err := x.BalanceAt(account, asset, height)
		return err == nil && visit(HeldAsset{asset, b}), err
	})
}
