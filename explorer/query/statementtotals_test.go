package query

import (
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// The totals are the same on every page, and reconcile with the ledger's balances.
func TestStatementTotalsMatchTheLedgerOnEveryPage(t *testing.T) {
	chain := explorertest.New(t, 53)
	alice := ledgertest.Address("alice")
	bob := ledgertest.Address("bob")
	coin := chain.Network().Settlement
	pay := func(from, to crypto.Address, n uint64) *ledger.Transfer {
		return &ledger.Transfer{Legs: []ledger.Leg{{From: from, To: to, Asset: coin, Amount: ledger.NewAmount(n)}}}
	}
	chain.Pause(1)
	place := chain.Sign("alice", &ledger.CreateHold{
		From: alice, To: bob, Asset: coin, Amount: ledger.NewAmount(5000), Expiry: chain.At(0).Time + 9000, Reference: "order"}, "")
	hold := chain.Network().HoldID(alice, place.Nonce, 0)
	chain.Block(place, chain.Sign("alice", pay(alice, bob, 1), ""), chain.Sign("bob", pay(bob, alice, 20), ""))
	chain.Block(chain.Sign("alice", pay(alice, alice, 300), ""), chain.Sign("alice", pay(alice, bob, 1<<40), ""),
		chain.Sign("bob", &ledger.CaptureHold{Hold: hold, Amount: ledger.NewAmount(4000)}, ""),
		chain.Sign("bob", &ledger.ReleaseHold{Hold: hold}, ""))
	want := StatementTotals{Lines: 7, Credits: 2, Debits: 3, In: "320", Out: "4301"}
	if closing := balanceIn(t, chain.State(2), purse{alice, coin}); closing.Available != ledger.NewAmount(100_000+320-4301) {
		t.Fatalf("the ledger's balance is %+v", closing)
	}
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		r, _ := indexed(t, d, chain)
		f, entries := StatementFilter{Account: alice, Asset: coin, From: &chain.At(1).Time, SumUpTo: want.Lines}, map[string]string{}
		for _, line := range pages(t, 2, false, func(p Page) (*List[StatementLine], error) {
			s, err := r.Statement(t.Context(), f, p)
			if err != nil || s.Totals == nil || *s.Totals != want {
				t.Fatalf("the statement is %+v (%v), want the totals %+v", s, err, want)
			}
			return &List[StatementLine]{Items: s.Items, Next: s.Next}, nil
		}) {
			entries[line.EntryID] = line.ShownReference()
		}
		if len(entries) != want.Lines || entries["P2-3-0-heldOut"] != "order" {
			t.Errorf("the entries and their references are %v", entries)
		}
		f.SumUpTo--
		if s, err := r.Statement(t.Context(), f, Page{}); err != nil || s.Totals != nil {
			t.Errorf("above the limit, the statement is %+v (%v)", s, err)
		}
	})
}
