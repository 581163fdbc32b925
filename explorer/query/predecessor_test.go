package query

import (
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// checkState compares the index with the ledger's state after a block, which must be the last indexed block.
func checkState(t *testing.T, r *Reader, chain *explorertest.Chain, h ledger.Height) {
	t.Helper()
	state := chain.State(h)
	for key, value := range state {
		checkRecord(t, r, h, key, value)
	}
	assets := pages(t, 100, true, func(p Page) (*List[Asset], error) { return r.Assets(t.Context(), AssetFilter{}, p) })
	for _, a := range assets {
		want, _ := ledger.DecodeAsset(state[string(ledger.KeyAsset(a.Asset))])
		if a.Symbol != want.Symbol || *a.Supply != want.Supply || a.Issuer != want.Issuer || a.Status != want.Status.String() || a.Cap != want.Cap {
			t.Errorf("asset %+v, want %+v", a, want)
		}
		checkHolders(t, r, state, &a)
	}
	for _, hold := range pages(t, 1, true, func(p Page) (*List[Hold], error) { return r.Holds(t.Context(), HoldFilter{Status: "open"}, p) }) {
		if want, _, _ := ledger.ReadHold(state, hold.Hold); hold.Left != want.Amount || hold.Expiry != uint64(want.Expiry) || hold.Reference != want.Reference {
			t.Errorf("hold %+v, want %+v", hold, want)
		}
	}
	checkMembers(t, r, state)
	if got, want := allAllowances(t, t.Context(), r, AllowanceFilter{}, 100), allowancesIn(t, chain, h); !reflect.DeepEqual(got, want) {
		t.Errorf("allowances %+v, want %+v", got, want)
	}
	totals, err := r.Totals(t.Context())
	if err != nil || int(totals.Accounts) != count(state, "account/") || int(totals.Holds) != count(state, "hold/") || len(assets) != count(state, "asset/") {
		t.Errorf("totals %+v with %d assets: %v", totals, len(assets), err)
	}
}

func TestStateImportedFromAPreviousNetworkIsIndexedCorrectly(t *testing.T) {
	chain := explorertest.NewSuccessor(t)
	holds, orphan := chain.Holds(), ledgertest.Address("orphan")
	chain.Apply(chain.Sign("bob", &ledger.CaptureHold{Hold: holds[0], Amount: ledger.NewAmount(60)}, ""),
		chain.Sign("bob", &ledger.ReleaseHold{Hold: holds[1]}, ""), chain.Sign("m1", &ledger.AdmitAccount{Account: orphan}, ""))
	chain.GrowAllowances(3)
	chain.Pause(6000) // long enough for the third hold to expire
	chain.Grow(5)
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		r, db := indexed(t, d, chain)
		checkState(t, r, chain, chain.Top())
		for i, want := range []string{"captured", "released", "expired"} {
			if h, err := r.Hold(t.Context(), holds[i]); err != nil || h.Status != want {
				t.Errorf("hold %+v, want %s: %v", h, want, err)
			}
		}
		rollBackTo(t, db, 0)
		checkState(t, r, chain, 0)
		checkEvents(t, pages(t, 9, true, func(p Page) (*List[Event], error) { return r.BlockEvents(t.Context(), 0, p) }), chain.At(0).Events)
		if b, err := r.Block(t.Context(), 0); err != nil || int(b.Events) != len(chain.At(0).Events) ||
			!reflect.DeepEqual(b.Predecessor, chain.At(0).Predecessor) {
			t.Errorf("block 0 is %+v: %v", b, err)
		}
	})
	statuses := map[string]bool{}
	for key, value := range chain.State(0) {
		if a, _ := ledger.DecodeAccount(value); strings.HasPrefix(key, "account/") {
			statuses["account "+a.Status.String()] = true
		} else if a, _ := ledger.DecodeAsset(value); strings.HasPrefix(key, "asset/") {
			statuses["asset "+a.Status.String()] = true
		}
	}
	if len(statuses) != len(accountStatuses)+len(assetStatuses) {
		t.Errorf("the opening state has only the statuses %q", slices.Sorted(maps.Keys(statuses)))
	}
}

func TestRandomStateImportedAtGenesisIsIndexedCorrectly(t *testing.T) {
	old := explorertest.NewLatest(t, 14)
	old.Grow(60)
	old.GrowAllowances(10)
	chain := old.Successor()
	chain.Grow(10)
	r, _ := indexed(t, explorertest.SQLite(t), chain)
	checkState(t, r, chain, chain.Top())
}

func TestBalanceFromAPreviousNetworkIsNotListedAsAPayment(t *testing.T) {
	chain, alice := explorertest.NewSuccessor(t), ledgertest.Address("alice")
	coin, start := chain.Network().Settlement, chain.At(0).Time
	chain.Apply(chain.Sign("alice", &ledger.Transfer{Legs: []ledger.Leg{{From: alice, To: crypto.Address{1}, Asset: coin, Amount: ledger.NewAmount(5)}}}, ""))
	r, _ := indexed(t, explorertest.SQLite(t), chain)
	opening := balanceIn(t, chain.State(0), purse{alice, coin})
	for _, from := range []*ledger.UnixTime{nil, new(start - 86400), &start} {
		s, err := r.Statement(t.Context(), StatementFilter{Account: alice, Asset: coin, From: from, SumUpTo: 10}, Page{})
		if err != nil || s.From != uint64(start) || s.Opening.Available != opening.Available || s.Opening.Held != opening.Held ||
			*s.Totals != (StatementTotals{Lines: 1, Debits: 1, In: "0", Out: "5"}) {
			t.Errorf("the statement is %+v: %v", s, err)
		}
	}
	if list, err := r.Payments(t.Context(), PaymentFilter{}, Page{}); err != nil || list.Totals.Count != 1 {
		t.Errorf("the payments are %+v: %v", list, err)
	}

	_, statement := r.Statement(t.Context(), StatementFilter{Account: alice, Asset: coin, To: &start}, Page{})
	_, holders := r.HoldersAt(t.Context(), coin, Moment{Time: new(start - 1)}, Page{})
	for _, err := range []error{statement, holders} {
		if _, ok := errors.AsType[*InvalidError](err); !ok {
			t.Errorf("a query for the predecessor's time returned %v", err)
		}
	}
	if s, err := r.Status(boundTo(t, "alice")); err != nil || s.Predecessor != nil || !s.Successor {
		t.Errorf("a bound key's status is %+v: %v", s, err)
	}
}

func TestPaymentIDsSupportMillionsOfGenesisEvents(t *testing.T) {
	const n = 300_000_000
	if key, ok := parsePaymentID(paymentID(Place{}, n)); !ok || key != (movementKey{0, n}) {
		t.Errorf("the key is %+v", key)
	}
}
