package eth

import (
	"fmt"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/holiman/uint256"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// call implements eth_call. It runs an asset's read-only functions, or
// simulates a transaction.
func (a *API) call(c *Call, id BlockID) (any, error) {
	height, err := a.needHeight(id)
	if err != nil {
		return nil, err
	}
	answer, err := a.tryCall(c, height)
	return wire.Bytes(answer), err
}

// estimateGas implements eth_estimateGas. It returns a fixed figure if the
// transaction would be applied.
func (a *API) estimateGas(c *Call, id BlockID) (any, error) {
	height, err := a.needHeight(id)
	if err != nil {
		return nil, err
	}
	if err := a.checkFunction(c, height); err != nil {
		return nil, err
	}
	return hexutil.Uint64(GasOf(c.Data)), a.checkEstimate(c, height)
}

// tryCall executes a call. As on Ethereum, an address without code accepts any call and does nothing. If the
// call has a nonzero `value` field, the transfer of that amount is simulated and must succeed.
func (a *API) tryCall(c *Call, height ledger.Height) ([]byte, error) {
	if c.To == nil {
		return nil, reverted(ledger.CodeUnsupportedCall.Info().Meaning)
	}
	token, err := a.tokenAt(height, crypto.Address(*c.To))
	if err != nil {
		return nil, err
	}
	if token == nil {
		if c.Value.IsZero() {
			return nil, nil
		}
		return nil, a.simulate(c, height)
	}
	return a.callToken(token, c, height)
}

// callToken executes a call to an asset.
func (a *API) callToken(token *erc20, c *Call, height ledger.Height) ([]byte, error) {
	if !c.Value.IsZero() {
		return nil, a.simulate(c, height) // always rejected; simulate supplies the reason
	}
	if err := a.checkSupported(c.Data); err != nil {
		return nil, err
	}
	if err := checkSupplyVisible(c, token); err != nil {
		return nil, err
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
	return True(), a.simulate(c, height)
}

// checkEstimate validates the transaction for which a wallet requests an estimate. It accepts two placeholder
// amounts. The first is 0, which wallets send until the user types an amount. The second is nine tenths of the
// balance, which MetaMask sends to compute "Max"; checkEstimate rounds it down to the asset's precision. Any
// other amount must fit that precision, so that the wallet can warn before signing.
func (a *API) checkEstimate(c *Call, height ledger.Height) error {
	if c.To == nil || len(c.Data) > 0 {
		return a.simulate(c, height)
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
		return a.simulate(c, height)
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
	return a.checkRecipient(c, state, crypto.Address(*c.To))
}

// checkRecipient returns a revert error if the node would reject a payment to the address because the address
// is known to have no key.
func (a *API) checkRecipient(c *Call, state ledger.Reader, to crypto.Address) error {
	body := ledger.Body{Op: &ledger.Transfer{Legs: []ledger.Leg{{To: to}}}}
	code, _, err := a.native.CheckRecipients(c.binding, state, &body)
	if err != nil || code == ledger.Applied {
		return err
	}
	return reverted(code.Info().Meaning)
}

// checkFunction returns an error if a call to an asset names an unsupported
// function. This error is more specific than the ledger's result code.
func (a *API) checkFunction(c *Call, height ledger.Height) error {
	if c.To == nil || len(c.Data) == 0 || IsTransfer(c.Data) {
		return nil
	}
	if token, err := a.tokenAt(height, crypto.Address(*c.To)); token == nil {
		return err
	}
	return a.checkSupported(c.Data)
}

// checkSupported returns a revert error if assets do not have the called function in the active protocol version.
func (a *API) checkSupported(data []byte) error {
	if reason := Refusal(data); reason != "" {
		return reverted(reason)
	}
	kind, ok := allowanceKind(data)
	if !ok {
		return nil
	}
	hint, err := upgradeHint(a.node, kind)
	if err != nil || hint == "" {
		return err
	}
	return reverted(kind.String() + " is not possible: " + hint)
}

// simulate simulates a call as a transaction under the ledger's rules. It
// returns nil if the transaction would be applied.
func (a *API) simulate(c *Call, height ledger.Height) error {
	if op, code := ledger.EthereumAllowanceCall((*crypto.Address)(c.To), c.Value, c.Data); op != nil {
		return a.simulateAllowanceCall(c, height, op, code)
	}
	return a.simulateTransfer(c, height)
}

// simulateTransfer implements simulate for a call that does not concern an allowance.
func (a *API) simulateTransfer(c *Call, height ledger.Height) error {
	net := a.node.Network()
	leg, code := ledger.EthereumLeg(net, (*crypto.Address)(c.To), c.Value, c.Data)
	coin := code == ledger.CodeAmountOutOfRange && len(c.Data) == 0 // more than any account can hold
	if code != ledger.Applied && !coin {
		return reverted(code.Info().Meaning)
	}
	leg.From = crypto.Address(c.From)
	if leg.From.IsZero() { // go-ethereum sends an omitted sender as the zero address
		return reverted(ledger.CodeUnknownSender.Info().Meaning)
	}
	state, time, err := a.node.StateAt(height)
	if err != nil {
		return err
	}
	if coin {
		return a.shortfallError(code, c, leg.From, state)
	}
	nonces, err := native.NonceWindow(state, leg.From)
	if err != nil {
		return err
	}
	body := ledger.Body{Sender: leg.From, Nonce: nonces.Next, Op: &ledger.Transfer{Legs: []ledger.Leg{leg}}}
	if state, err = c.stateFor(state, &body); err != nil {
		return err
	}
	var result ledger.TxResult
	if len(c.Data) > 0 {
		result, err = ledger.SimulateCall(net, time, state, nonces.Next, leg)
	} else {
		// An Ethereum envelope has one signature: that of the sender's own key.
		result, err = ledger.SimulateBody(net, time, state, &body, []crypto.Address{leg.From})
	}
	if err != nil {
		return err
	}
	if result.Code == ledger.Applied {
		return a.checkRecipient(c, state, leg.To)
	}
	return a.refusedCall(result.Code, c, leg, state)
}

// refusedCall reports a refusal to a wallet as a revert with a reason. If the sender lacks native coin, it uses
// go-ethereum's error message instead, because wallets recognise that message.
func (a *API) refusedCall(code ledger.Code, c *Call, leg ledger.Leg, state ledger.Reader) error {
	if !c.Value.IsZero() && leg.Asset == a.node.Network().Settlement && (code == ledger.CodeInsufficientBalance || code == ledger.CodeUnknownSender) {
		return a.shortfallError(code, c, leg.From, state)
	}
	return c.revert(code)
}

// revert returns the revert error for a result code, with as much of the reason as the caller's key may learn.
func (c *Call) revert(code ledger.Code) error {
	if e := native.PayeeRefusal(code, ledger.Location{}); e != nil && c.binding != nil {
		return reverted(e.Message)
	}
	return reverted(code.Info().Meaning)
}

// shortfallError returns the error for a sender that lacks native coin. It uses go-ethereum's message if the
// total balance is too low, and the ledger's message if part of the balance is held.
func (a *API) shortfallError(code ledger.Code, c *Call, from crypto.Address, state ledger.Reader) error {
	net := a.node.Network()
	sum, err := holdingIn(state, from, net.Settlement)
	if err != nil {
		return err
	}
	if has := Wei(net, sum); has.Lt(c.Value) {
		e := native.Refusal(code)
		e.Code = wire.CodeInvalidInput // as in go-ethereum
		e.Message = fmt.Sprintf("insufficient funds for gas * price + value: address %s have %s want %s", from, has.Dec(), c.Value.Dec())
		return e
	}
	return reverted(code.Info().Meaning)
}
