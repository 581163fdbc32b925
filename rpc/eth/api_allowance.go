package eth

import (
	"errors"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
)

// allowance returns how much the spender can pay from the owner's balance, as of the time of the token's block.
// Allowances are only in the ledger's state, so they can be read at fewer heights than balances.
func (t *erc20) allowance(owner, spender crypto.Address) (ledger.Amount, error) {
	if t.height == 0 { // a genesis has no allowances
		return ledger.Amount{}, nil
	}
	state, time, err := t.node.StateAt(t.height)
	if errors.Is(err, native.ErrUnknownHeight) {
		return ledger.Amount{}, t.checkNeverGranted()
	}
	if err != nil {
		return ledger.Amount{}, err
	}
	id := ledger.AllowanceID{Owner: owner, Spender: spender, Purpose: ledger.PurposePay, Asset: t.Asset.Asset}
	a, _, err := ledger.ReadAllowance(state, id, time)
	return a.Remaining(), err
}

// checkNeverGranted returns the error for an allowance at a height whose state is pruned. It returns nil if the
// protocol version at that height had no allowances, because the amount is then known to be zero.
func (t *erc20) checkNeverGranted() error {
	if hint, err := upgradeHint(t.node, ledger.KindApprove); hint != "" || err != nil {
		return err // not upgraded yet, so no header is needed; a node lacks the header of the snapshot that it starts at
	}
	if protocol, err := t.node.ProtocolAt(t.height); err != nil || protocol < ledger.ProtocolAllowances {
		return err
	}
	return jsonrpc.KindUnknownHeight.With(
		"historical state is not available: this node no longer has the allowances of block %d; request a recent block",
		t.height)
}

// upgradeHint is native.UpgradeHint for the latest state.
func upgradeHint(node native.State, kind ledger.Kind) (string, error) {
	state, err := node.State()
	if err != nil {
		return "", err
	}
	return native.UpgradeHint(state, kind)
}

// simulateAllowanceCall implements simulate for the results of ledger.EthereumAllowanceCall.
func (a *API) simulateAllowanceCall(c *Call, height ledger.Height, op ledger.Operation, code ledger.Code) error {
	state, time, err := a.node.StateAt(height)
	if err != nil {
		return err
	}
	body := &ledger.Body{Sender: crypto.Address(c.From), Op: op}
	switch protocol, err := ledger.ReadProtocol(state); {
	case err != nil:
		return err
	case protocol < op.Kind().Protocol():
		return c.revert(ledger.CodeUnsupportedCall)
	case code != ledger.Applied:
		return c.revert(code)
	case body.Sender.IsZero(): // go-ethereum sends an omitted sender as the zero address
		return c.revert(ledger.CodeUnknownSender)
	}
	nonces, err := native.NonceWindow(state, body.Sender)
	if err != nil {
		return err
	}
	body.Nonce = nonces.Next
	if code, err = a.simulateSigned(c, state, time, body); err != nil || code == ledger.Applied {
		return err
	}
	return c.revert(code)
}

// simulateSigned returns the mempool's verdict on a body that only the sender's own key signs. For a bound key, it
// reveals no more than ledger_simulate.
func (a *API) simulateSigned(c *Call, state ledger.Reader, time ledger.UnixTime, body *ledger.Body) (ledger.Code, error) {
	state, err := c.stateFor(state, body)
	if err != nil {
		return 0, err
	}
	result, err := ledger.SimulateBody(a.node.Network(), time, state, body, []crypto.Address{body.Sender})
	if err != nil || result.Code != ledger.Applied {
		return result.Code, err
	}
	code, _, err := a.native.CheckRecipients(c.binding, state, body)
	return code, err
}
