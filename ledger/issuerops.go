package ledger

import "github.com/tallystick/tallystick/crypto"

// RetireAsset permanently retires an asset. The remaining units can only be redeemed or
// clawed back. Only the issuer may send it.
type RetireAsset struct {
	Asset crypto.Address `json:"asset"`
}

func (o *RetireAsset) fields(v *visitor) {
	v.address("asset", &o.Asset)
}

// ChangeIssuer makes To the issuer of an asset. Only the issuer may send it,
// and To must authorise it.
type ChangeIssuer struct {
	Asset crypto.Address `json:"asset"`
	To    crypto.Address `json:"to"` // must differ from the sender
}

func (o *ChangeIssuer) fields(v *visitor) {
	v.address("asset", &o.Asset)
	v.address("to", &o.To)
	v.refuse(v.body != nil && o.To == v.body.Sender, CodeInvalidField)
}

// apply checks, in order: the asset, issuer, retirement, that it is not the settlement
// asset, pause and holds.
func (o *RetireAsset) apply(s *state, b *Body) Code {
	c, code := s.administered(o.Asset, b.Sender, 0, 0)
	switch {
	case code != Applied:
		return code
	case o.Asset == s.net.Settlement:
		return CodeSettlementAsset
	case c.value.Status.paused():
		return CodeAssetPaused
	case c.value.Holds > 0:
		return CodeAssetHasHolds
	}
	return s.step(c, EventAssetRetired, CodeAssetRetired)
}

func (o *ChangeIssuer) authorisers(crypto.Address) []crypto.Address { return []crypto.Address{o.To} }

// apply checks, in order: the asset, issuer, retirement, that the new issuer may act,
// and that it may issue. A pause stays in effect, and the new issuer can lift it.
// Approvals do not change, so the old issuer of a restricted asset now needs an
// approval like any other holder.
func (o *ChangeIssuer) apply(s *state, b *Body) Code {
	c, code := s.administered(o.Asset, b.Sender, 0, 0)
	if code != Applied {
		return code
	}
	if code := s.paying(o.To); code != Applied {
		return CodeNewIssuerInactive
	}
	if code := s.mayIssue(o.To); code != Applied {
		return code
	}
	s.assetTable.edit(c).Issuer = o.To
	s.emit(Event{Type: EventIssuerChanged, Asset: o.Asset, Account: o.To})
	return Applied
}

// administered returns the asset if sender is its issuer, it has the given flag, and it
// is not retired. It returns lacking if the flag is missing.
func (s *state) administered(asset, sender crypto.Address, flag AssetFlags, lacking Code) (*cell[crypto.Address, Asset], Code) {
	c, code := s.issued(asset, sender)
	switch {
	case code != Applied:
		return nil, code
	case c.value.Flags&flag != flag:
		return nil, lacking
	case c.value.Status.retired():
		return nil, CodeAssetRetired
	}
	return c, Applied
}

// mayIssue checks that the account may be an asset's issuer. On a network with members
// and the admitted policy, its sponsor must be an active member with the issuer role.
// On other networks, any account may.
func (s *state) mayIssue(account crypto.Address) Code {
	if s.params.AccountPolicy != PolicyAdmitted {
		return Applied
	}
	list := s.memberListTable.get(s, single{})
	if len(list.value.members) == 0 {
		return Applied // a network with a fixed validator set
	}
	c := s.account(account)
	if c.value.Member.IsZero() {
		return CodeNotIssuerMember
	}
	m := s.member(c.value.Member)
	if m.value.Status != MemberActive || !m.value.Roles.Has(RoleIssuer) {
		return CodeNotIssuerMember
	}
	return Applied
}
