package native

import (
	"cmp"
	"context"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/visible"
	"github.com/tallystick/tallystick/rpc/wire"
)

// simulate reports what an unsigned transaction would do if it ran on the state at a given height. It rejects
// an operation that the key cannot submit, so that the client does not sign it. A bound key gets the state that
// StateFor allows.
func (a *API) simulate(_ context.Context, req *jsonrpc.Request, body ledger.Body, asked *ledger.Height) (*wire.Simulation, error) {
	if err := checkOperation(req, body.Op); err != nil {
		return nil, err
	}
	height, err := a.reached(asked)
	if err != nil {
		return nil, err
	}
	state, time, err := a.node.StateAt(height)
	if err == nil {
		err = a.checkProtocol(&body, height)
	}
	if err != nil {
		return nil, err
	}
	b, net := req.Binding(), a.node.Network()
	valid := ledger.CheckBody(net, &body) == ledger.Applied
	if valid { // an invalid body is rejected regardless of state
		if state, err = StateFor(b, state, &body); err != nil || state == nil {
			return nil, cmp.Or[error](err, jsonrpc.KindBound.Plain())
		}
	}
	result, at, err := a.dryRun(b, state, time, &body)
	if err != nil {
		return nil, err
	}
	out := simulationOf(b, height, result, at)
	if !valid { // an invalid body has no hash, authorisers or payees to report
		return out, nil
	}
	out.BodyHash = net.BodyHash(&body)
	if out.Authorisers, err = authorisersOf(state, &body); err != nil {
		return nil, err
	}
	out.InactivePayees, err = inactivePayees(b, state, payeesOf(body.Op, result.Events))
	return out, err
}

// simulationOf returns what a key with the binding learns from the result of dryRun.
func simulationOf(b *apikey.Binding, height ledger.Height, result ledger.TxResult, at ledger.Location) *wire.Simulation {
	out := &wire.Simulation{
		Height: uint64(height), Code: uint32(result.Code), Status: statusOf(result.Code), Events: []wire.Event{},
		Authorisers: []wire.Authority{}, InactivePayees: []wire.InactivePayee{},
	}
	if result.Code != ledger.Applied {
		out.Message, out.Leg, out.Address = describeRejection(result.Code, at)
	}
	if e := PayeeRefusal(result.Code, at); e != nil && b != nil {
		out.Code, out.Message = e.Data.Code, e.Message
	}
	for _, e := range result.Events {
		if e.Type != ledger.EventAccountCreated || visible.Event(b, &e) {
			out.Events = append(out.Events, wire.Event{Event: e})
		}
	}
	return out
}

// dryRun runs the mempool's admission checks on an unsigned transaction.
func (a *API) dryRun(b *apikey.Binding, state ledger.Reader, time ledger.UnixTime,
	body *ledger.Body) (result ledger.TxResult, at ledger.Location, err error) {
	net := a.node.Network()
	if result, err = ledger.SimulateBody(net, time, state, body, nil); err != nil {
		return result, at, err
	}
	if result.Code != ledger.Applied {
		at, err = ledger.Locate(net, time, state, body, nil, result.Code)
		return result, at, err
	}
	if result.Code, at, err = a.CheckRecipients(b, state, body); result.Code != ledger.Applied {
		result.Events = nil
	}
	return result, at, err
}

// statusOf returns the simulation status for a result code.
func statusOf(code ledger.Code) string {
	switch {
	case code == ledger.Applied:
		return "applied"
	case code.SpendsNonce():
		return "refused"
	}
	return "notIncludable"
}

// authorisersOf returns the accounts that must authorise a body, starting with
// the sender. An account that does not exist is listed with no keys, because
// nobody can sign for it.
func authorisersOf(state ledger.Reader, body *ledger.Body) ([]wire.Authority, error) {
	accounts := body.Authorisers()
	out := make([]wire.Authority, len(accounts))
	for i, account := range accounts {
		authority, err := readAuthority(state, account)
		if err != nil {
			return nil, err
		}
		if authority == nil {
			authority = &wire.Authority{Account: account, Keys: []ledger.Key{}}
		}
		out[i] = *authority
	}
	return out, nil
}
