package ledger

import "github.com/tallystick/tallystick/crypto"

// FreezeHolder prevents an account from spending and receiving a freezable asset. Only
// the issuer may send it.
type FreezeHolder struct {
	Asset     crypto.Address `json:"asset"`
	Account   crypto.Address `json:"account"`
	Reference string         `json:"reference,omitempty"` // the reason; at most MaxReferenceBytes
}

func (o *FreezeHolder) fields(v *visitor) {
	v.address("asset", &o.Asset)
	v.address("account", &o.Account)
	v.reference(&o.Reference)
}

// UnfreezeHolder reverses FreezeHolder. Only the issuer may send it.
type UnfreezeHolder struct {
	Asset     crypto.Address `json:"asset"`
	Account   crypto.Address `json:"account"`
	Reference string         `json:"reference,omitempty"`
}

func (o *UnfreezeHolder) fields(v *visitor) {
	v.address("asset", &o.Asset)
	v.address("account", &o.Account)
	v.reference(&o.Reference)
}

// FreezeBalance sets how much of an account's available balance of a freezable asset
// cannot be spent. The amount replaces the previous one. It may exceed the balance, in
// which case it also freezes incoming funds. Only the issuer may send it.
type FreezeBalance struct {
	Asset     crypto.Address `json:"asset"`
	Account   crypto.Address `json:"account"`
	Amount    Amount         `json:"amount"` // 0 removes the freeze
	Reference string         `json:"reference,omitempty"`
}

func (o *FreezeBalance) fields(v *visitor) {
	v.address("asset", &o.Asset)
	v.address("account", &o.Account)
	v.amountOrZero("amount", &o.Amount)
	v.reference(&o.Reference)
}

// apply checks, in order: the asset, issuer, flag, retirement, account and existing
// freeze.
func (o *FreezeHolder) apply(s *state, b *Body) Code {
	return s.regulate(b.Sender, FlagFreezable, CodeNotFreezable, func(h *Holder) { h.Frozen = true }, CodeHolderFrozen,
		Event{Type: EventHolderFrozen, Asset: o.Asset, Account: o.Account, Reference: o.Reference})
}

// apply performs the same checks as FreezeHolder.apply.
func (o *UnfreezeHolder) apply(s *state, b *Body) Code {
	return s.regulate(b.Sender, FlagFreezable, CodeNotFreezable, func(h *Holder) { h.Frozen = false }, CodeHolderNotFrozen,
		Event{Type: EventHolderUnfrozen, Asset: o.Asset, Account: o.Account, Reference: o.Reference})
}

// apply checks, in order: the asset, issuer, flag, retirement, account, and that the
// frozen amount changes.
func (o *FreezeBalance) apply(s *state, b *Body) Code {
	return s.regulate(b.Sender, FlagFreezable, CodeNotFreezable, func(h *Holder) { h.FrozenAmount = o.Amount }, CodeFrozenUnchanged,
		Event{Type: EventBalanceFrozen, Asset: o.Asset, Account: o.Account, Amount: o.Amount, Reference: o.Reference})
}
