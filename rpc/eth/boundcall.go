package eth

import (
	"context"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// requireOwn denies the call unless the account is one of the key's. It reads no state.
func requireOwn(req *jsonrpc.Request, account crypto.Address) {
	if req.Err == nil && !req.Binding().Allows(account) {
		req.Err = jsonrpc.KindBound.Plain()
	}
}

func takeOwnAddress(req *jsonrpc.Request) crypto.Address {
	account := takeAddress(req)
	requireOwn(req, account)
	return account
}

// takeOwnCall takes a call, and denies it if it is sent by another account or reads another account's holding.
// The sender is optional, because a transfer from the zero address reverts before it reads any account.
func (a *API) takeOwnCall(req *jsonrpc.Request) *Call {
	c := a.takeCall(req)
	if req.Err != nil {
		return nil
	}
	if from := crypto.Address(c.From); !from.IsZero() {
		requireOwn(req, from)
	}
	if holder, ok := holderOf(c.Data); ok {
		requireOwn(req, holder)
	}
	c.binding = req.Binding()
	return c
}

// holderOf returns the account that call data asks about: the first parameter of a read-only function, if that
// parameter is an address.
func holderOf(data []byte) (holder crypto.Address, ok bool) {
	const end = len(selector{}) + 32
	if len(data) < end {
		return holder, false
	}
	f := functions[selector(data)]
	return crypto.Address(data[end-len(holder) : end]), f != nil && f.addresses > 0
}

// sendOwnTransaction is sendRawTransaction for a bound key. Only the sender is told that a transaction is already
// known, because that error contains the sender's next nonce. native.API.Admit decides what the key may submit.
func (a *API) sendOwnTransaction(ctx context.Context, req *jsonrpc.Request, raw wire.Bytes) (any, error) {
	tx := a.decode(raw)
	if tx != nil && req.Binding().Allows(tx.Sender) {
		return a.sendRawTransaction(ctx, req, raw)
	}
	return crypto.Keccak256(raw), a.submit(ctx, req, raw)
}

func (a *API) sendOwnTransactionSync(ctx context.Context, req *jsonrpc.Request, raw wire.Bytes, timeout time.Duration) (*Receipt, error) {
	hash, err := a.submitAndWait(ctx, req, raw, timeout)
	if err != nil {
		return nil, err
	}
	return a.ownReceipt(req.Binding(), hash)
}

// decode returns a transaction with its sender, or nil if the bytes are not a transaction.
func (a *API) decode(raw []byte) *ledger.Tx {
	tx, code := ledger.Decode(a.node.Network(), raw)
	if code != ledger.Applied || tx.Envelope != ledger.EnvelopeNative && tx.RecoverSigners() != ledger.Applied {
		return nil
	}
	return tx
}
