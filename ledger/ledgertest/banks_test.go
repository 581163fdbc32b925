package ledgertest

import (
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

func TestCustomersOfTheTwoBanksCanPayEachOther(t *testing.T) {
	b, ten := NewBanks(t), ledger.NewAmount(10)
	code := b.Send(t, "alice", &ledger.Transfer{Legs: []ledger.Leg{{From: Address("alice"), To: Address("bob"), Asset: b.A, Amount: ten}}})
	if got := b.Balance(t, Address("bob"), "DEPB"); code != ledger.Applied || got != ten {
		t.Fatalf("the payment is %s, and bob has %s DEPB", code, got)
	}
}
