package api

import (
	"encoding/csv"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/apikey"
)

func TestTransactionCSVListsThePaymentsTheCallerMaySee(t *testing.T) {
	chain := explorertest.NewMandates(t)
	alice := ledgertest.Address("alice")
	bob := ledgertest.Address("bob")
	unknown := crypto.Address{1}
	eur := chain.Debits.Op.(*ledger.TransferFrom).Legs[0].Asset
	settle := chain.Sign("alice", &ledger.Settle{
		Captures: []ledger.Capture{{By: alice, Hold: unknown, Amount: ledger.NewAmount(1)}},
		Legs:     []ledger.Leg{{From: alice, To: bob, Asset: unknown, Amount: ledger.NewAmount(2), Reference: "=1+1"}},
		Holds:    []ledger.Hold{{From: alice, To: bob, Asset: eur, Amount: ledger.NewAmount(3), Expiry: chain.At(0).Time + 9000}},
	}, "")
	chain.Block(settle)
	rest := New(Options{Queries: indextest.Indexed(t, explorertest.SQLite(t), chain.Chain)})
	names := strings.NewReplacer(alice.String(), "alice", bob.String(), "bob", ledgertest.Address("carol").String(), "carol", unknown.String(), "unknown")
	const debit = "applied,transfer,30.00,EUR,alice,bob,POWER-1,3000,"
	for name, c := range map[string]struct {
		tx      *ledger.Tx
		binding *apikey.Binding
		want    []string
	}{
		"a batch":           {chain.Debits, nil, []string{debit, "applied,transfer,77.77,EUR,carol,bob,SECRET-LEG,7777,"}},
		"a customer's part": {chain.Debits, apikey.Bind(alice), []string{debit}},
		"an issue":          {chain.Issue, nil, []string{"applied,issue,9.00,EUR,,alice,,900,"}},
		"no movements":      {chain.Grant, nil, nil},
		"a refused settlement": {settle, nil, []string{
			"refused,holdCaptured,,,,,,1,unknown", "refused,transfer,,unknown,alice,bob,'=1+1,2,", "refused,holdCreated,0.03,EUR,alice,bob,,3,",
		}},
		"a payee of a refused settlement": {settle, apikey.Bind(bob), nil},
	} {
		ctx, w := apikey.NewContext(t.Context(), &apikey.Key{Binding: c.binding}), httptest.NewRecorder()
		rest.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, Prefix+"/transactions/"+c.tx.Hash.String()+"/legs.csv", nil))
		if w.Code == http.StatusNotFound && c.binding != nil && c.want == nil {
			continue
		}
		rows, err := csv.NewReader(w.Body).ReadAll()
		if err != nil || w.Code != http.StatusOK {
			t.Fatalf("%s: status %d, %v", name, w.Code, err)
		}
		var got []string
		for _, row := range rows[1:] {
			if got = append(got, names.Replace(strings.Join(row[1:10], ","))); (row[0] == "") != (row[1] == "refused") {
				t.Errorf("%s: the payment ID is %q", name, row[0])
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
