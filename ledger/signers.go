package ledger

import (
	"slices"

	"github.com/tallystick/tallystick/crypto"
)

// NeededSigners returns the signers without which the account at address `self` would fall below its threshold.
// Programs that collect signatures use it to apply the ledger's rule. ok is false if all signers together do
// not reach the threshold, or if the authority is invalid. The signers can be in any order.
func (a *Authority) NeededSigners(self crypto.Address, signers []crypto.Address) (needed []crypto.Address, ok bool) {
	keys := slices.DeleteFunc(slices.Clone(signers), func(s crypto.Address) bool { return a.weight(self, s) == 0 })
	slices.SortFunc(keys, crypto.Address.Compare)
	keys = slices.Compact(keys)
	var marked [MaxSignatures]bool
	if account := (Account{Authority: *a}); a.check() != nil || !account.markNeeded(self, keys, &marked) {
		return nil, false
	}
	for i, key := range keys {
		if marked[i] {
			needed = append(needed, key)
		}
	}
	return needed, true
}
