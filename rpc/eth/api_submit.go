package eth

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ethereum/go-ethereum/core/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// sendRawTransaction implements eth_sendRawTransaction. It also accepts native
// envelopes.
func (a *API) sendRawTransaction(ctx context.Context, req *jsonrpc.Request, raw wire.Bytes) (any, error) {
	hash := crypto.Keccak256(raw)
	known, err := a.node.Transaction(hash)
	if known != nil { // Admit notes any other transaction, but not undecodable bytes, which could be a pasted key
		req.Offered(hash)
	}
	switch {
	case err != nil:
		return nil, err
	case known != nil && known.Height == 0:
		return nil, jsonrpc.KindAlreadyKnown.With("already known").About(hash)
	case known != nil:
		return nil, a.alreadyCommitted(hash, raw, known.Height)
	}
	return hash, a.submit(ctx, req, raw)
}

// sendRawTransactionSync implements eth_sendRawTransactionSync (EIP-7966). If the same transaction is already
// pending or committed, the call waits for its receipt, so retrying is safe.
func (a *API) sendRawTransactionSync(ctx context.Context, req *jsonrpc.Request, raw wire.Bytes, timeout time.Duration) (any, error) {
	hash, err := a.submitAndWait(ctx, req, raw, timeout)
	if err != nil {
		return nil, err
	}
	return afterSubmission(ctx, a, req, func(a *API) (any, error) { return a.receipt(ctx, req, hash) })
}

// submit offers a raw transaction to the mempool. It reports a rejection with go-ethereum's wording.
func (a *API) submit(ctx context.Context, req *jsonrpc.Request, raw []byte) error {
	verdict, err := a.native.Admit(ctx, req, raw)
	if e, ok := errors.AsType[*jsonrpc.Error](err); ok && e.Code == wire.CodeRejected { // a rejection for a bound key
		recoded := *e
		recoded.Code = wire.CodeInvalidInput
		return &recoded
	}
	if err != nil {
		return err
	}
	if verdict.Accepted() {
		return nil
	}
	net, tx := a.node.Network(), verdict.Tx
	next, err := a.recoverRejected(verdict)
	if err != nil {
		return err
	}
	e := sendRefusal(verdict, tx, net, next)
	if verdict.Code == ledger.CodeInsufficientBalance {
		unavailable, err := a.walletBalanceCovers(tx)
		if err != nil {
			return err
		}
		if unavailable {
			e.Message = native.RefusalAt(verdict.Code, verdict.Location).Message
		}
	}
	return e
}

// walletBalanceCovers reports whether the balance that a wallet shows is enough for a payment in the settlement
// asset. That balance includes unavailable funds. If that balance covers the payment, the message
// "insufficient funds" would contradict what the sender sees.
func (a *API) walletBalanceCovers(tx *ledger.Tx) (bool, error) {
	settlement := a.node.Network().Settlement
	t, ok := tx.Op.(*ledger.Transfer)
	if !ok || len(t.Legs) != 1 || t.Legs[0].Asset != settlement {
		return false, nil
	}
	state, err := a.node.State()
	if err != nil {
		return false, err
	}
	sum, err := holdingIn(state, t.Legs[0].From, settlement)
	return sum.Cmp(t.Legs[0].Amount) >= 0, err
}

// recoverRejected recovers the sender of a rejected transaction if its error message needs that.
// For nonce errors it also returns the sender's next nonce.
func (a *API) recoverRejected(v native.Verdict) (next uint64, err error) {
	switch v.Code {
	case ledger.CodeNonceSpent, ledger.CodeNonceTooLow, ledger.CodeNonceTooHigh:
		v.Tx.RecoverSigners() // cannot fail: a nonce error implies valid signatures
		next, err = a.nextNonce(v.Tx.Sender, a.node.Height(), Latest)
	case ledger.CodeInsufficientBalance:
		v.Tx.RecoverSigners()
	}
	return next, err
}

// alreadyCommitted returns the error for a resubmitted transaction that is already in a block.
func (a *API) alreadyCommitted(hash crypto.Hash, raw []byte, height ledger.Height) error {
	tx, _ := ledger.DecodeHashed(a.node.Network(), raw, hash)
	v := native.Verdict{Hash: hash, Tx: tx, Code: ledger.CodeNonceSpent, HolderHash: &hash}
	next, err := a.recoverRejected(v)
	if err != nil {
		return err
	}
	e := sendRefusal(v, tx, a.node.Network(), next)
	e.Message += fmt.Sprintf("; this same transaction is included in block %d", height)
	e.Data.Hint = "do not pay again unless eth_getTransactionReceipt shows status 0x0 for data.hash"
	return e
}

// wrongNetwork returns the error message for a transaction that is not signed
// for this chain.
func wrongNetwork(raw []byte, net *ledger.Network, meaning string) string {
	var tx types.Transaction
	if tx.UnmarshalBinary(raw) != nil {
		return meaning
	}
	if !tx.Protected() {
		return "only replay-protected (EIP-155) transactions allowed over RPC"
	}
	return fmt.Sprintf("invalid chain id for signer: have %s want %d: %s", tx.ChainId(), net.ChainID, meaning)
}

// submitAndWait submits a transaction and waits until it is committed. On a timeout, the error has the code and
// data that EIP-7966 specifies.
func (a *API) submitAndWait(ctx context.Context, req *jsonrpc.Request, raw []byte, timeout time.Duration) (crypto.Hash, error) {
	hash := crypto.Keccak256(raw)
	if err := a.submit(ctx, req, raw); err != nil {
		return hash, err
	}
	_, err := a.native.AwaitReceipt(ctx, req, hash, timeout)
	if e, ok := errors.AsType[*jsonrpc.Error](err); ok && e.Data.Name == jsonrpc.KindTimeout.Name {
		late := jsonrpc.KindSyncTimeout.With("no receipt within %d ms; the transaction was accepted and may still be committed", timeout.Milliseconds())
		late.PlainData = hash.String()
		return hash, late
	}
	return hash, err
}
