package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Simulate reports what a body would do if it were signed and were the only transaction in the next block.
func (c *Client) Simulate(ctx context.Context, body ledger.Body) (*wire.Simulation, error) {
	s, err := answer[completeSimulation](ctx, c, "ledger_simulate", body)
	return (*wire.Simulation)(s), err
}

// completeSimulation rejects a result that lacks the list of inactive payees, which could be mistaken for an empty list.
type completeSimulation wire.Simulation

func (s *completeSimulation) UnmarshalJSON(data []byte) error {
	*s = completeSimulation{} // discard another node's invalid answer
	if err := json.Unmarshal(data, (*wire.Simulation)(s)); err != nil {
		return err
	}
	if s.InactivePayees == nil {
		return errors.New("the simulation lacks inactivePayees")
	}
	return nil
}

// Check simulates a body and returns the ledger's rejection, if any, as an *Error. For
// a transfer the error names the leg and the address. If signers are given, Check also
// verifies that no signer is missing or superfluous; it does not ask them to sign.
func (c *Client) Check(ctx context.Context, body ledger.Body, signers ...Signer) error {
	s, err := c.Simulate(ctx, body)
	if err != nil {
		return err
	}
	code := ledger.Code(s.Code)
	if code.SpendsNonce() && len(signers) > 0 && len(s.Authorisers) > 0 {
		if err := checkSigners(s.Authorisers, signers); err != nil {
			return err
		}
	}
	return SimulatedRejection(s)
}

// SimulatedRejection returns the rejection that a simulation predicts as an *Error, or nil if there is none.
func SimulatedRejection(s *wire.Simulation) error {
	code := ledger.Code(s.Code)
	if code == ledger.Applied {
		return nil
	}
	e := Rejected(code)
	e.Message = s.Message
	e.Leg = s.Leg
	e.Address = s.Address
	return e
}

// checkSigners applies the ledger's rule: every account must reach its threshold, and
// every signer must be needed by some account.
func checkSigners(accounts []wire.Authority, signers []Signer) error {
	var addresses, needed []crypto.Address
	for _, s := range signers {
		addresses = append(addresses, s.Address())
	}
	for _, account := range accounts {
		authority := ledger.Authority{Keys: account.Keys, Threshold: account.Threshold}
		keys, ok := authority.NeededSigners(account.Account, addresses)
		if !ok {
			e := Rejected(ledger.CodeUnauthorized)
			e.Message, e.Address = fmt.Sprintf("%s (account %s)", e.Message, account.Account), &account.Account
			return e
		}
		needed = append(needed, keys...)
	}
	if slices.ContainsFunc(addresses, func(a crypto.Address) bool { return !slices.Contains(needed, a) }) {
		return Rejected(ledger.CodeSuperfluous)
	}
	return nil
}
