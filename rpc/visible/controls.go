package visible

import (
	"cmp"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/wire"
)

// This file has the rules for controls, which the package comment describes.

// IsControl reports whether an issuer, a registrar or the members cause events of this type to restrict an account,
// or to lift a restriction.
func IsControl(t ledger.EventType) bool {
	switch t {
	case ledger.EventAccountFrozen, ledger.EventAccountUnfrozen, ledger.EventAccountClosed, ledger.EventHolderRevoked, ledger.EventClawback:
		return true
	}
	return freezesHolder(t)
}

// FreezeKinds are the operations that can be Hidden.
var FreezeKinds = []ledger.Kind{ledger.KindFreezeHolder, ledger.KindUnfreezeHolder, ledger.KindFreezeBalance}

func freezesHolder(t ledger.EventType) bool {
	return t == ledger.EventHolderFrozen || t == ledger.EventHolderUnfrozen || t == ledger.EventBalanceFrozen
}

// Redacted returns an event as it is shown to a party that does not see its whole transaction.
func Redacted(e wire.Event) wire.Event {
	if IsControl(e.Type) {
		e.Reference = ""
	}
	return e
}

// Delegator reports whether one of the key's accounts is the issuer whose delegate approved, revoked, froze or
// unfroze a holder. Such a transaction starts with the use of the issuer's allowance.
func Delegator(b *apikey.Binding, events []wire.Event) bool {
	if len(events) == 0 || events[0].Type != ledger.EventAllowanceUsed || !Any(b, events[0].From) {
		return false
	}
	purpose := ledger.Purpose(events[0].Name)
	return purpose == ledger.PurposeApprove || purpose == ledger.PurposeFreeze || purpose == ledger.PurposeUnfreeze
}

// Holding is an account's relationship to an asset.
type Holding struct {
	Issuer   crypto.Address
	Flags    ledger.AssetFlags
	Approved bool
	Funded   bool // the account has an available or held amount
}

// Freezes reports whether the key sees the issuer's freezes of one of its accounts.
func Freezes(b *apikey.Binding, h Holding) bool {
	return h.Flags&ledger.FlagRestricted == 0 || h.Approved || h.Funded || Any(b, h.Issuer)
}

// Holdings returns an account's current holding of an existing asset. It is called only for a freeze.
type Holdings func(asset, account crypto.Address) (Holding, error)

// ReadHolding reads an account's holding of an existing asset from the ledger's state.
func ReadHolding(state ledger.Reader, asset, account crypto.Address) (Holding, error) {
	a, err1 := read(state, ledger.KeyAsset(asset), ledger.DecodeAsset)
	holder, err2 := read(state, ledger.KeyHolder(asset, account), ledger.DecodeHolder)
	balance, err3 := read(state, ledger.KeyBalance(account, asset), ledger.DecodeBalance)
	return Holding{a.Issuer, a.Flags, holder.Approved, !balance.IsZero()}, cmp.Or(err1, err2, err3)
}

func read[T any](state ledger.Reader, key []byte, decode func([]byte) (T, error)) (record T, err error) {
	value, err := state.Get(key)
	if err != nil {
		return record, err
	}
	return decode(value)
}

// OthersFreeze returns the event in which a transaction freezes or unfreezes a holder, or nil if it has none or the key
// sees the whole transaction. No other transaction can be Hidden.
func OthersFreeze(b *apikey.Binding, sender crypto.Address, events []wire.Event) *wire.Event {
	if seesAll(b, sender, events) {
		return nil
	}
	if i := slices.IndexFunc(events, func(e wire.Event) bool { return freezesHolder(e.Type) }); i >= 0 {
		return &events[i]
	}
	return nil
}

// Hidden reports whether a transaction must be treated as missing, even if the key is a Party.
func Hidden(b *apikey.Binding, holdings Holdings, sender crypto.Address, events []wire.Event) (bool, error) {
	freeze := OthersFreeze(b, sender, events)
	if freeze == nil {
		return false, nil
	}
	return hides(b, holdings, freeze)
}

// BlockEvents returns what the key sees of events that belong to no transaction. A successor's block 0 has freezes.
func BlockEvents(b *apikey.Binding, holdings Holdings, events []wire.Event) (seen []wire.Event, err error) {
	if b == nil {
		return events, nil
	}
	named, _ := Events(b, crypto.Address{}, events)
	for i := range named {
		hidden, err := hides(b, holdings, &named[i])
		if err != nil {
			return nil, err
		}
		if !hidden {
			seen = append(seen, named[i])
		}
	}
	return seen, nil
}

// hides reports whether the event is a freeze that the key must not learn of.
func hides(b *apikey.Binding, holdings Holdings, e *wire.Event) (bool, error) {
	if !freezesHolder(e.Type) {
		return false, nil
	}
	if !Any(b, e.Account) {
		return true, nil
	}
	h, err := holdings(e.Asset, e.Account)
	return err != nil || !Freezes(b, h), err
}

// withoutReference returns a copy of a control's operation without its reference. ok is false if the operation is not
// a control, or cannot have a reference.
func withoutReference(op ledger.Operation) (seen ledger.Operation, ok bool) {
	switch o := op.(type) {
	case *ledger.FreezeAccount:
		return &ledger.FreezeAccount{Account: o.Account}, true
	case *ledger.UnfreezeAccount:
		return &ledger.UnfreezeAccount{Account: o.Account}, true
	case *ledger.FreezeHolder:
		return &ledger.FreezeHolder{Asset: o.Asset, Account: o.Account}, true
	case *ledger.UnfreezeHolder:
		return &ledger.UnfreezeHolder{Asset: o.Asset, Account: o.Account}, true
	case *ledger.FreezeBalance:
		return &ledger.FreezeBalance{Asset: o.Asset, Account: o.Account, Amount: o.Amount}, true
	case *ledger.Clawback:
		return &ledger.Clawback{Asset: o.Asset, From: o.From, To: o.To, Amount: o.Amount, Reason: o.Reason}, true
	}
	return nil, false
}
