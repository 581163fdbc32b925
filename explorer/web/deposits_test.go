//go:build long

package web

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

func TestPagesShowDepositsAndConversions(t *testing.T) {
	banks := explorertest.NewBanks(t, 16)
	leg, expiry := explorertest.Leg("alice", "bob", banks.A, 12_34, "INV-9"), banks.At(0).Time+9000
	grant := func(purpose ledger.Purpose) *ledger.Tx {
		return banks.Sign("bankA", &ledger.GrantAllowance{Spender: ledgertest.Address("dave"), Purpose: purpose, Asset: banks.A,
			Amount: ledger.NewAmount(250), AnyPayee: true, Expiry: expiry}, "")
	}
	batch := banks.Sign("alice", &ledger.Transfer{Legs: []ledger.Leg{leg, explorertest.Leg("alice", "carol", banks.A, 1_00, "")}}, "")
	id := fmt.Sprintf("P%d-1-0", banks.Apply(batch).Height)
	banks.Apply(grant(ledger.PurposeFreeze), grant(ledger.PurposeRedeem),
		banks.Sign("alice", &ledger.CreateHold{From: leg.From, To: leg.To, Asset: leg.Asset, Amount: ledger.NewAmount(77_00), Expiry: expiry}, ""))
	hold := banks.Holds()[0]
	banks.Apply(banks.Sign("bob", &ledger.CaptureHold{Hold: hold, Amount: ledger.NewAmount(7_00)}, ""))
	pages := pagesAndAPI(indextest.Indexed(t, explorertest.SQLite(t), banks.Chain))

	const converted = "(paid in EURA, received in EURB)"
	for path, texts := range map[string][]string{
		"/":                                    {converted, "!reserves for"},
		"/payments?reference=INV":              {"1 payment<", converted},
		"/payments/" + id:                      {"Asset paid", "Asset received", "EURB"},
		"/transactions/" + batch.Hash.String(): {"13.34", "in 2 payments"},
		"/holds/" + hold.String():              {"<dt>Reserves</dt><dd>committed"},
		"/assets/EURA": {"Deposit asset", "<dt>Reserve</dt><dd>980.66", "holds</dt><dd>70.00", "Issued</dt><dd>500.00", "Paid out</dt><dd>19.34",
			"Added, net</dt><dd>1,000.00", "Supply so far</dt><dd>480.66"},
		"/assets/EUR": {"!Reconciliation", "reserves for"},
		"/accounts/" + addressOf("bob") + "?asset=EURB":            {"Chosen bank", "+12.34 EURB", "(hold captured)", "reserves committed"},
		"/accounts/" + addressOf("bob") + "/pending":               {"Chosen bank", "A payment from another bank"},
		"/accounts/" + addressOf("bankA") + "/statement?asset=EUR": {"reserves for", id, addressOf("alice"), addressOf("bob")},
		"/allowances": {"250 operations", "as a holder of EURA", "2.50 EURA", "redeem from"},
	} {
		checkElements(t, path, expect(t, pages, path, http.StatusOK, texts...))
	}
	for _, name := range []string{"bob", "bankA"} {
		for path, page := range crawl(t, asCustomer(pages, name), 6) {
			if name == "bob" && (strings.Contains(page, "980.66") || strings.Contains(page, "Committed to")) {
				t.Errorf("%s shows the bank's position to a customer", path)
			}
		}
	}
}

func TestPagesOfTheLargestBatchOfConversionsFitTheSizeLimit(t *testing.T) {
	banks := explorertest.NewBanks(t, 17)
	legs := slices.Repeat([]ledger.Leg{explorertest.Leg("alice", "bob", banks.A, 1, strings.Repeat("<", ledger.MaxReferenceBytes))}, 4096)
	batch := banks.Sign("alice", &ledger.Transfer{Legs: legs}, strings.Repeat("<", ledger.MaxMemoBytes))
	banks.Apply(batch)
	pages := pagesAndAPI(indextest.Indexed(t, explorertest.SQLite(t), banks.Chain))
	for path, text := range map[string]string{
		"/transactions/" + batch.Hash.String():                     "in 4,096 payments",
		"/payments?asset=EURB":                                     "4,096 payments",
		"/accounts/" + addressOf("bob") + "/statement?asset=EURB":  "Total in (4,096)",
		"/accounts/" + addressOf("bankA") + "/statement?asset=EUR": "Total out (4,096)",
	} {
		if page := expect(t, pages, path, http.StatusOK, text); len(page) > 300_000 {
			t.Errorf("%s has %d bytes", path, len(page))
		}
	}
}
