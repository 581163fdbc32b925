//go:build long

package audit

import (
	"reflect"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// A successor's report has the same deposit assets as its predecessor's, although none of its blocks created them.
func TestReportReconcilesDepositAssetsAlsoOnASuccessor(t *testing.T) {
	c, period := ledgertest.NewCouncilOf(t, ledgertest.BanksGenesis()), Period{Amounts: map[crypto.Address]*Amounts{}}
	c.Observe = func(_ *ledgertest.State, _ ledger.Block, block *ledger.BlockResult) {
		for _, r := range block.Results {
			period.count(r.Events)
		}
	}
	b, units := ledgertest.FoundBanks(t, c), ledger.NewAmount
	alice, bob, bankA, bankB := ledgertest.Address("alice"), ledgertest.Address("bob"), ledgertest.Address("bankA"), ledgertest.Address("bankB")
	b.Send(t, "alice", &ledger.Transfer{Legs: []ledger.Leg{{From: alice, To: bob, Asset: b.A, Amount: units(100)}}})
	hold := b.Apply(t, b.Sign(t, "alice", &ledger.CreateHold{From: alice, To: bob, Asset: b.A, Amount: units(50), Expiry: b.Time + 100}))
	b.Send(t, "bob", &ledger.CaptureHold{Hold: hold.Results[0].Events[0].Other, Amount: units(20)})
	b.Send(t, "bankA", &ledger.CreateHold{From: bankA, To: bankB, Asset: b.Reserve, Amount: units(7), Expiry: b.Time + 100})
	want := Period{Issues: 1, Conversions: 2, Amounts: map[crypto.Address]*Amounts{b.A: {Issued: units(5000), PaidOut: units(120)}, b.B: {PaidIn: units(120)}}}
	if !reflect.DeepEqual(period, want) {
		t.Errorf("got %+v, want %+v", period, want)
	}

	initial := successorState(t, b.Chain)
	for name, state := range map[string]ledger.Reader{"predecessor": b.State, "successor": initial} {
		var r Report
		if err := r.checkSupplies(state); err != nil {
			t.Fatal(err)
		}
		want := []Asset{
			{b.A, "DEPA", 2, units(4880), units(4880), &Deposit{bankA, ledgertest.Address("m0"), b.Reserve, units(880), units(30)}},
			{b.B, "DEPB", 2, units(120), units(120), &Deposit{bankB, ledgertest.Address("m1"), b.Reserve, units(1120), units(0)}},
		}
		if !reflect.DeepEqual(r.Assets[1:3], want) || r.Assets[0].Deposit != nil || r.Assets[3].Deposit != nil {
			t.Errorf("%s: got %+v, want %+v between COIN and GOLD", name, r.Assets, want)
		}
	}
	events, err := ledger.NewOpeningEvents(initial)
	if err != nil {
		t.Fatal(err)
	}
	opening := Opening{Balances: map[crypto.Address]ledger.Amount{}}
	if opening.count(events); opening.Holds != 2 || opening.Balances[b.A] != units(4880) || opening.Balances[b.B] != units(120) {
		t.Errorf("the successor opens with %+v", opening)
	}
}

// successorState returns the initial state of a network that continues a chain with the same members.
func successorState(t *testing.T, c *ledgertest.Chain) ledger.SortedState {
	var last ledger.SortedState
	for _, e := range c.State.Under("") {
		last = append(last, ledger.Change{Key: []byte(e.Key), Value: e.Value})
	}
	g := ledgertest.BanksGenesis()
	g.NetworkID, g.ChainID, g.Accounts, g.Assets, g.Balances = "successor", ledger.DeriveChainID("successor"), nil, nil, nil
	for i := range g.Members {
		g.Members[i].ConsensusKey = ledgertest.ConsensusKey("successor of " + g.Members[i].Name)
	}
	g.Predecessor = &ledger.Predecessor{
		Format: ledger.SuccessorFormat, NetworkIDs: ledger.NetworkIDs{NetworkID: c.Net.ID, ChainID: c.Net.ChainID}, Height: uint64(c.Height),
		BlockTime: c.Time, Settlement: c.Net.Settlement, SettlementDecimals: c.Net.SettlementDecimals,
	}
	built, err := g.BuildFrom(last)
	if err != nil {
		t.Fatal(err)
	}
	return built.Changes
}
