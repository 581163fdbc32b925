package ledger

import "github.com/tallystick/tallystick/crypto"

// Holder contains the issuer's controls on one account for a regulated asset. The
// record persists regardless of the account's balance. No record is stored if no
// control is set.
type Holder struct {
	Approved     bool   // the account may receive a restricted asset
	Frozen       bool   // the account may neither spend nor receive a freezable asset
	FrozenAmount Amount // must remain in the available balance; also covers incoming funds
}

// IsZero reports whether no control is set.
func (h Holder) IsZero() bool { return h == Holder{} }

// holderID identifies a holder record.
type holderID struct{ asset, account crypto.Address }

func (h *Holder) fields(v *visitor) {
	v.bool("approved", &h.Approved)
	v.bool("frozen", &h.Frozen)
	v.amountOrZero("frozenAmount", &h.FrozenAmount)
	v.refuse(h.IsZero(), CodeInvalidField)
}

// DecodeHolder decodes a holder's state record. An empty value (an absent key) is the
// zero Holder.
func DecodeHolder(value []byte) (Holder, error) {
	if len(value) == 0 {
		return Holder{}, nil
	}
	return decodeRecord[Holder]("holder", value)
}

func (s *state) holder(asset, account crypto.Address) *cell[holderID, Holder] {
	return s.holderTable.get(s, holderID{asset, account})
}

// setHolder writes a holder record, or deletes it if it is zero.
func (s *state) setHolder(c *cell[holderID, Holder], h Holder) {
	if h.IsZero() {
		s.holderTable.remove(c)
	} else {
		s.holderTable.set(c, h)
	}
}

// mayHold checks that the asset's controls allow an account to receive the asset: the account must be approved
// and not frozen, checked in that order. The issuer needs no approval. The asset must exist. The holder record
// is read only if the asset's flags require it.
func (s *state) mayHold(asset, account crypto.Address) Code {
	c := s.asset(asset)
	if c.value.Flags&(FlagRestricted|FlagFreezable) == 0 {
		return Applied
	}
	a := &c.value
	h := s.holder(asset, account)
	switch {
	case a.Flags&FlagRestricted != 0 && !h.value.Approved && account != a.Issuer:
		return CodeRecipientNotApproved
	case h.value.Frozen && !a.Status.Retired():
		return CodeRecipientFrozen
	}
	return Applied
}

// mayPayHeld checks that an account's held funds can be paid out, which requires that the issuer has not frozen
// the holder. A frozen amount applies only to the available balance, so it is ignored here.
func (s *state) mayPayHeld(asset, account crypto.Address) Code {
	if s.asset(asset).value.Flags&FlagFreezable != 0 && s.holder(asset, account).value.Frozen {
		return CodeSourceFrozen
	}
	return Applied
}

// maySpend checks that the asset's controls allow an account to spend amount from its available balance. It
// first checks that the holder is not frozen, and then that the frozen amount would remain in the balance. It
// does not debit the account, and reads the balance only if an amount is frozen.
//
// Freezes do not apply to a retired asset, because they could never be lifted and the
// remaining units can only be redeemed or clawed back by the issuer.
func (s *state) maySpend(asset, account crypto.Address, amount Amount) Code {
	c := s.asset(asset)
	if c.value.Flags&FlagFreezable == 0 || c.value.Status.Retired() {
		return Applied
	}
	h := s.holder(asset, account)
	switch {
	case h.value.Frozen:
		return CodeSourceFrozen
	case h.value.FrozenAmount.IsZero():
		return Applied
	}
	left, ok := s.balance(account, asset).value.Available.Sub(amount)
	switch {
	case !ok:
		return CodeInsufficientBalance
	case left.Cmp(h.value.FrozenAmount) < 0:
		return CodeBalanceFrozen
	}
	return Applied
}
