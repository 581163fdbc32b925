package ledger_test

import (
	"fmt"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// Block limits assume that all transfer legs cost about the same. Deleting an exhausted allowance must therefore not
// write more bytes if its owner has many other allowances.
func TestUsingUpAnAllowanceWritesABoundedNumberOfBytes(t *testing.T) {
	names := make([]string, ledger.MaxAllowances)
	for i := range names {
		names[i] = fmt.Sprint("spender", i)
	}
	g := ledgertest.Genesis(ledger.PolicyAdmitted, append(names, "owner")...)
	g.Protocol = ledger.ProtocolAllowances
	c := ledgertest.NewCouncilOf(t, g)
	gold := c.Asset("GOLD")
	approve := func(spender string) ledgertest.Sent {
		return ledgertest.Sent{By: "owner", Op: &ledger.Approve{Asset: gold, Spender: addr(spender), Amount: units(1)}}
	}
	var grants []ledgertest.Sent
	for _, name := range names {
		grants = append(grants, approve(name))
	}
	c.Block(t, grants...)

	debit := &ledger.TransferFrom{Legs: []ledger.Leg{{From: addr("owner"), To: addr(names[7]), Asset: gold, Amount: units(1)}}}
	result, written := c.Apply(t, c.Sign(t, names[7], debit)), 0
	for _, change := range result.Changes {
		written += len(change.Key) + len(change.Value)
	}
	if code := result.Results[0].Code; code != ledger.Applied || written > 600 {
		t.Errorf("the debit has the result %s and writes %d bytes", code, written)
	}
	if got := c.Block(t, approve("issuer"), approve(names[7])); got[0] != ledger.Applied || got[1] != ledger.CodeTooManyAllowances {
		t.Errorf("two grants for the one free slot have the results %v", got)
	}
}
