package query

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// withoutMiddle is a database in which a query fails if it looks up a movement whose event index is from 150 to 450.
type withoutMiddle struct{ *store.Store }

func (db withoutMiddle) JoinMovement() string {
	const overflow = "abs(CASE WHEN d.n BETWEEN 150 AND 450 THEN -9223372036854775807 - 1 ELSE 0 END)"
	return strings.Replace(db.Store.JoinMovement(), "n = d.n", "n = d.n + "+overflow, 1)
}

func TestPageOfAKeysMovementsDoesNotReadItsWholeBatch(t *testing.T) {
	b, bob := explorertest.NewBanks(t, 71), ledgertest.Address("bob")
	b.Apply(b.Sign("alice", &ledger.Transfer{Legs: slices.Repeat([]ledger.Leg{explorertest.Leg("alice", "bob", b.A, 1, "ref")}, 200)}, ""))
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		r, db := indexed(t, d, b.Chain)
		r.db = withoutMiddle{db}
		for _, f := range []MovementFilter{{Account: &bob}, {Account: &bob, Type: "transfer"}, {Account: &bob, Kind: "transfer", Reference: "ref"}} {
			for _, p := range []Page{{Limit: 5}, {Limit: 5, Ascending: true}} {
				for range 2 {
					got, err := r.Movements(boundTo(t, "bob"), f, p)
					if err != nil {
						t.Fatalf("%+v, %+v: %v", f, p, err)
					}
					want, err := r.Movements(t.Context(), f, p)
					if err != nil {
						t.Fatal(err)
					}
					wantSame(t, fmt.Sprintf("%+v, %+v", f, p), got, want)
					p.Cursor = *got.Next
				}
			}
		}
	})
}

// The entries of alice's balances are merged, and bob has too many balances for that. Each payment of bob to himself has two entries.
func TestKeyListsTheMovementsOfManyBalances(t *testing.T) {
	chain := explorertest.NewOf(t, 72, func(g *ledger.Genesis) {
		for i := range maxMergedBalances + 1 {
			g.Assets = append(g.Assets, ledger.GenesisAsset{Symbol: fmt.Sprint("MANY", i), Name: "One of many", Issuer: ledgertest.Address("issuer")})
		}
	})
	var issues []*ledger.Tx
	var legs []ledger.Leg
	for i := range maxMergedBalances + 1 {
		asset := chain.AssetOf(fmt.Sprint("MANY", i))
		issues = append(issues, chain.Sign("issuer", &ledger.Issue{Asset: asset, To: ledgertest.Address("bob"), Amount: ledger.NewAmount(2)}, ""))
		legs = append(legs, explorertest.Leg("bob", []string{"alice", "bob"}[i%2], asset, 1, ""))
	}
	chain.Apply(append(issues, chain.Sign("bob", &ledger.Transfer{Legs: legs}, ""))...)
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		r, _ := indexed(t, d, chain)
		for _, name := range []string{"alice", "bob"} {
			sameMovements(t, boundTo(t, name), r, chain, ledgertest.Address(name))
		}
	})
}
