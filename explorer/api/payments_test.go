package api

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

func TestPaymentsAPIFiltersSumsAndExportsPayments(t *testing.T) {
	const legs = query.MaxLimit + 1 // enough payments to make the CSV export read a second page
	alice, bob := ledgertest.Address("alice"), ledgertest.Address("bob")
	chain := explorertest.New(t, 3)
	batch := &ledger.Transfer{}
	for i := range uint64(legs) {
		batch.Legs = append(batch.Legs, ledger.Leg{From: alice, To: bob, Asset: chain.Network().Settlement,
			Amount: ledger.NewAmount(1 + i%10), Reference: fmt.Sprint("=INV-", i)})
	}
	batch.Legs[1].Reference = "0042"
	chain.Block(chain.Sign("alice", batch, ""))
	h := harnessOf(t, indextest.Indexed(t, explorertest.SQLite(t), chain), nil)

	for filter, want := range map[string]string{
		"payer=" + alice.String():                                    "1001 5501",
		"type=transfer&account=" + bob.String():                      "1001 5501",
		"reference=%3Dinv-99":                                        "11 65",
		"asset=coin&minAmount=9&maxAmount=10":                        "200 1900",
		"maxDecimal=0.0000000000000000019":                           "101 101",
		"payee=" + alice.String() + "&type=transfer":                 "0",
		"lastDay=2027-01-14&timeZone=Pacific/Honolulu&type=transfer": "1001 5501",
		"lastDay=2027-01-14&type=transfer":                           "0",
	} {
		target := Prefix + "/payments?" + filter
		w := h.get(target)
		h.check(t, Prefix+"/payments", target, w)
		var list query.PaymentList
		if err := json.Unmarshal(w.Body.Bytes(), &list); err != nil || !list.Totals.Exact {
			t.Fatalf("%s: %v: %.300s", filter, err, w.Body)
		}
		got := fmt.Sprint(list.Totals.Count)
		for _, sum := range *list.Totals.Sums {
			got += " " + sum.Amount
		}
		if got != want {
			t.Errorf("%s: count and sum %s, want %s", filter, got, want)
		}
	}

	for target, says := range map[string]string{
		"/payments?minAmount=5":                         "requires asset",
		"/payments?asset=COIN&maxAmount=5&maxDecimal=5": "cannot be combined",
		"/payments?minDecimal=2&maxDecimal=1":           "must not be less",
		"/payments.csv?type=holdCreated":                "holdCaptured",
		"/payments/7":                                   "such as P812-4-0",
	} {
		if w := h.get(Prefix + target); w.Code != http.StatusUnprocessableEntity || !strings.Contains(w.Body.String(), says) {
			t.Errorf("%s: %d %s", target, w.Code, w.Body)
		}
	}

	rows, err := csv.NewReader(h.get(Prefix + "/payments.csv?spreadsheet=true&timeZone=Asia/Tokyo&type=transfer").Body).ReadAll()
	if err != nil || len(rows) != 1+legs {
		t.Fatalf("the export has %d rows, %v", len(rows), err)
	}
	want := []string{"P1-1-1000", rows[legs][1], "transfer", "0.000000000000000001", "COIN", alice.String(), bob.String(), "'=INV-1000", "", "",
		chain.At(1).Txs[0].Hash.String(), "1", "", "", "", "", "", "", ""}
	if !slices.Equal(rows[legs], want) || !strings.HasSuffix(rows[legs][1], "+09:00") || rows[2][7] != "'0042" {
		t.Errorf("the export has the rows %q and %q", rows[2], rows[legs])
	}
}
