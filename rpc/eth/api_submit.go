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

// sendRawTransaction is eth_sendRawTransaction. It takes native envelopes too.
func (a *API) sendRawTransaction(ctx context.Context, req *jsonrpc.Request, raw wire.Bytes) (any, error) {
	hash := crypto.Keccak256(raw)
	known, err := a.node.Transaction(hash)
	switch {
	case err != nil:
		return nil, err
	case known != nil && known.Height == 0:
		return nil, alreadyKnown(hash)
	case known != nil:
		return nil, a.spentBySame(hash, raw, known.Height)
	}
	return hash, a.submit(ctx, req, raw)
}

// sendRawTransactionSync is eth_sendRawTransactionSync (EIP-7966). Bytes that wait
// or are committed already are waited for: a call again does no harm.
func (a *API) sendRawTransactionSync(ctx context.Context, req *jsonrpc.Request, raw wire.Bytes, timeout time.Duration) (any, error) {
	if err := a.submit(ctx, req, raw); err != nil {
		return nil, err
	}
	return a.awaitReceipt(ctx, req, crypto.Keccak256(raw), timeout)
}

// submit hands raw to admission, and words what speaks against it as go-ethereum
// would.
func (a *API) submit(ctx context.Context, req *jsonrpc.Request, raw []byte) error {
	verdict, err := a.native.Admit(ctx, req, raw)
	if err != nil {
		return err
	}
	own := verdict.HolderHash != nil && *verdict.HolderHash == verdict.Hash
	if verdict.Code == ledger.Applied || own {
		return nil
	}
	net := a.node.Network()
	tx, next, err := a.lookAt(verdict, raw)
	if err != nil {
		return err
	}
	e := sendRefusal(verdict, tx, net, next)
	if verdict.Code == ledger.CodeInsufficientBalance {
		unavailable, err := a.seesEnough(tx)
		if err != nil {
			return err
		}
		if unavailable {
			e.Message = native.RefusalAt(verdict.Code, verdict.Location).Message
		}
	}
	return e
}

// seesEnough reports whether the sender of a payment in the settlement asset sees as
// much in its balance, of which a part is not available: to speak of insufficient
// funds would belie what it sees.
func (a *API) seesEnough(tx *ledger.Tx) (bool, error) {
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

// lookAt takes a refused transaction apart, as far as the wording of its refusal
// needs it, and finds its sender's next nonce where that matters.
func (a *API) lookAt(v native.Verdict, raw []byte) (tx *ledger.Tx, next uint64, err error) {
	tx, _ = ledger.DecodeHashed(a.node.Network(), raw, v.Hash)
	switch v.Code {
	case ledger.CodeNonceSpent, ledger.CodeNonceTooLow, ledger.CodeNonceTooHigh:
		tx.RecoverSigners() // it has been: the code says so
		next, err = a.nextNonce(tx.Sender, a.node.Height(), Latest)
	case ledger.CodeInsufficientBalance:
		tx.RecoverSigners()
	}
	return tx, next, err
}

// spentBySame answers for bytes that are in the chain already.
func (a *API) spentBySame(hash crypto.Hash, raw []byte, height ledger.Height) error {
	v := native.Verdict{Hash: hash, Code: ledger.CodeNonceSpent, HolderHash: &hash}
	tx, next, err := a.lookAt(v, raw)
	if err != nil {
		return err
	}
	e := sendRefusal(v, tx, a.node.Network(), next)
	e.Message += fmt.Sprintf("; this same transaction is included in block %d", height)
	e.Data.Hint = "do not pay again unless eth_getTransactionReceipt shows status 0x0 for data.hash"
	return e
}

// wrongNetwork words what is wrong with a transaction for another chain.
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

// awaitReceipt waits for a receipt. When it does not come in time, the error has
// the code and the data of EIP-7966.
func (a *API) awaitReceipt(ctx context.Context, req *jsonrpc.Request, hash crypto.Hash, timeout time.Duration) (any, error) {
	_, err := a.native.AwaitReceipt(ctx, hash, timeout)
	var e *jsonrpc.Error
	if errors.As(err, &e) && e.Data.Name == jsonrpc.KindTimeout.Name {
		late := jsonrpc.KindSyncTimeout.With("no receipt within %d ms; the transaction was accepted and may still be committed", timeout.Milliseconds())
		late.PlainData = hash.String()
		return nil, late
	}
	if err != nil {
		return nil, err
	}
	return a.receipt(ctx, req, hash)
}
