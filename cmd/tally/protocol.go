package main

import (
	"context"
	"fmt"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// requireProtocol fails if the network's protocol version does not have the operation. Commands call it
// before they sign, because the ledger rejects such an operation only as malformed.
func requireProtocol(ctx context.Context, node *client.Client, op ledger.Operation) error {
	needed := ledger.OperationProtocol(op)
	if needed == ledger.FirstProtocol {
		return nil
	}
	params, err := node.Params(ctx)
	if err != nil || params.Protocol >= needed {
		return err
	}
	if status, err := node.Status(ctx); err == nil && status.CatchingUp { // the network may have upgraded already
		return &client.Error{Code: wire.CodeUnavailable, Name: "catchingUp", Message: "the node is catching up with the network"}
	}
	hint := fmt.Sprintf("to upgrade, install a release that supports version %d on every node, and then vote on "+
		"`tally proposal create --schedule-upgrade %[1]d@HEIGHT:NAME`; a new devnet starts with the latest version", needed)
	if u := params.Upgrade; u != nil && u.Version >= needed {
		hint = fmt.Sprintf("try again after the upgrade to version %d, which is scheduled for block %d", u.Version, u.Height)
	}
	subject := "the operation " + op.Kind().String()
	switch {
	case needed == op.Kind().Protocol():
	case needed == ledger.ProtocolDeposits:
		subject = "an allowance with this purpose"
	default:
		subject = "the parameter " + ledger.ParameterMaxNewRecords
	}
	return &failure{code: exitRefused, name: "upgradeRequired", hint: hint,
		err: fmt.Errorf("%s needs protocol version %d, but the network runs version %d", subject, needed, params.Protocol)}
}
