package feed

import (
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Filter selects receipts and block-level events. Every condition that is set must match; nil conditions are
// ignored. The zero Filter selects everything.
//
// Within a receipt, the conditions match independently: one event may name the
// account and another the asset. A block-level event must meet all conditions
// on its own.
type Filter struct {
	// Account matches the sender, or a party to an event (ledger.Event.Parties):
	// an account, a member or a hold.
	Account *crypto.Address
	// Asset matches the asset of an event.
	Asset *crypto.Address
	// Member matches if the member itself is involved, or if it sponsors an involved account as of the block's
	// end.
	Member *crypto.Address
	// Reference matches the sender-supplied reference of an event
	// (wire.SameReference).
	Reference *string
}

// everything reports whether the filter has no conditions.
func (f *Filter) everything() bool { return *f == Filter{} }

// Subject returns the filter's most selective condition that an index can look up. ok is false if it has none.
func (f *Filter) Subject() (s Subject, ok bool) {
	switch {
	case f.Reference != nil:
		s.Reference = *f.Reference
	case f.Account != nil:
		s.Account = f.Account
	case f.Asset != nil:
		s.Asset = f.Asset
	default:
		return s, false
	}
	return s, true
}

// partiesOf calls yield with the accounts, members and holds that an event
// involves, possibly with duplicates.
func partiesOf(e *ledger.Event, yield func(crypto.Address)) {
	for _, a := range e.Parties() {
		if !a.IsZero() {
			yield(a)
		}
	}
}

// Filter.chooses reports whether one event matches the filter. The argument m is required if the filter names a
// member.
func (f *Filter) chooses(e *ledger.Event, m *members) bool {
	var account, member bool
	partiesOf(e, func(a crypto.Address) {
		account = account || f.Account != nil && a == *f.Account
		member = member || f.Member != nil && (a == *f.Member || m.of[a] == *f.Member)
	})
	return (f.Account == nil || account) && (f.Member == nil || member) &&
		(f.Asset == nil || e.Asset == *f.Asset) && (f.Reference == nil || wire.SameReference(e.SenderReference(), *f.Reference))
}
