package index

import (
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

func TestDepositRowsMatchTheLedgerAfterRestartOrRollback(t *testing.T) {
	banks := explorertest.NewBanks(t, 8)
	banks.GrowPayments(50)
	seen := map[ledger.EventType]bool{}
	for h := range banks.Top() {
		for _, result := range banks.At(h + 1).Results {
			for _, e := range result.Events {
				seen[e.Type] = true
			}
		}
	}
	for kind := ledger.EventDepositCreated; kind <= ledger.EventHoldCommitted; kind++ {
		if !seen[kind] {
			t.Fatalf("the chain has no %s", kind.Name())
		}
	}
	want := single(t, banks.Chain)
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		db, rows := d.Open(t), map[ledger.Height]map[string][]string{}
		heights := []ledger.Height{0, 2, 7, 20, 33, banks.Top()}
		for _, h := range heights {
			run(t, db, until{banks.Source(), h}, h, Options{})
			if rows[h] = dump(t, db); h >= 7 {
				compareBanks(t, db, banks, banks.State(h), h)
			}
		}
		same(t, rows[banks.Top()], want)
		for i := len(heights) - 2; i >= 0; i-- {
			if err := RollBack(t.Context(), db, heights[i]); err != nil {
				t.Fatal(err)
			}
			same(t, dump(t, db), rows[heights[i]])
		}
	})
}

func TestASuccessorKeepsDepositsChoicesAndCommitments(t *testing.T) {
	banks := explorertest.NewBanks(t, 9)
	leg := explorertest.Leg("alice", "bob", banks.A, 100, "")
	banks.Apply(banks.Sign("alice", &ledger.CreateHold{From: leg.From, To: leg.To, Asset: leg.Asset, Amount: leg.Amount, Expiry: banks.At(0).Time + 9000}, ""))
	banks.Apply(banks.Sign("bob", &ledger.CaptureHold{Hold: banks.Holds()[0], Amount: ledger.NewAmount(30)}, ""))
	banks.Chain = banks.Successor()
	banks.GrowPayments(10)
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		db := d.Open(t)
		for _, h := range []ledger.Height{0, banks.Top()} {
			run(t, db, until{banks.Source(), h}, h, Options{})
			compareBanks(t, db, banks, banks.State(h), h)
		}
	})
}

// compareBanks compares the newest indexed balances, supplies, commitments and choices with the ledger's.
func compareBanks(t *testing.T, db *store.Store, banks *explorertest.Banks, state ledger.MapState, h ledger.Height) {
	t.Helper()
	record := func(kind store.RecordKind, key []byte, into any) {
		err := db.QueryRow(t.Context(), "SELECT coalesce((SELECT record FROM versions WHERE kind = ? AND key = ? ORDER BY height DESC LIMIT 1), '{}')",
			int64(kind), key).Scan(store.Record(into))
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, asset := range []crypto.Address{banks.A, banks.B} {
		var got store.AssetRecord
		record(store.KindAsset, asset[:], &got)
		want, _ := ledger.DecodeAsset(state[string(ledger.KeyAsset(asset))])
		d, _, _ := ledger.ReadDeposit(state, asset)
		if g := got.Deposit; got.Supply != want.Supply || got.Holds != want.Holds ||
			d != (ledger.Deposit{Asset: asset, Member: g.Member, ReserveAsset: g.ReserveAsset, Committed: g.Committed}) {
			t.Fatalf("block %d: %+v %+v, want %+v %+v", h, got, g, want, d)
		}
	}
	for _, name := range explorertest.Customers {
		account := ledgertest.Address(name)
		var got store.ChoiceRecord
		record(store.KindChoice, store.ChoiceKey(account, banks.Reserve), &got)
		if want, _ := ledger.ReadChoice(state, account, banks.Reserve); got.Asset != want {
			t.Fatalf("block %d: %s chose %s, want %s", h, name, got.Asset, want)
		}
		for _, asset := range []crypto.Address{banks.A, banks.B, banks.Reserve} {
			got, _, err := lastEntry(t.Context(), db, balanceID{account, asset}, store.OwnAt(h+1))
			if want, _ := ledger.DecodeBalance(state[string(ledger.KeyBalance(account, asset))]); err != nil || got.Balance != want {
				t.Fatalf("block %d: %s has %+v, want %+v: %v", h, name, got, want, err)
			}
		}
	}
}
