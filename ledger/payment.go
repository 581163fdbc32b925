package ledger

import "github.com/tallystick/tallystick/crypto"

// A payment is one event, unless it converts between two deposit assets. It is then three consecutive events:
// paidOut or holdPaidOut, reservesMoved and paidIn. The functions in this file let readers treat both forms alike.

// Converts reports whether events of this type are part of a conversion.
func (t EventType) Converts() bool {
	return t == EventPaidOut || t == EventHoldPaidOut || t == EventReservesMoved || t == EventPaidIn
}

// Captures reports whether events of this type take their amount from the hold in Event.Other to pay its payee.
func (t EventType) Captures() bool { return t.Movement().From == BalanceDebitHeld }

// Payer returns the customer that pays if the event is part of a conversion, and From otherwise.
func (e *Event) Payer() crypto.Address {
	switch e.Type {
	case EventReservesMoved:
		return e.Other
	case EventPaidIn:
		return e.Account
	}
	return e.From
}

// Payee returns the customer that is paid if the event is part of a conversion, and To otherwise.
func (e *Event) Payee() crypto.Address {
	if e.Type.Converts() && e.Type != EventPaidIn {
		return e.Account
	}
	return e.To
}

// Leg returns the leg of a transaction that caused the event, as its payer ordered it. Every applied leg has
// exactly one event for which ok is true, whether or not it converted. Checks for duplicate payments rely on that.
func (e *Event) Leg() (leg Leg, ok bool) {
	if e.Type != EventTransfer && e.Type != EventPaidOut {
		return Leg{}, false
	}
	return Leg{From: e.From, To: e.Payee(), Asset: e.Asset, Amount: e.Amount, Reference: e.Reference}, true
}
