package query

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

func reasonsOf(list []Restriction) string {
	var reasons []string
	for _, r := range list {
		reasons = append(reasons, r.Reason)
	}
	return strings.Join(reasons, " ")
}

func TestSpendableBalanceEqualsTheLargestAcceptedTransfer(t *testing.T) {
	chain := explorertest.New(t, 78)
	alice, sponsor := ledgertest.Address("alice"), ledgertest.Address("m0")
	bond, want := chain.AssetOf("BOND"), map[ledger.Height]string{0: ""}
	act := func(by string, op ledger.Operation, reasons string) {
		want[chain.Apply(chain.Sign(by, op, "")).Height] = reasons
	}
	vote := func(action ledger.Action, reasons string) { want[chain.Decide(action).Height] = reasons }
	freeze := func(amount uint64) ledger.Operation {
		return &ledger.FreezeBalance{Asset: bond, Account: alice, Amount: ledger.NewAmount(amount)}
	}
	act("issuer", freeze(90_000), "balanceFrozen")
	act("issuer", freeze(200_000), "balanceFrozen")
	act("issuer", &ledger.FreezeHolder{Asset: bond, Account: alice}, "holderFrozen balanceFrozen")
	act("issuer", freeze(0), "holderFrozen")
	act("issuer", &ledger.UnfreezeHolder{Asset: bond, Account: alice}, "")
	act("issuer", &ledger.PauseAsset{Asset: bond}, "assetPaused")
	act("issuer", &ledger.ResumeAsset{Asset: bond}, "")
	act("m0", &ledger.FreezeAccount{Account: alice}, "frozen")
	act("m0", &ledger.UnfreezeAccount{Account: alice}, "")
	vote(&ledger.SuspendMemberAction{Member: sponsor}, "memberSuspended")
	vote(&ledger.ReinstateMemberAction{Member: sponsor}, "")
	act("issuer", freeze(5), "balanceFrozen")
	act("issuer", &ledger.RetireAsset{Asset: bond}, "assetRetired")
	vote(&ledger.RemoveMemberAction{Member: sponsor}, "memberRemoved assetRetired")

	accepts := func(height ledger.Height, b Balance, amount ledger.Amount) bool {
		leg := ledger.Leg{From: alice, To: ledgertest.Address("issuer"), Asset: b.Asset, Amount: amount}
		tx := chain.Sign("alice", &ledger.Transfer{Legs: []ledger.Leg{leg}}, "")
		result, err := ledger.Simulate(chain.Network(), chain.At(height).Time, chain.State(height), tx)
		if err != nil {
			t.Fatal(err)
		}
		return result.Code == ledger.Applied
	}
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		r, _ := indexed(t, d, chain)
		for height, reasons := range want {
			list, err := r.Balances(t.Context(), alice, Moment{Height: &height}, Page{})
			if err != nil || len(list.Items) != 3 {
				t.Fatal(list, err)
			}
			for _, b := range list.Items {
				more, _ := b.Spendable.Add(ledger.NewAmount(1))
				if accepts(height, b, more) || !b.Spendable.IsZero() && !accepts(height, b, b.Spendable) {
					t.Errorf("block %d: the ledger does not accept exactly %s %s", height, b.Spendable, b.Symbol)
				}
				if b.Available != ledger.NewAmount(100_000) || b.Asset == bond && reasonsOf(b.Restrictions) != reasons {
					t.Errorf("block %d: got %+v, want %q", height, b, reasons)
				}
			}
		}
		list, err := r.Accounts(t.Context(), AccountFilter{Member: &sponsor}, Page{})
		unmarked := func(a Account) bool { return a.Status != "active" || reasonsOf(a.Restrictions) != "memberRemoved" }
		if err != nil || len(list.Items) == 0 || slices.ContainsFunc(list.Items, unmarked) {
			t.Errorf("the removed member's accounts: %+v, %v", list, err)
		}
		for at, reasons := range map[Moment]string{{}: "memberRemoved", {Height: new(ledger.Height(1))}: ""} {
			if a, err := r.Account(boundTo(t, "alice"), alice, at); err != nil || reasonsOf(a.Restrictions) != reasons {
				t.Errorf("a bound key got %+v, %v, want %q", a, err, reasons)
			}
		}
	})
}

func TestFrozenCustomerCannotSeeThatItsSponsoringMemberIsSuspended(t *testing.T) {
	chain, alice := explorertest.New(t, 78), ledgertest.Address("alice")
	chain.Apply(chain.Sign("m0", &ledger.FreezeAccount{Account: alice}, ""))
	chain.Decide(&ledger.SuspendMemberAction{Member: ledgertest.Address("m0")})
	r, _ := indexed(t, explorertest.SQLite(t), chain)
	for want, ctx := range map[string]context.Context{"frozen memberSuspended": t.Context(), "frozen": boundTo(t, "alice")} {
		if a, err := r.Account(ctx, alice, Moment{}); err != nil || reasonsOf(a.Restrictions) != want {
			t.Errorf("the account: got %+v, %v, want %q", a, err, want)
		}
		if list, err := r.Balances(ctx, alice, Moment{}, Page{}); err != nil || reasonsOf(list.Items[0].Restrictions) != want {
			t.Errorf("the balances: got %+v, %v, want %q", list, err, want)
		}
	}
}

func TestCustomerSeesOnlyTheCurrentStatusOfItsSponsoringMember(t *testing.T) {
	chain := explorertest.New(t, 78)
	alice, sponsor := ledgertest.Address("alice"), ledgertest.Address("m0")
	suspended := chain.Decide(&ledger.SuspendMemberAction{Member: sponsor}).Height
	chain.Decide(&ledger.RemoveMemberAction{Member: sponsor})
	r, _ := indexed(t, explorertest.SQLite(t), chain)
	ctx := boundTo(t, "alice")
	for at, want := range map[Moment]string{{}: "memberRemoved", {Height: &suspended}: ""} {
		if a, err := r.Account(ctx, alice, at); err != nil || reasonsOf(a.Restrictions) != want {
			t.Errorf("the account: got %+v, %v, want %q", a, err, want)
		}
		if list, err := r.Balances(ctx, alice, at, Page{}); err != nil || reasonsOf(list.Items[0].Restrictions) != want {
			t.Errorf("the balances: got %+v, %v, want %q", list, err, want)
		}
	}
}

func TestOldCursorDoesNotRevealThePastStatusOfASponsoringMember(t *testing.T) {
	chain := explorertest.New(t, 78)
	alice, sponsor := ledgertest.Address("alice"), ledgertest.Address("m0")
	ctx := boundTo(t, "alice")
	chain.Decide(&ledger.SuspendMemberAction{Member: sponsor})
	earlier, _ := indexed(t, explorertest.SQLite(t), chain)
	first, err := earlier.Balances(ctx, alice, Moment{}, Page{Limit: 1})
	if err != nil || first.Next == nil {
		t.Fatal(first, err)
	}
	chain.Decide(&ledger.RemoveMemberAction{Member: sponsor})
	later, _ := indexed(t, explorertest.SQLite(t), chain)
	for want, ctx := range map[string]context.Context{"memberSuspended": t.Context(), "memberRemoved": ctx} {
		next, err := later.Balances(ctx, alice, Moment{}, Page{Cursor: *first.Next})
		if err != nil || reasonsOf(next.Items[0].Restrictions) != want || !next.Items[0].Spendable.IsZero() {
			t.Errorf("got %+v, %v, want %q", next, err, want)
		}
	}
}
