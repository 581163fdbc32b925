package eth

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/visible"
	"github.com/tallystick/tallystick/rpc/wire"
)

// requireOwn denies the call unless at least one of the accounts is the key's. It reads no state.
func requireOwn(req *jsonrpc.Request, accounts ...crypto.Address) {
	if req.Err == nil && !slices.ContainsFunc(accounts, req.Binding().Allows) {
		req.Err = jsonrpc.KindBound.Plain()
	}
}

func takeOwnAddress(req *jsonrpc.Request) crypto.Address {
	account := takeAddress(req)
	requireOwn(req, account)
	return account
}

// takeOwnCall takes a call, and denies it if it is sent by another account, or reads a holding or an allowance
// that concerns only other accounts. The sender is optional, because a transaction from the zero address reverts
// before it reads any account.
func (a *API) takeOwnCall(req *jsonrpc.Request) *Call {
	c := a.takeCall(req)
	if req.Err != nil {
		return nil
	}
	if from := crypto.Address(c.From); !from.IsZero() {
		requireOwn(req, from)
	}
	if accounts := accountsRead(c.Data); len(accounts) > 0 {
		requireOwn(req, accounts...)
	}
	c.binding = req.Binding()
	return c
}

// accountsRead returns the accounts that a call of a read-only function asks about: the holder for balanceOf, and
// the owner and spender for allowance.
func accountsRead(data []byte) (accounts []crypto.Address) {
	if len(data) < len(selector{}) || functions[selector(data)] == nil {
		return nil
	}
	args := data[len(selector{}):]
	for i := range min(functions[selector(data)].addresses, len(args)/32) {
		accounts = append(accounts, crypto.Address(args[32*i+12:]))
	}
	return accounts
}

// checkSupplyVisible denies a call of totalSupply if the caller's key may not see the token's supply.
func checkSupplyVisible(c *Call, token *erc20) error {
	if bytes.HasPrefix(c.Data, selectorTotalSupply[:]) && !visible.Supply(c.binding, token.Issuer, token.Flags) {
		return jsonrpc.KindUnavailableToBound.With("the API key cannot see the supply of a deposit asset, because it is not bound to the issuer")
	}
	return nil
}

// stateFor returns the state on which the caller's key may simulate a body, or an error if it may not.
func (c *Call) stateFor(state ledger.Reader, body *ledger.Body) (ledger.Reader, error) {
	state, err := native.StateFor(c.binding, state, body)
	if err == nil && state == nil {
		err = jsonrpc.KindBound.Plain()
	}
	return state, err
}

// sendOwnTransaction is sendRawTransaction for a bound key. Only the sender is told that a transaction is already
// known, because that error contains the sender's next nonce. native.API.Admit decides what the key may submit.
func (a *API) sendOwnTransaction(ctx context.Context, req *jsonrpc.Request, raw wire.Bytes) (any, error) {
	hash := crypto.Keccak256(raw)
	if known, err := a.node.Transaction(hash); known != nil || err != nil { // only Admit decodes a new transaction
		if tx := a.decode(raw); tx != nil && req.Binding().Allows(tx.Sender) {
			return a.sendRawTransaction(ctx, req, raw)
		}
	}
	return hash, a.submit(ctx, req, raw)
}

func (a *API) sendOwnTransactionSync(ctx context.Context, req *jsonrpc.Request, raw wire.Bytes, timeout time.Duration) (*Receipt, error) {
	hash, err := a.submitAndWait(ctx, req, raw, timeout)
	if err != nil {
		return nil, err
	}
	return afterSubmission(ctx, a, req, func(a *API) (*Receipt, error) { return a.ownReceipt(req.Binding(), hash) })
}

// decode returns a transaction with its sender, or nil if the bytes are not a transaction.
func (a *API) decode(raw []byte) *ledger.Tx {
	tx, code := ledger.Decode(a.node.Network(), raw)
	if code != ledger.Applied || tx.Envelope != ledger.EnvelopeNative && tx.RecoverSigners() != ledger.Applied {
		return nil
	}
	return tx
}
