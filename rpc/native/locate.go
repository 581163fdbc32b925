package native

import (
	"context"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// locate finds the transfer leg and the address that caused the mempool to reject a transaction. It does so
// by checking the rejected transaction again, so that accepted transactions incur no cost for diagnostics. The
// result is empty if the state is unavailable or a newer block has removed the cause; the rejection is reported
// either way.
func (a *API) locate(ctx context.Context, tx *ledger.Tx, decoded ledger.Code, v Verdict) ledger.Location {
	net := a.node.Network()
	if decoded != ledger.Applied {
		return ledger.LocateInvalid(&tx.Body, v.Code)
	}
	if !v.Code.SpendsNonce() && v.Code != ledger.CodeUnauthorized && v.Code != ledger.CodeKeylessRecipient {
		return ledger.Location{}
	}
	if tx.Envelope != ledger.EnvelopeNative || v.Code == ledger.CodeUnauthorized {
		tx.RecoverSigners()
	}
	a.node.Follow(ctx) // admission can be a block ahead of Height
	state, time, err := a.node.StateAt(a.node.Height())
	if err != nil {
		return ledger.Location{}
	}
	if v.Code == ledger.CodeKeylessRecipient {
		_, at, _ := ledger.CheckRecipients(net, state, &tx.Body, a.node.HoldHistory)
		return at
	}
	at, _ := ledger.Locate(net, time, state, &tx.Body, tx.Signers, v.Code)
	return at
}

// describeRejection returns the message and the optional leg and address fields
// that simulations and errors have in common.
func describeRejection(code ledger.Code, at ledger.Location) (message string, leg *int, address *crypto.Address) {
	message = code.Info().Meaning
	if place := at.String(); place != "" {
		message += " (" + place + ")"
	}
	if at.List == "legs" {
		leg = &at.Index
	}
	if at.Role != "" {
		address = &at.Address
	}
	return message, leg, address
}

// RefusalAt is like Refusal, but adds the leg and address that caused the rejection.
func RefusalAt(code ledger.Code, at ledger.Location) *jsonrpc.Error {
	e := Refusal(code)
	e.Message, e.Data.Leg, e.Data.Address = describeRejection(code, at)
	return e
}
