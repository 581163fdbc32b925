package ledger

import "github.com/tallystick/tallystick/crypto"

// ApproveHolder lets an account receive a restricted asset. Only the issuer may
// send it.
type ApproveHolder struct {
	Asset   crypto.Address `json:"asset"`
	Account crypto.Address `json:"account"`
}

func (o *ApproveHolder) fields(v *visitor) {
	v.address("asset", &o.Asset)
	v.address("account", &o.Account)
}

// RevokeHolder revokes an approval. The account keeps its balance, which can still be
// sent, redeemed or clawed back. Only the issuer may send it.
type RevokeHolder struct {
	Asset   crypto.Address `json:"asset"`
	Account crypto.Address `json:"account"`
}

func (o *RevokeHolder) fields(v *visitor) {
	v.address("asset", &o.Asset)
	v.address("account", &o.Account)
}

// apply checks, in order: the asset, issuer, flag, retirement, account and existing
// approval. The issuer may approve itself, which takes effect after a change of issuer.
func (o *ApproveHolder) apply(s *state, b *Body) Code {
	return s.regulate(b.Sender, FlagRestricted, CodeNotRestricted, func(h *Holder) { h.Approved = true }, CodeHolderApproved,
		Event{Type: EventHolderApproved, Asset: o.Asset, Account: o.Account})
}

// apply performs the same checks as ApproveHolder.apply.
func (o *RevokeHolder) apply(s *state, b *Body) Code {
	return s.regulate(b.Sender, FlagRestricted, CodeNotRestricted, func(h *Holder) { h.Approved = false }, CodeHolderNotApproved,
		Event{Type: EventHolderRevoked, Asset: o.Asset, Account: o.Account})
}

// regulate applies change to the holder record for the event's asset and account. The
// asset must have the given flag, and the account must exist and not be closed. It
// returns already if the record would not change.
func (s *state) regulate(sender crypto.Address, flag AssetFlags, lacking Code, change func(*Holder), already Code, e Event) Code {
	if _, code := s.administered(e.Asset, sender, flag, lacking); code != Applied {
		return code
	}
	if a := s.account(e.Account); !a.present || a.value.Status == StatusClosed {
		return CodeUnknownHolder
	}
	c := s.holder(e.Asset, e.Account)
	changed := c.value
	if change(&changed); changed == c.value {
		return already
	}
	s.setHolder(c, changed)
	s.emit(e)
	return Applied
}
