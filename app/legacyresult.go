package app

import (
	"errors"
	"fmt"

	abci "github.com/cometbft/cometbft/abci/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Releases 0.1.0 and 0.2.0 stored a transaction's result with an empty Info field and a list of ABCI events.
// The first event has the type eventTx and the attributes hash and bodyHash, followed by sender and nonce if the
// transaction spent its nonce. The ledger's events follow.
const eventTx = "tx"

// isLegacy reports whether a stored result has ABCI events instead of an outcome.
func isLegacy(in *abci.ExecTxResult) bool { return in.Info == "" && len(in.Events) > 0 }

// MigrateResponse converts a stored response's legacy results to the form that FinalizeBlock returns.
func MigrateResponse(stored *abci.ResponseFinalizeBlock) error {
	for i, in := range stored.TxResults {
		if !isLegacy(in) {
			continue
		}
		r, err := ResultFromABCI(in)
		if err != nil {
			return fmt.Errorf("transaction %d: %w", i, err)
		}
		*in = toResult(&r)
	}
	return nil
}

// legacyResult decodes a result for which isLegacy is true.
func legacyResult(in *abci.ExecTxResult) (r ledger.TxResult, err error) {
	r.Code = ledger.Code(in.Code)
	if r.BodyHash, err = bodyHashOf(&in.Events[0], r.Code); err != nil {
		return ledger.TxResult{}, err
	}
	if r.Events, err = EventsFromABCI(in.Events[1:]); err != nil {
		return ledger.TxResult{}, fmt.Errorf("result: after the first event, %w", err)
	}
	return r, nil
}

// bodyHashOf validates a result's first event and returns its body hash.
func bodyHashOf(e *abci.Event, code ledger.Code) (crypto.Hash, error) {
	keys := []string{"hash", "bodyHash"}
	if code.SpendsNonce() {
		keys = append(keys, "sender", "nonce")
	}
	if e.Type != eventTx || len(e.Attributes) != len(keys) {
		return crypto.Hash{}, fmt.Errorf("result: the first event is %q with %d attributes, not %q with %d", e.Type, len(e.Attributes), eventTx, len(keys))
	}
	for i, key := range keys {
		if a := &e.Attributes[i]; a.Key != key || a.Index {
			return crypto.Hash{}, fmt.Errorf("result: attribute %d of the first event is %q, but must be an unindexed %q", i, a.Key, key)
		}
	}
	h, err := crypto.ParseHash(e.Attributes[1].Value)
	if err == nil && h.String() != e.Attributes[1].Value {
		err = errors.New("the value is not in lower case")
	}
	if err != nil {
		return crypto.Hash{}, fmt.Errorf("result: body hash: %w", err)
	}
	return h, nil
}
