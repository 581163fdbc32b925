//go:build long

package web

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

func TestPagesShowAllowancesDirectDebitsAndKeyRecovery(t *testing.T) {
	m := explorertest.NewMandates(t)
	pages := pagesAndAPI(indextest.Indexed(t, explorertest.SQLite(t), m.Chain))
	t.Run("allowances", func(t *testing.T) { testAllowancePages(t, pages, m) })
	t.Run("recovery", func(t *testing.T) { testRecoveryPages(t, pages, m) })
	t.Run("customers", func(t *testing.T) {
		expect(t, asCustomer(pages, "alice"), "/", http.StatusOK, "70.00 EUR", "45.00 EUR", "!991.00 EUR", "!recovery")
		expect(t, asCustomer(pages, "carol"), "/transactions/"+m.Order.Hash.String(), http.StatusOK, "ORDER-MEMO", "Its signatures are not shown")
		expect(t, asCustomer(pages, "carol"), "/allowances", http.StatusOK, "No matching allowances")
		expect(t, asCustomer(pages, "carol"), "/allowances?owner="+addressOf("alice"), http.StatusForbidden)
		for path, body := range crawl(t, asCustomer(pages, "alice"), 100) {
			if strings.Contains(body, "SECRET") || strings.Contains(body, "77.77") {
				t.Errorf("%s shows another owner's direct debit", path)
			}
		}
	})
}

func TestAllowanceFromAFormerIssuerIsShownAsDormant(t *testing.T) {
	m := explorertest.NewMandates(t)
	body := ledger.Body{Sender: ledgertest.Address("issuer"), Nonce: 100, ValidUntil: m.At(m.Top()).Time + 3600,
		Op: &ledger.ChangeIssuer{Asset: m.Issue.Op.(*ledger.IssueFor).Asset, To: ledgertest.Address("carol")}}
	handover, code := ledger.Sign(m.Network(), body, ledger.SchemeBodyHash, ledgertest.Key("issuer"), ledgertest.Key("carol"))
	if code != ledger.Applied {
		t.Fatal(code)
	}
	m.Apply(handover)
	pages := pagesAndAPI(indextest.Indexed(t, explorertest.SQLite(t), m.Chain))
	expect(t, pages, "/allowances?owner="+addressOf("issuer"), http.StatusOK, "dormant")
	expect(t, pages, "/allowances?owner="+addressOf("alice"), http.StatusOK, "70.00 EUR", "!dormant")
	expect(t, asCustomer(pages, "dave"), "/allowances", http.StatusOK, "dormant")
}

func testAllowancePages(t *testing.T, pages http.Handler, m *explorertest.Mandates) {
	for path, texts := range map[string][]string{
		"/accounts/" + addressOf("alice"): {"Allowances granted", "!Allowances received", "70.00 EUR", "per calendar month", "2027-02-01",
			"every 7 days", "pay only",
			"(direct debit)", "under an allowance)"},
		"/accounts/" + addressOf("dave"):           {"Allowances received", "!Allowances granted", "19 accounts", "991.00 EUR", "in total", "!dormant"},
		"/accounts/" + addressOf("carol"):          {"!Allowances granted"},
		"/allowances?spender=" + addressOf("bob"):  {"70.00 EUR", "!45.00 EUR", `value="` + addressOf("bob")},
		"/payments/P2-1-1":                         {"Payment · direct debit", "Sent by"},
		"/transactions/" + m.Grant.Hash.String():   {"100.00 EUR", "!/payments/P"},
		"/transactions/" + m.Debits.Hash.String():  {"107.77", "in 2 payments"},
		"/transactions/" + m.Order.Hash.String():   {"5.00 EUR", "under an allowance)"},
		"/transactions/" + m.Issue.Hash.String():   {"9.00 EUR", "under an allowance)"},
		"/transactions/" + m.Admit.Hash.String():   {addressOf("newcomer")},
		"/transactions/" + m.Refused.Hash.String(): {"exceedsAllowance", "70.01 EUR"},
	} {
		checkElements(t, path, expect(t, pages, path, http.StatusOK, texts...))
	}
}

func testRecoveryPages(t *testing.T, pages http.Handler, m *explorertest.Mandates) {
	const heading = "Admin key recovery pending"
	details := []string{heading, addressOf("new key"), "Takes effect", "tally member cancel-recovery --from " + addressOf("m1")}
	for path, texts := range map[string][]string{
		"/": {heading}, "/members": {heading, "chip-recoveryPending"},
		"/members/" + addressOf("m1"): details, "/accounts/" + addressOf("m1"): details,
		"/members/" + addressOf("m0"): {"!" + heading}, "/accounts/" + addressOf("m0"): {"!" + heading},
		fmt.Sprint("/proposals/", m.Proposal): {"Recover the admin account", addressOf("new key"), "only starts the recovery", "3 yes, 0 no"},
	} {
		checkElements(t, path, expect(t, pages, path, http.StatusOK, texts...))
	}
	expect(t, asCustomer(pages, "m1"), "/", http.StatusOK, details...)
}
