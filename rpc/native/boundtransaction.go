package native

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/visible"
	"github.com/tallystick/tallystick/rpc/wire"
)

// VisibleReceipt returns the part of a receipt that a key with the binding sees. It returns nil if the receipt is
// nil or the key is not a party. It loads the transaction only to check whether the key is a co-signer.
func (a *API) VisibleReceipt(b *apikey.Binding, r *wire.Receipt) (*wire.Receipt, error) {
	if r == nil {
		return nil, nil
	}
	if hidden, err := visible.Hidden(b, a.Holding, r.Sender, r.Events); hidden || err != nil {
		return nil, err
	}
	if !visible.Named(b, r.Sender, r.Events) {
		if tx, _, err := a.partyTo(context.Background(), b, r.Hash); tx == nil {
			return nil, err
		}
	}
	return visible.Receipt(b, r), nil
}

// partyTo returns a committed or pending transaction in full, with its events. It returns nil if the transaction
// does not exist or the key is not a party.
func (a *API) partyTo(ctx context.Context, b *apikey.Binding, hash crypto.Hash) (*wire.Transaction, []wire.Event, error) {
	found, err := a.FindTransaction(ctx, hash)
	if err != nil || found == nil {
		return nil, nil, err
	}
	var events []wire.Event
	if found.Height != 0 {
		receipt, err := a.node.Receipt(hash)
		if err != nil || receipt == nil {
			return nil, nil, err
		}
		events = receipt.Events
	}
	tx := describe(a.node.Network(), found)
	if tx == nil || !visible.Party(b, &tx.Tx, events) {
		return nil, nil, nil
	}
	if hidden, err := visible.Hidden(b, a.Holding, tx.Tx.Sender, events); hidden || err != nil {
		return nil, nil, err
	}
	return tx, events, nil
}

func (a *API) boundTransaction(ctx context.Context, req *jsonrpc.Request, hash crypto.Hash) (*wire.Transaction, error) {
	a = a.Metered(req.Memory())
	tx, events, err := a.partyTo(ctx, req.Binding(), hash)
	if tx == nil {
		return nil, err
	}
	if tx.Tx, tx.Partial = visible.Body(req.Binding(), &tx.Tx, events); tx.Partial {
		tx.BodyHash = crypto.Hash{}
		tx.Signatures = []wire.Signature{}
		tx.Raw = wire.Bytes{}
		if ledger.CheckBody(a.node.Network(), &tx.Tx) != ledger.Applied { // nothing is left, as with a vote to freeze the account
			return nil, jsonrpc.KindUnavailableToBound.With("the API key cannot see this operation: ledger_getReceipt returns its effect on your accounts")
		}
	}
	return tx, nil
}

func (a *API) boundReceipt(_ context.Context, req *jsonrpc.Request, hash crypto.Hash) (*wire.Receipt, error) {
	a = a.Metered(req.Memory())
	receipt, err := a.node.Receipt(hash)
	if err != nil {
		return nil, err
	}
	return a.VisibleReceipt(req.Binding(), receipt)
}

// boundWaitReceipt times out on another customer's transaction, as it does on an unknown one.
func (a *API) boundWaitReceipt(ctx context.Context, req *jsonrpc.Request, hash crypto.Hash, timeout time.Duration) (any, error) {
	a = a.Metered(req.Memory())
	return a.await(ctx, hash, timeout, func(ctx context.Context, hash crypto.Hash) (*wire.Receipt, error) {
		receipt, err := a.node.WaitReceipt(ctx, hash)
		if err == nil {
			receipt, err = a.VisibleReceipt(req.Binding(), receipt)
		}
		if receipt != nil || err != nil {
			return receipt, err
		}
		req.Memory().EndWork()
		<-ctx.Done()
		return nil, ctx.Err()
	})
}

