package native

import (
	"errors"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// A successor network has its predecessor's nonce windows, but none of its receipts. The predecessor may also have
// committed blocks after the exported one. A successor therefore never reports that a payment from the predecessor's
// time has failed, not even if the payment's nonce is unspent.

// expiredBeforeGenesis reports whether a body had expired when the successor began.
func expiredBeforeGenesis(p *ledger.Predecessor, body *ledger.Body) bool {
	return body.ValidUntil != 0 && body.ValidUntil < p.BlockTime+ledger.UnixTime(p.Outage)
}

// outcomeFunc finds the outcome of a body in this network's blocks and state.
type outcomeFunc func(ledger.Body) (*wire.Outcome, error)

// qualifiedOutcome returns the result of `find`, unless the body may have been signed for another network. A body does
// not name its network, and its nonce and expiry do not show when it was signed. Only signedHash, the body hash that
// the caller computed when it signed, identifies the network. It is zero if the caller omitted it.
func (a *API) qualifiedOutcome(body ledger.Body, signedHash crypto.Hash, find outcomeFunc) (*wire.Outcome, error) {
	o, err := find(body)
	if err != nil {
		return nil, err
	}
	p := a.node.Predecessor()
	if signedHash != (crypto.Hash{}) && signedHash != o.BodyHash {
		for _, earlier := range wire.EarlierNetworks(p) {
			if earlier.BodyHash(&body) == signedHash {
				return wire.EarlierOutcome(earlier, signedHash, o.Height), nil
			}
		}
		return nil, jsonrpc.KindParams.With("bodyHash does not match tx: the transaction was changed after it was signed, or was signed for another network")
	}
	if p == nil || o.Outcome != wire.OutcomeFailed || o.Reason == wire.ReasonRefused {
		return o, nil
	}
	unknown := &wire.Outcome{Outcome: wire.OutcomeUnknown, Reason: wire.ReasonPredecessor, BodyHash: o.BodyHash, Height: o.Height}
	switch {
	case expiredBeforeGenesis(p, &body):
		unknown.Message = expiredEarlier(p)
	case signedHash == (crypto.Hash{}):
		unknown.Message = fmt.Sprintf("the transaction cannot be paid on this network, but may have been paid on its predecessor, %q; "+
			"to show which network it was signed for, also pass the body hash that you stored when you signed it", p.NetworkID)
	default:
		return o, nil
	}
	return unknown, nil
}

func expiredEarlier(p *ledger.Predecessor) string {
	return fmt.Sprintf("the transaction expired before this network began, and may have been paid on its predecessor, %q", p.NetworkID)
}

// mayBePaidEarlier returns the error that replaces the result of Admit if the transaction may have been paid on the
// predecessor, and otherwise nil. Clients of releases up to 0.2.0 take a rejection as proof that nothing was paid.
func (a *API) mayBePaidEarlier(tx *ledger.Tx, v Verdict, failure error) *jsonrpc.Error {
	p := a.node.Predecessor()
	if p == nil {
		return nil
	}
	switch {
	case v.Code == ledger.CodeWrongNetwork:
		if len(tx.Signatures) > ledger.MaxSignatures || ledger.CheckBody(a.node.Network(), &tx.Body) == ledger.CodeLimitExceeded {
			return nil // invalid on every network, and expensive to decode for each
		}
		if _, earlier := wire.DecodeEarlier(p, tx.Raw); earlier != nil {
			return outcomeUnknown(wire.SignedEarlier(earlier))
		}
	case v.Code == ledger.CodeExpired:
		if expiredBeforeGenesis(p, &tx.Body) {
			return outcomeUnknown(expiredEarlier(p))
		}
	case v.Code == ledger.CodeNonceTooLow && v.HolderHash == nil:
		tx.RecoverSigners() // an Ethereum transaction's sender is its signer
		_, failure = a.node.ReceiptByNonce(tx.Sender, tx.Nonce)
	}
	missing, is := errors.AsType[*NotKeptError](failure)
	if !is {
		return nil
	}
	cause := "the nonce can no longer be used, and the payment may have been made " + missing.where()
	if missing.onlyPredecessor() {
		return outcomeUnknown(cause)
	}
	// Clients replace the hint if the outcome is unknown, so the message also has the advice.
	return jsonrpc.KindNotRetained.With("outcome unknown: %s; first ask a node that retains all of this network's blocks", cause)
}

func outcomeUnknown(cause string) *jsonrpc.Error {
	return jsonrpc.KindPredecessor.With("outcome unknown: %s", cause) // wallets show only the message
}

// signedEarlier returns the earlier network for which an authoriser signed a body, or nil. A transaction in JSON does
// not name its network, so only its signatures can show that it was signed for the predecessor.
func (a *API) signedEarlier(b *apikey.Binding, body *ledger.Body, signatures []sentSignature) *ledger.Network {
	networks := wire.EarlierNetworks(a.node.Predecessor())
	if len(networks) == 0 || len(signatures) > ledger.MaxSignatures || ledger.CheckBody(a.node.Network(), body) != ledger.Applied {
		return nil
	}
	keys := a.authorisingKeys(b, body)
	for _, net := range networks {
		digests := []crypto.Hash{ledger.SchemeTypedData: net.TypedDataDigest(body), ledger.SchemeBodyHash: net.BodyHash(body)}
		for _, s := range signatures {
			signature, err := crypto.ParseSignature(*s.Signature)
			if err != nil || int(*s.Scheme) >= len(digests) {
				return nil
			}
			if signer, err := crypto.Recover(digests[*s.Scheme], signature); err == nil && slices.Contains(keys, signer) {
				return net
			}
		}
	}
	return nil
}

// authorisingKeys returns the addresses of a body's authorisers, and the current keys of those that the API key may
// read. It omits the keys if the state is unavailable.
func (a *API) authorisingKeys(b *apikey.Binding, body *ledger.Body) []crypto.Address {
	keys := slices.Clone(body.Authorisers())
	state, err := a.node.State()
	if err != nil {
		return keys
	}
	accounts, _ := authorisersOf(state, body)
	for _, account := range accounts {
		if b.Allows(account.Account) {
			for _, k := range account.Keys {
				keys = append(keys, k.Address)
			}
		}
	}
	return keys
}
