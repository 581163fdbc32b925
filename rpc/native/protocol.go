package native

import (
	"cmp"
	"fmt"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// An operation that needs a later protocol version is rejected with the error name and code of a release that does
// not know the operation. Only the text differs. The explanation is in the message, because clients replace hints.

// UpgradeHint explains why an operation of the given kind is rejected in this state, and how to upgrade the network.
// It returns "" if the state's protocol version has the operation.
func UpgradeHint(state ledger.Reader, kind ledger.Kind) (string, error) {
	return upgradeHint(state, kind.Protocol())
}

func upgradeHint(state ledger.Reader, needed uint64) (string, error) {
	active, err := ledger.ReadProtocol(state)
	if err != nil || active >= needed {
		return "", err
	}
	next, scheduled, err := ledger.ReadUpgrade(state)
	how := fmt.Sprintf("the members can upgrade with `tally proposal create --schedule-upgrade %d@HEIGHT:NAME` (see docs/network/protocol-upgrades.md)", needed)
	if scheduled && next.Version >= needed {
		how = fmt.Sprintf("the upgrade is scheduled for height %d", next.Height)
	}
	return fmt.Sprintf("this operation needs protocol %d, but protocol %d is active: %s", needed, active, how), err
}

// upgradeHintAt is like upgradeHint for the state at a height, which it reads only if necessary.
func (a *API) upgradeHintAt(height ledger.Height, needed uint64) (string, error) {
	if needed == ledger.FirstProtocol {
		return "", nil
	}
	state, _, err := a.node.StateAt(height)
	if err != nil {
		return "", err
	}
	return upgradeHint(state, needed)
}

// checkProtocol rejects a body in JSON if the protocol version at the height lacks its operation. For a release that
// does not know the operation, its name is an unknown field of the parameter.
func (a *API) checkProtocol(body *ledger.Body, height ledger.Height) error {
	if body.Op == nil {
		return nil
	}
	hint, err := a.upgradeHintAt(height, ledger.OperationProtocol(body.Op))
	if err != nil || hint != "" {
		return cmp.Or[error](err, jsonrpc.KindParams.With("%s", hint))
	}
	return nil
}

// explainProtocol returns the upgrade hint for a transaction that the mempool has rejected. The result is
// "" if the protocol version is not the cause or the state is unavailable.
func (a *API) explainProtocol(tx *ledger.Tx, v Verdict) string {
	if v.Code != ledger.CodeMalformed && v.Code != ledger.CodeUnsupportedCall && v.Code != ledger.CodeInvalidField {
		return ""
	}
	// The operation's kind is known even if its fields are invalid.
	hint, _ := a.upgradeHintAt(a.node.Height(), tx.Protocol())
	return hint
}