func (a *API) boundSendSync(ctx context.Context, req *jsonrpc.Request, raw wire.Bytes, timeout time.Duration) (any, error) {
	hash, err := a.submit(ctx, req, raw)
	if err != nil {
		return nil, err
	}
	receipt, err := a.AwaitReceipt(ctx, req, hash, timeout)
	if err != nil {
		return nil, err
	}
	return signersReceipt(req.Binding(), receipt), nil
}

// signersReceipt returns the visible part of a receipt for a caller that has supplied the transaction's body. The
// receipt keeps its body hash, which clients use to recognise their payment.
func signersReceipt(b *apikey.Binding, r *wire.Receipt) *wire.Receipt {
	seen := *visible.Receipt(b, r)
	seen.BodyHash = r.BodyHash
	return &seen
}

func (a *API) boundReceiptProof(ctx context.Context, req *jsonrpc.Request, hash crypto.Hash) (*wire.ReceiptProof, error) {
	a = a.Metered(req.Memory())
	tx, events, err := a.partyTo(ctx, req.Binding(), hash)
	if tx == nil || tx.Height == nil {
		return nil, err
	}
	if !visible.Whole(req.Binding(), &tx.Tx, events) {
		return nil, jsonrpc.KindUnavailableToBound.With("a proof contains the whole transaction, and this API key can see only a part of it: ledger_getReceipt returns that part")
	}
	return a.receiptProof(ctx, req, hash)
}

func (a *API) boundOutcome(ctx context.Context, req *jsonrpc.Request, body ledger.Body, signedHash crypto.Hash) (*wire.Outcome, error) {
	a = a.Metered(req.Memory())
	b := req.Binding()
	if b.Allows(body.Sender) || ledger.CheckBody(a.node.Network(), &body) != ledger.Applied {
		return a.getOutcome(ctx, req, body, signedHash)
	}
	if !visible.Party(b, &body, nil) {
		return nil, jsonrpc.KindBound.Plain()
	}
	return a.qualifiedOutcome(body, signedHash, func(body ledger.Body) (*wire.Outcome, error) { return a.coSignedOutcome(ctx, b, &body) })
}

// coSignedOutcome returns the outcome of a body that another customer sends and the key's account must authorise.
// Anyone can write such a body, so the answer must not depend on the sender's nonces. It depends only on whether
// this body was committed, and on whether it has expired. A transaction whose nonce was spent by another
// transaction therefore stays unknown until it expires.
func (a *API) coSignedOutcome(ctx context.Context, b *apikey.Binding, body *ledger.Body) (*wire.Outcome, error) {
	// The status is read first, so that the receipt lookup covers at least its height.
	status, err := a.node.Status(ctx)
	if err != nil {
		return nil, err
	}
	bodyHash := a.node.Network().BodyHash(body)
	spender, err := a.node.ReceiptByNonce(body.Sender, body.Nonce)
	missing, pruned := errors.AsType[*NotKeptError](err)
	if err != nil && !pruned {
		return nil, err
	}
	pruned = pruned && !missing.onlyPredecessor() // which would reveal the sender's nonce on the predecessor
	o := &wire.Outcome{Outcome: wire.OutcomeUnknown, BodyHash: bodyHash, Height: status.Height}
	switch {
	case spender != nil && spender.BodyHash == bodyHash:
		return wire.OutcomeOf(bodyHash, signersReceipt(b, spender)), nil
	case pruned || status.EarliestHeight > 1:
		o.Reason, o.Message = wire.ReasonNotRetained, "no block that this node retains includes the transaction, but an earlier or later block may"
	case body.ValidUntil != 0 && uint64(body.ValidUntil) < status.BlockTime:
		o.Outcome = wire.OutcomeFailed
		o.Reason = wire.ReasonExpired
		o.Message = expiredMessage
	default:
		o.Reason, o.Message = wire.ReasonOpen, fmt.Sprintf("the transaction was not paid up to block %d, and has not expired", status.Height)
	}
	return o, nil
}
