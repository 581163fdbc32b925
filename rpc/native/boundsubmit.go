package native

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/visible"
	"github.com/tallystick/tallystick/rpc/wire"
)

// boundOffer is like offer, for a bound key and a valid transaction. One of the key's accounts must be among the
// transaction's authorisers, but need not be its sender.
func (a *API) boundOffer(ctx context.Context, b *apikey.Binding, tx *ledger.Tx) (Verdict, error) {
	if tx.Envelope != ledger.EnvelopeNative {
		if code := tx.RecoverSigners(); code != ledger.Applied {
			return Verdict{Hash: tx.Hash, Code: code}, nil
		}
	}
	if !visible.Party(b, &tx.Body, nil) {
		return Verdict{}, jsonrpc.KindBound.Plain()
	}
	if !ownsAll(b, tx.Authorisers()) {
		return a.offerCoSigned(ctx, b, tx)
	}
	if err := a.checkSpender(b, &tx.Body); err != nil {
		return Verdict{}, err
	}
	v, err := a.offer(ctx, tx, ledger.Applied)
	if err != nil || !isRefusal(v.Code) {
		return v, err // the checks for inclusion read only the authorisers
	}
	if conflict, err := a.nonceConflict(tx); conflict.HolderHash != nil || err != nil {
		return conflict, err
	}
	return a.explainRefusal(b, tx, v.Code)
}

// nonceConflict returns the verdict duplicateNonce if a pending transaction has tx's nonce, and otherwise the zero
// Verdict. The mempool reports that conflict only for a transaction that would be applied, so a sender could
// otherwise reuse a pending nonce to test any transaction, such as a clawback, with no risk that it is applied.
func (a *API) nonceConflict(tx *ledger.Tx) (Verdict, error) {
	pending, err := a.node.Pending(PendingQuery{Sender: &tx.Sender, Limit: math.MaxInt32})
	if err != nil {
		return Verdict{}, err
	}
	for _, p := range pending.Items {
		if p.Tx.Nonce == tx.Nonce {
			return Verdict{Hash: tx.Hash, Code: ledger.CodeDuplicateNonce, HolderHash: &p.Tx.Hash, HolderBodyHash: &p.Tx.BodyHash}, nil
		}
	}
	return Verdict{}, nil
}

// explainRefusal returns the reason why the ledger would refuse the key's own transaction, if the key could also
// learn that reason from a simulation, or if only a bank's reserve is lacking. `refusal` is the mempool's code.
func (a *API) explainRefusal(b *apikey.Binding, tx *ledger.Tx, refusal ledger.Code) (Verdict, error) {
	state, time, err := a.node.StateAt(a.node.Height())
	if err == nil {
		state, err = StateFor(b, state, &tx.Body)
	}
	if err != nil || state == nil {
		return Verdict{}, cmp.Or[error](err, jsonrpc.KindWithheld.Plain())
	}
	result, at, err := a.dryRun(b, state, time, &tx.Body)
	// The failing leg would reveal the reserve's size. Under an allowance, the code would reveal that the owner can pay.
	if err == nil && result.Code == ledger.Applied && refusal == ledger.CodeBankCannotSettle && tx.AllowanceUses() == nil {
		return Verdict{Hash: tx.Hash, Code: refusal}, nil
	}
	if err != nil || !isRefusal(result.Code) {
		return Verdict{}, cmp.Or[error](err, jsonrpc.KindWithheld.Plain())
	}
	if e := PayeeRefusal(result.Code, at); e != nil {
		return Verdict{}, e
	}
	return Verdict{Hash: tx.Hash, Code: result.Code, Location: at}, nil
}

// isRefusal reports whether a transaction failed after it had passed the checks for inclusion.
func isRefusal(code ledger.Code) bool {
	return code != ledger.Applied && code.SpendsNonce() || code == ledger.CodeKeylessRecipient
}

// offerCoSigned offers a transaction that other customers must also authorise. The ledger checks the sender's
// status and nonce before the signatures, so the signatures are checked here first. Otherwise anyone could name
// an account in a transaction to learn about it.
func (a *API) offerCoSigned(ctx context.Context, b *apikey.Binding, tx *ledger.Tx) (Verdict, error) {
	a.node.Follow(ctx)
	if unsigned := a.checkSigned(tx); unsigned != nil {
		// Resending must succeed even if a co-signer has since changed its keys.
		if known, err := a.node.Transaction(tx.Hash); known != nil || err != nil {
			return Verdict{Hash: tx.Hash}, err
		}
		if status, err := a.node.Status(ctx); err != nil || status.CatchingUp { // the node may lack the current keys
			return Verdict{}, cmp.Or(err, ErrCatchingUp)
		}
		return Verdict{}, unsigned
	}
	v, err := a.node.Admit(ctx, tx, ledger.Applied)
	ownSender := b.Allows(tx.Sender)
	if ownSender || v.Code != ledger.CodeNonceTooLow { // that code is withheld from co-signers
		if unknown := a.mayBePaidEarlier(tx, v, err); unknown != nil {
			return Verdict{}, unknown
		}
	}
	switch {
	case !ownSender && (errors.Is(err, ErrAccountQuota) || errors.Is(err, ErrMemberQuota)):
		return Verdict{}, ErrPoolFull
	case err != nil || v.Accepted():
		return v, err
	}
	return Verdict{}, coSignedRefusal(v, tx.BodyHash, ownSender)
}

// checkSigned returns an error unless the signatures reach the threshold of every authoriser. The error does not
// say which account is short of signatures, or whether that account exists.
func (a *API) checkSigned(tx *ledger.Tx) error {
	if code := tx.RecoverSigners(); code != ledger.Applied {
		return Refusal(code)
	}
	state, err := a.node.State()
	if err != nil {
		return err
	}
	accounts, err := authorisersOf(state, &tx.Body)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(accounts, func(account wire.Authority) bool {
		authority := ledger.Authority{Keys: account.Keys, Threshold: account.Threshold}
		_, signed := authority.NeededSigners(account.Account, tx.Signers)
		return !signed
	}) {
		return Refusal(ledger.CodeUnauthorized)
	}
	return nil
}

// coSignedRefusal returns the error for a rejected transaction that all authorisers have signed. It withholds even
// a refusal that the key's own leg caused, because that would show that the earlier legs were funded.
func coSignedRefusal(v Verdict, bodyHash crypto.Hash, ownSender bool) *jsonrpc.Error {
	switch {
	case ownSender:
	case v.HolderBodyHash == nil || *v.HolderBodyHash != bodyHash:
		v.HolderHash, v.HolderBodyHash = nil, nil // another customer's transaction
	case v.Code != ledger.CodeDuplicateNonce: // the body is committed, whatever has happened to the sender since
		v.Code = ledger.CodeNonceSpent
	}
	switch v.Code {
	case ledger.CodeTooManySignatures: // would reveal how many keys the accounts have
		return Refusal(ledger.CodeSuperfluous)
	case ledger.CodeTooLarge, ledger.CodeNonceSpent, ledger.CodeDuplicateNonce, ledger.CodeExpired,
		ledger.CodeSuperfluous, ledger.CodeLifetimeRequired, ledger.CodeLifetimeTooLong:
		return refusalOf(v)
	case ledger.CodeUnknownSender, ledger.CodeSenderInactive, ledger.CodeNonceTooLow, ledger.CodeNonceTooHigh:
		if ownSender {
			return refusalOf(v)
		}
	}
	return jsonrpc.KindWithheld.Plain()
}
