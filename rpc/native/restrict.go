package native

import (
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/visible"
)

// checkRestrictions applies the key's list of operations and its leg rate to a valid transaction in any envelope.
func (a *API) checkRestrictions(req *jsonrpc.Request, tx *ledger.Tx) error {
	key := req.Key()
	if key.Operations == 0 && key.LegRate == 0 {
		return nil
	}
	if err := checkOperation(req, tx.Op); err != nil || key.LegRate == 0 {
		return err
	}
	// Resending is free, because clients resend to get a receipt. Only a party may learn that a transaction exists.
	known, err := a.node.Transaction(tx.Hash)
	if err != nil || known != nil && tx.RecoverSigners() == ledger.Applied && visible.Party(key.Binding, &tx.Body, nil) {
		return err
	}
	return req.ChargeLegs(tx.Legs())
}

// checkOperation returns an error unless the key can submit op. Each item of a settlement also needs the
// operation that has the same effect.
func checkOperation(req *jsonrpc.Request, op ledger.Operation) error {
	allowed, kind := req.Key().Operations, op.Kind()
	s, isSettlement := op.(*ledger.Settle)
	switch {
	case !allowed.Allows(kind):
	case isSettlement && len(s.Captures) > 0 && !allowed.Allows(ledger.KindCaptureHold):
		kind = ledger.KindCaptureHold
	case isSettlement && len(s.Legs) > 0 && !allowed.Allows(ledger.KindTransfer):
		kind = ledger.KindTransfer
	case isSettlement && len(s.Holds) > 0 && !allowed.Allows(ledger.KindCreateHold):
		kind = ledger.KindCreateHold
	default:
		return nil
	}
	return jsonrpc.KindOperation.With("this API key does not allow the operation %s", kind)
}
