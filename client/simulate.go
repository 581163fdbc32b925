package client

import (
	"context"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Simulate reports what a body would do if it were signed and alone in the next block.
func (c *Client) Simulate(ctx context.Context, body ledger.Body) (*wire.Simulation, error) {
	return answer[wire.Simulation](ctx, c, "ledger_simulate", body)
}

// Check simulates a body and returns the ledger's rejection, if any, as an *Error. For
// a transfer the error names the leg and the address. If signers are given, Check also
// verifies that none is missing or superfluous; it does not ask them to sign.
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
	if code == ledger.Applied {
		return nil
	}
	e := Rejected(code)
	e.Message, e.Leg, e.Address = s.Message, s.Leg, s.Address
	return e
}

// checkSigners predicts the ledger's rule: every account reaches its threshold, and
// without any one signer some account would not.
func checkSigners(accounts []wire.Authority, signers []Signer) error {
	needed := map[crypto.Address]bool{}
	for _, account := range accounts {
		signing := slices.DeleteFunc(slices.Clone(account.Keys), func(k ledger.Key) bool {
			return !slices.ContainsFunc(signers, func(s Signer) bool { return s.Address() == k.Address })
		})
		var weight uint64
		for _, k := range signing {
			weight += uint64(k.Weight)
		}
		if weight < account.Threshold {
			e := Rejected(ledger.CodeUnauthorized)
			e.Message, e.Address = fmt.Sprintf("%s (account %s)", e.Message, account.Account), &account.Account
			return e
		}
		for _, k := range signing {
			needed[k.Address] = needed[k.Address] || weight-uint64(k.Weight) < account.Threshold
		}
	}
	if slices.ContainsFunc(signers, func(s Signer) bool { return !needed[s.Address()] }) {
		return Rejected(ledger.CodeSuperfluous)
	}
	return nil
}
