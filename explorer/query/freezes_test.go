package query

import (
	"errors"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

func TestFreezesAreFoundWithOrWithoutABalance(t *testing.T) {
	for _, name := range []string{"alice", "m1"} { // m1 has never held the asset
		t.Run(name, func(t *testing.T) {
			chain, account := explorertest.New(t, 78), ledgertest.Address(name)
			bond, want := chain.AssetOf("BOND"), map[ledger.Height]string{0: ""}
			act := func(op ledger.Operation, frozen string) {
				want[chain.Apply(chain.Sign("issuer", op, "")).Height] = frozen
			}
			act(&ledger.FreezeHolder{Asset: bond, Account: ledgertest.Address("bob")}, "")
			act(&ledger.FreezeHolder{Asset: bond, Account: account}, "BOND")
			act(&ledger.UnfreezeHolder{Asset: bond, Account: account}, "")
			act(&ledger.FreezeHolder{Asset: bond, Account: account}, "BOND")
			act(&ledger.RetireAsset{Asset: bond}, "")
			explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
				r, _ := indexed(t, d, chain)
				for height, frozen := range want {
					assets, err := r.FrozenAssets(boundTo(t, name), account, Moment{Height: &height}, 10)
					got := ""
					for _, a := range assets {
						got += a.Symbol
					}
					if err != nil || got != frozen {
						t.Errorf("%s in block %d: got %q, %v, want %q", name, height, got, err, frozen)
					}
				}
			})
		})
	}
}

func TestCustomerSeesOnlyItsOwnBanksFreezesAndNoCaseReference(t *testing.T) {
	const reference = "SAR-4711"
	chain, one := explorertest.NewLatest(t, 78), ledger.NewAmount(1)
	alice, bob, issuer := ledgertest.Address("alice"), ledgertest.Address("bob"), ledgertest.Address("issuer")
	act := func(op ledger.Operation) *ledger.Tx { return chain.Sign("issuer", op, "case") }
	asset := chain.Apply(act(&ledger.CreateAsset{Symbol: "R", Name: "R", Flags: ledger.FlagFreezable | ledger.FlagClawback | ledger.FlagRestricted})).
		Results[0].Events[0].Asset
	chain.Apply(act(&ledger.ApproveHolder{Asset: asset, Account: alice}), act(&ledger.Issue{Asset: asset, To: alice, Amount: ledger.NewAmount(2)}),
		act(&ledger.RevokeHolder{Asset: asset, Account: alice}), act(&ledger.FreezeHolder{Asset: asset, Account: alice, Reference: reference}),
		act(&ledger.Clawback{Asset: asset, From: alice, To: issuer, Amount: one, Reason: 1, Reference: reference}),
		act(&ledger.GrantAllowance{Spender: ledgertest.Address("dave"), Purpose: ledger.PurposeFreeze, Asset: asset, AnyPayee: true, Amount: one,
			Expiry: chain.At(0).Time + 100_000}),
		chain.Sign("dave", &ledger.FreezeHolder{Asset: asset, Account: bob, Reference: reference}, "case"))
	for i := range uint64(20) { // more than two pages
		chain.Apply(act(&ledger.FreezeBalance{Asset: asset, Account: bob, Amount: ledger.NewAmount(i + 1)}))
	}
	chain.Apply(act(&ledger.FreezeBalance{Asset: chain.AssetOf("BOND"), Account: bob, Amount: one, Reference: reference}))
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		r, _ := indexed(t, d, chain)
		visibleTransactionsOnly(t, boundTo(t, "alice"), r, chain)
		visibleTransactionsOnly(t, boundTo(t, "bob"), r, chain)
		if list, err := r.Transactions(boundTo(t, "bob"), TransactionFilter{}, Page{Limit: 1}); err != nil || len(list.Items) != 1 || list.Next != nil {
			t.Errorf("Bob's transactions: %+v, %v", list, err)
		}
		for name, want := range map[string]int{"alice": 1, "bob": 0} {
			if assets, err := r.FrozenAssets(boundTo(t, name), ledgertest.Address(name), Moment{}, 10); err != nil || len(assets) != want {
				t.Errorf("%s is frozen in %v, %v", name, assets, err)
			}
		}
		delegated := chain.At(2).Txs[6].Hash
		if tx, err := r.Provable(boundTo(t, "issuer"), delegated); err != nil || tx.EventList[1].Event.Reference != reference {
			t.Errorf("the issuer sees %+v, %v", tx, err)
		}
		for name, want := range map[string]bool{"alice": false, "issuer": true} {
			ctx, account := boundTo(t, name), ledgertest.Address(name)
			statement, err1 := r.Statement(ctx, StatementFilter{Account: account, Asset: asset}, Page{})
			payments, err2 := r.Payments(ctx, PaymentFilter{Reference: "sar"}, Page{})
			movements, err3 := r.Movements(ctx, MovementFilter{Account: &account, Reference: reference}, Page{})
			if err := errors.Join(err1, err2, err3); err != nil {
				t.Fatal(err)
			}
			if strings.Contains(jsonOf(t, statement), reference) != want || len(payments.Items) > 0 != want || len(movements.Items) > 0 != want {
				t.Errorf("%s sees %+v, %+v and %+v", name, statement, payments, movements)
			}
		}
	})
}
