//go:build long

package web

import (
	"fmt"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

func TestAmountFilterParsesRegionalNumberFormats(t *testing.T) {
	const rejected = ""
	for text, want := range map[string]string{
		"1200": "1,200", "1,200": "1,200", "1,200.50": "1,200.5", "1.200,50": "1,200.5", "1.200.000": "1,200,000", "1200,5": "1,200.5",
		"1 200,50": "1,200.5", "1\u202f200": "1,200", "1’200.50": "1,200.5", "1,20,000": "120,000", "0,125": "0.125", "0.125": "0.125",
		".5": "0.5", "12.": "12", "010": "10", "0": "0", "1.2000": "1.2", "1234.567": "1,234.567",
		"1.200": rejected, "1,2,3": rejected, "1,200,5": rejected, "12 00": rejected, "-5": rejected, "1e3": rejected, "1/3": rejected,
		"$5": rejected, ".": rejected,
	} {
		p := &parameters{values: url.Values{"min": {text}}}
		if got := shownNumber(p.amount("min"), 0); got != want || (p.err != nil) != (want == rejected) {
			t.Errorf("%q is read as %q, %v; want %q", text, got, p.err, want)
		}
	}
}

var anyTag = regexp.MustCompile(`<[^>]*>`)

// visibleText returns a page without its markup, on one line.
func visibleText(page string) string {
	return strings.Join(strings.Fields(html.UnescapeString(anyTag.ReplaceAllString(page, ""))), " ")
}

func TestPaymentPagesFindPaymentsByAmountReferenceAndID(t *testing.T) {
	alice := ledgertest.Address("alice")
	bob := ledgertest.Address("bob")
	carol := ledgertest.Address("carol")
	chain := explorertest.New(t, 3)
	var bond ledger.Leg // BOND has no decimals
	for _, e := range chain.At(0).Events {
		if e.Symbol == "BOND" {
			bond = ledger.Leg{From: alice, To: carol, Asset: e.Asset, Amount: ledger.NewAmount(1200)}
		}
	}
	batch := &ledger.Transfer{}
	for i := range 30 {
		bond.Reference = fmt.Sprint("INV-2026-", i)
		batch.Legs = append(batch.Legs, bond)
	}
	batch.Legs[7].To, batch.Legs[7].Amount = bob, ledger.NewAmount(1187)
	batch.Legs[8].To, batch.Legs[8].Amount = bob, ledger.NewAmount(500)
	placed := chain.Block(chain.Sign("alice", batch, ""), chain.Sign("alice", &ledger.CreateHold{From: alice, To: bob, Asset: bond.Asset,
		Amount: ledger.NewAmount(9), Expiry: chain.At(0).Time + 9000, Reference: "order 7"}, ""))
	chain.Block(chain.Sign("bob", &ledger.CaptureHold{Hold: placed.Results[1].Events[0].Other, Amount: ledger.NewAmount(4)}, ""))
	q := indextest.Indexed(t, explorertest.SQLite(t), chain)
	pages := newPages(q)

	supplier := "/payments?about=1,200&from=2027-01-11&to=2027-01-17&timeZone=Europe/Berlin&payee=" + bob.String()
	for target, phrases := range map[string][]string{
		supplier:                       {"of 1,080–1,320", "1 payment", "Total: 1,187 BOND", "INV-2026-7", "CET", "P1-1-7"},
		"/payments?reference=inv-2026": {"30 payments", "Total: 35,287 BOND", "Next page"},
		"/payments?reference=none":     {"No matching payments up to block 2"},
		"/payments/P1-1-7":             {"1,187 BOND", alice.String(), bob.String(), "INV-2026-7", "with 29 other movements"},
		"/payments/P1-2-0":             {"Hold placed", "paid only if the hold is captured"},
		"/payments/P2-1-0":             {"captured from a hold", "order 7 from the hold"},
		"/search?q=INV-2026":           {"30 results", "All payments whose reference starts with INV-2026"},
		"/payments?about=5&min=1":      {"cannot be combined"},
		"/payments?min=1.200":          {"write 1200 if the point separates thousands"},
		"/payments?asset=NONE":         {"no indexed asset"},
	} {
		text := visibleText(get(pages, target).Body.String())
		for _, phrase := range phrases {
			if !strings.Contains(text, phrase) {
				t.Errorf("%s does not say %q:\n%s", target, phrase, text)
			}
		}
	}
	if w := get(pages, "/search?q=P1-1-7"); w.Code != http.StatusFound || w.Header().Get("Location") != "/payments/P1-1-7" {
		t.Errorf("a search for an ID: %d %s", w.Code, w.Header().Get("Location"))
	}

	for _, mistake := range []string{"about=1.200", "payee=nobody", "asset=NOPE", "period=never"} {
		w := get(pages, "/payments?reference=INV-77&"+mistake)
		if page := w.Body.String(); w.Code != http.StatusBadRequest || !strings.Contains(page, "Invalid") || !strings.Contains(page, `value="INV-77"`) {
			t.Errorf("%s: status %d, or the page lacks the reason or the form", mistake, w.Code)
		}
	}

	link := regexp.MustCompile(`/api/v1/payments\.csv[^"]*`).FindString(get(pages, supplier).Body.String())
	export := get(api.New(api.Options{Queries: q}), html.UnescapeString(link)).Body.String()
	if strings.Count(export, "\n") != 2 || !strings.Contains(export, "P1-1-7,") {
		t.Errorf("%s does not export the page's payment:\n%s", link, export)
	}
}

func TestPaymentsPageSaysWhenItsCountIsIncomplete(t *testing.T) {
	chain := explorertest.New(t, 3)
	leg := ledger.Leg{From: ledgertest.Address("alice"), To: ledgertest.Address("bob"), Asset: chain.Network().Settlement, Amount: ledger.NewAmount(1)}
	batch := &ledger.Transfer{Legs: slices.Repeat([]ledger.Leg{leg}, query.MaxPaymentScan/2)}
	chain.Block(chain.Sign("alice", batch, ""), chain.Sign("alice", batch, ""))
	pages := newPages(indextest.Indexed(t, explorertest.SQLite(t), chain))
	for target, phrase := range map[string]string{"/payments": "At least 1,000 payments", "/payments?type=issue": "Search older payments"} {
		text := visibleText(get(pages, target).Body.String())
		if !strings.Contains(text, phrase) || !strings.Contains(text, "Counting stopped") || strings.Contains(text, "Total:") ||
			strings.Contains(text, "No matching") {
			t.Errorf("%s does not say %q, or claims to be complete:\n%.900s", target, phrase, text)
		}
	}
	// The first page reached the scan limit without a match. The next page finds the genesis issuances, and must offer a
	// CSV download.
	older := regexp.MustCompile(`href="([^"]*)">Search older`).FindStringSubmatch(get(pages, "/payments?type=issue").Body.String())
	if text := visibleText(get(pages, html.UnescapeString(older[1])).Body.String()); !strings.Contains(text, "P0-0-") ||
		!strings.Contains(text, "Download CSV") {
		t.Errorf("the last page lacks its payments or their export:\n%s", text)
	}
}
