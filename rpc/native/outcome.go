package native

import (
	"context"
	"errors"
	"fmt"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

const expiredMessage = "the transaction expired before a block included it"

// getOutcome reports whether a transaction body was paid, can never be paid, or is undecided on this node. It
// is one call because a client that combined several calls could get each answer from a different node behind
// a load balancer.
func (a *API) getOutcome(_ context.Context, req *jsonrpc.Request, body ledger.Body, signedHash crypto.Hash) (*wire.Outcome, error) {
	a = a.Metered(req.Memory())
	return a.qualifiedOutcome(body, signedHash, a.outcome)
}

func (a *API) findPayment(ctx context.Context, req *jsonrpc.Request, sender crypto.Address, content crypto.Hash) (*wire.FoundPayment, error) {
	return a.Metered(req.Memory()).node.FindPayment(ctx, sender, content)
}

// outcome returns the outcome of a body that was signed for this network.
func (a *API) outcome(body ledger.Body) (*wire.Outcome, error) {
	net := a.node.Network()
	if code := ledger.CheckBody(net, &body); code != ledger.Applied {
		return nil, RefusalAt(code, ledger.LocateInvalid(&body, code))
	}
	// The height is read first, so that the receipt lookup covers at least that height.
	height, bodyHash := a.node.Height(), net.BodyHash(&body)
	spender, err := a.node.ReceiptByNonce(body.Sender, body.Nonce)
	missing, pruned := errors.AsType[*NotKeptError](err)
	if err != nil && !pruned {
		return nil, err
	}
	if spender != nil {
		return wire.OutcomeOf(bodyHash, spender), nil
	}
	state, blockTime, err := a.node.StateAt(height)
	if err != nil {
		return nil, err
	}
	window, err := NonceWindow(state, body.Sender)
	if err != nil {
		return nil, err
	}
	o := &wire.Outcome{Outcome: wire.OutcomeUnknown, BodyHash: bodyHash, Height: uint64(height)}
	nonce := window.Usable(body.Nonce)
	// The state alone can prove that a nonce is unspent, even if the node has pruned its history.
	unspent := nonce == ledger.Applied || nonce == ledger.CodeNonceTooHigh
	switch {
	case unspent && body.ValidUntil != 0 && body.ValidUntil < blockTime:
		o.Outcome = wire.OutcomeFailed
		o.Reason, o.Message = wire.ReasonExpired, expiredMessage
	case unspent:
		o.Reason = wire.ReasonOpen
		o.Message, err = a.openMessage(&body, height)
	case pruned:
		o.Reason, o.Message = wire.ReasonNotRetained, "the transaction may have been paid "+missing.where()
		if missing.onlyPredecessor() {
			o.Reason = wire.ReasonPredecessor
		}
	case nonce == ledger.CodeNonceTooLow:
		o.Outcome = wire.OutcomeFailed
		o.Reason, o.Message = wire.ReasonNonceSkipped, fmt.Sprintf("nonce %d was never spent and is now below the account's nonce window", body.Nonce)
	default:
		return nil, fmt.Errorf("nonce %d of %s is spent but has no receipt", body.Nonce, body.Sender)
	}
	return o, err
}

// openMessage describes a transaction that is not paid and has not expired. A transaction that needs a protocol
// upgrade has not failed: anyone who has its bytes can submit them after the upgrade.
func (a *API) openMessage(body *ledger.Body, height ledger.Height) (string, error) {
	message := fmt.Sprintf("the transaction was not paid up to block %d, and a later block can include it", height)
	hint, err := a.upgradeHintAt(height, ledger.OperationProtocol(body.Op))
	if hint != "" {
		message += " after an upgrade; " + hint
	}
	return message, err
}

// NonceWindow returns an account's spent nonces. The window is empty if the account does not exist.
func NonceWindow(state ledger.Reader, address crypto.Address) (ledger.Window, error) {
	value, err := state.Get(ledger.KeyAccount(address))
	if err != nil || value == nil {
		return ledger.Window{}, err
	}
	account, err := ledger.DecodeAccount(value)
	return account.Window, err
}
