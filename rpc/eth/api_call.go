package eth

import (
	"context"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/holiman/uint256"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// call implements eth_call. It runs an asset's read-only functions, or
// simulates a transfer.
func (a *API) call(_ context.Context, req *jsonrpc.Request) (any, error) {
	c, height, err := a.callParams(req)
	if err != nil {
		return nil, err
	}
	answer, err := a.tryCall(c, height)
	return wire.Bytes(answer), err
}

// estimateGas implements eth_estimateGas. It returns a fixed figure if the
// transaction would be applied.
func (a *API) estimateGas(_ context.Context, req *jsonrpc.Request) (any, error) {
	c, height, err := a.callParams(req)
	if err != nil {
		return nil, err
	}
	if reason := a.noTransaction(c, height); reason != nil {
		return nil, reason
	}
	if err := a.estimable(c, height); err != nil {
		return nil, err
	}
	return hexutil.Uint64(GasOf(c.Data)), nil
}

func (a *API) callParams(req *jsonrpc.Request) (*Call, ledger.Height, error) {
	c, id := takeCall(req, a.node.Network()), takeBlockID(req)
	takeNoOverrides(req)
	takeNoOverrides(req)
	if req.Err != nil {
		return nil, 0, req.Err
	}
	height, err := a.needHeight(id)
	return c, height, err
}

// tryCall executes a call. As on Ethereum, an address without code accepts any
// call and does nothing, except that any value must be transferable.
func (a *API) tryCall(c *Call, height ledger.Height) ([]byte, error) {
	if c.To == nil {
		return nil, reverted(ledger.CodeUnsupportedCall.Info().Meaning)
	}
	view, err := a.node.View(height)
	if err != nil {
		return nil, err
	}
	token, err := tokenAt(view, crypto.Address(*c.To))
	if err != nil {
		return nil, err
	}
	if token == nil {
		if c.Value.IsZero() {
			return nil, nil
		}
		return nil, a.wouldMove(c, height)
	}
	return a.callToken(token, c, height)
}

// callToken executes a call to an asset.
func (a *API) callToken(token *erc20, c *Call, height ledger.Height) ([]byte, error) {
	if !c.Value.IsZero() {
		return nil, a.wouldMove(c, height) // always rejected; wouldMove supplies the reason
	}
	if reason := Refusal(c.Data); reason != "" {
		return nil, reverted(reason)
	}
	answer, reason, reads, err := Read(token, c.Data)
	switch {
	case err != nil:
		return nil, err
	case reason != "":
		return nil, reverted(reason)
	case reads:
		return answer, nil
	}
	return True(), a.wouldMove(c, height)
}

// estimable validates the transaction for which a wallet requests an estimate.
// That is not always what the wallet sends. The amount is 0 until the user
// types one, and MetaMask computes "Max" by asking about nine tenths of the
// balance, which is rounded down here to the asset's precision. Any other
// amount must be exact, so that the wallet can warn before signing.
func (a *API) estimable(c *Call, height ledger.Height) error {
	if c.To == nil || len(c.Data) > 0 {
		return a.wouldMove(c, height)
	}
	view, err := a.node.View(height)
	if err != nil {
		return err
	}
	net := a.node.Network()
	has, err := holding(view, crypto.Address(c.From), net.Settlement)
	if err != nil {
		return err
	}
	tenths := new(uint256.Int).Mul(Wei(net, has), uint256.NewInt(9))
	if c.Value.Eq(tenths.Div(tenths, uint256.NewInt(10))) {
		c.Value = RoundDown(net, c.Value)
	}
	if !c.Value.IsZero() {
		return a.wouldMove(c, height)
	}
	asset, err := view.Asset(crypto.Address(*c.To))
	if err != nil {
		return err
	}
	if asset != nil {
		return reverted(ledger.CodeRecipientIsAsset.Info().Meaning)
	}
	state, err := a.node.State()
	if err != nil {
		return err
	}
	return a.checkRecipient(state, crypto.Address(*c.To))
}

// checkRecipient reverts if admission would reject to as a keyless recipient.
func (a *API) checkRecipient(state ledger.Reader, to crypto.Address) error {
	body := ledger.Body{Op: &ledger.Transfer{Legs: []ledger.Leg{{To: to}}}}
	code, _, err := ledger.CheckRecipients(a.node.Network(), state, &body, native.HoldHistory(a.node))
	if err != nil || code == ledger.Applied {
		return err
	}
	return reverted(code.Info().Meaning)
}

// noTransaction returns an error if a call to an asset names an unsupported
// function. Its message is more specific than the ledger's code would be.
func (a *API) noTransaction(c *Call, height ledger.Height) error {
	if c.To == nil || len(c.Data) == 0 || IsTransfer(c.Data) {
		return nil
	}
	view, err := a.node.View(height)
	if err != nil {
		return err
	}
	asset, err := view.Asset(crypto.Address(*c.To))
	if err != nil || asset == nil {
		return err
	}
	if reason := Refusal(c.Data); reason != "" {
		return reverted(reason)
	}
	return nil
}

// wouldMove simulates a call as a transaction under the ledger's rules. It
// returns nil if the transaction would be applied.
func (a *API) wouldMove(c *Call, height ledger.Height) error {
	net := a.node.Network()
	leg, code := ledger.EthereumLeg(net, (*crypto.Address)(c.To), c.Value, c.Data)
	coin := code == ledger.CodeAmountOutOfRange && len(c.Data) == 0 // more than any account can hold
	if code != ledger.Applied && !coin {
		return reverted(code.Info().Meaning)
	}
	leg.From = crypto.Address(c.From)
	if leg.From.IsZero() { // omitted, which go-ethereum sends as the zero address
		return reverted(ledger.CodeUnknownSender.Info().Meaning)
	}
	state, time, err := a.node.StateAt(height)
	if err != nil {
		return err
	}
	if coin {
		return a.shortOf(code, c, leg.From, state)
	}
	next, err := nextOf(state, leg.From)
	if err != nil {
		return err
	}
	var result ledger.TxResult
	if len(c.Data) > 0 {
		result, err = ledger.SimulateCall(net, time, state, next, leg)
	} else {
		body := ledger.Body{Sender: leg.From, Nonce: next, Op: &ledger.Transfer{Legs: []ledger.Leg{leg}}}
		// An Ethereum envelope has one signature: that of the sender's own key.
		result, err = ledger.SimulateBody(net, time, state, &body, []crypto.Address{leg.From})
	}
	if err != nil {
		return err
	}
	if result.Code == ledger.Applied {
		return a.checkRecipient(state, leg.To)
	}
	return a.refusedCall(result.Code, c, leg, state)
}

// nextOf returns an account's next nonce, or 0 if the account does not exist.
func nextOf(state ledger.Reader, address crypto.Address) (ledger.Nonce, error) {
	raw, err := state.Get(ledger.KeyAccount(address))
	if err != nil || raw == nil {
		return 0, err
	}
	account, err := ledger.DecodeAccount(raw)
	return account.Window.Next, err
}

// refusedCall reports a refusal to a wallet as a revert with a reason. The
// exception is insufficient native coin, for which wallets recognise
// go-ethereum's message.
func (a *API) refusedCall(code ledger.Code, c *Call, leg ledger.Leg, state ledger.Reader) error {
	if !c.Value.IsZero() && leg.Asset == a.node.Network().Settlement && (code == ledger.CodeInsufficientBalance || code == ledger.CodeUnknownSender) {
		return a.shortOf(code, c, leg.From, state)
	}
	return reverted(code.Info().Meaning)
}

// shortOf returns the error for native coin that the sender cannot send:
// go-ethereum's if the total balance is too low, and the ledger's if part of it
// is held.
func (a *API) shortOf(code ledger.Code, c *Call, from crypto.Address, state ledger.Reader) error {
	net := a.node.Network()
	sum, err := holdingIn(state, from, net.Settlement)
	if err != nil {
		return err
	}
	if has := Wei(net, sum); has.Lt(c.Value) {
		return insufficientFunds(from, has, c.Value, code)
	}
	return reverted(code.Info().Meaning)
}

func insufficientFunds(from crypto.Address, has, wants *uint256.Int, code ledger.Code) *jsonrpc.Error {
	return refusalOf(code, "insufficient funds for gas * price + value: address %s have %s want %s", from, has.Dec(), wants.Dec())
}
