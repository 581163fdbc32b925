package visible

import (
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/internal/operations"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Body returns the part of a transaction's body that a party sees, given all of the transaction's events. If the
// body or the events are incomplete, partial is true, and the body has no memo unless SeesEveryUse is true. Body
// does not check that the key is a party.
func Body(b *apikey.Binding, body *ledger.Body, events []wire.Event) (seen ledger.Body, partial bool) {
	seen = *body
	if seesAll(b, body.Sender, events) {
		return seen, false
	}
	events, fewerEvents := Events(b, body.Sender, events)
	seen.Op, partial = operation(b, body.Op, events)
	if partial = partial || fewerEvents; partial && !SeesEveryUse(b, body) {
		seen.Memo = ""
	}
	return seen, partial
}

// SeesEveryUse reports whether the body uses allowances, and one of the key's accounts is the owner or the payee in
// each use. The key then sees the whole operation and its memo, although the transaction is partial for a payee,
// who does not see the allowance's events. The same applies to the holder in a redemption, which the issuer can delegate.
func SeesEveryUse(b *apikey.Binding, body *ledger.Body) bool {
	if redeem, ok := body.Op.(*ledger.Redeem); ok {
		return Any(b, redeem.From)
	}
	uses := body.AllowanceUses()
	return len(uses) > 0 && !slices.ContainsFunc(uses, func(u ledger.AllowanceUse) bool { return !Any(b, u.Owner, u.Payee) })
}

// Whole reports whether the key may see everything in a transaction, including its raw bytes and its proof.
func Whole(b *apikey.Binding, body *ledger.Body, events []wire.Event) bool {
	_, partial := Body(b, body, events)
	return !partial && Party(b, body, events)
}

// operation returns the part of an operation that a party other than the sender sees, given the events that it
// sees. The fields of an operation that is neither listed here nor Shown, such as a vote, are all blank.
func operation(b *apikey.Binding, op ledger.Operation, events []wire.Event) (seen ledger.Operation, partial bool) {
	switch o := op.(type) {
	case *ledger.Transfer:
		own := legs(b, o.Legs)
		return &ledger.Transfer{Legs: own}, len(own) < len(o.Legs)
	case *ledger.TransferFrom:
		own := legs(b, o.Legs)
		return &ledger.TransferFrom{Legs: own}, len(own) < len(o.Legs)
	case *ledger.Settle:
		own := &ledger.Settle{
			Captures: captures(b, o.Captures, events),
			Legs:     legs(b, o.Legs),
			Holds:    keep(o.Holds, func(h *ledger.Hold) bool { return Hold(b, h) }),
		}
		return own, len(own.Captures) < len(o.Captures) || len(own.Legs) < len(o.Legs) || len(own.Holds) < len(o.Holds)
	case *ledger.CaptureHold:
		if !capturedHolds(events)[o.Hold] { // the key is a party only as a bank's issuer
			return &ledger.CaptureHold{}, true
		}
	case *ledger.Propose:
		return &ledger.Propose{Actions: ledger.ActionList{}}, true
	}
	if control, ok := withoutReference(op); ok {
		return control, true
	}
	if operations.Has(op.Kind(), operations.Shown) {
		return op, false
	}
	return ledger.NewOperation(op.Kind()), true
}

func legs(b *apikey.Binding, all []ledger.Leg) []ledger.Leg {
	return keep(all, func(l *ledger.Leg) bool { return Any(b, l.From, l.To) })
}

// captures returns the captures that the key's accounts make, and those of holds in the given events.
func captures(b *apikey.Binding, all []ledger.Capture, events []wire.Event) []ledger.Capture {
	holds := capturedHolds(events)
	return keep(all, func(c *ledger.Capture) bool { return Any(b, c.By) || holds[c.Hold] })
}

func capturedHolds(events []wire.Event) map[crypto.Address]bool {
	holds := map[crypto.Address]bool{}
	for i := range events {
		if events[i].Type.Captures() {
			holds[events[i].Other] = true
		}
	}
	return holds
}
