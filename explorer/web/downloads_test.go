//go:build long

package web

import (
	"html"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
)

var downloadLink = regexp.MustCompile(`href="(/[^"]*(?:\.csv|\.xml|complete=1)[^"]*)"`)

func TestDownloadsEndAtTheBlockThatTheirPageShows(t *testing.T) {
	banks, db := explorertest.NewBanks(t, 18), explorertest.SQLite(t).Open(t)
	pay := func(amount uint64, times int) {
		legs := slices.Repeat([]ledger.Leg{explorertest.Leg("bankA", "carol", banks.Reserve, amount, "")}, times)
		banks.Apply(banks.Sign("bankA", &ledger.Transfer{Legs: legs}, ""))
		indextest.Update(t, db, banks.Chain)
	}
	pay(1, sheetRows+1)
	staff, carol := pagesAndAPI(query.New(db, nil)), "/accounts/"+addressOf("carol")
	type download struct {
		viewer http.Handler
		link   string
	}
	var downloads []download
	for path, viewer := range map[string]http.Handler{
		"/":                                  asCustomer(staff, "carol"),
		carol + "?asset=EUR":                 staff,
		carol + "/statement?asset=EUR":       staff,
		"/payments?asset=EUR&to=2100-01-01":  staff,
		"/assets/EUR/holders":                staff,
		"/assets/EUR/holders?day=2100-01-01": staff,
	} {
		links := downloadLink.FindAllStringSubmatch(expect(t, viewer, path, http.StatusOK), -1)
		if len(links) == 0 {
			t.Errorf("%s has no download", path)
		}
		for _, link := range links {
			downloads = append(downloads, download{viewer, html.UnescapeString(link[1])})
		}
	}
	pay(77_00, 1)
	for _, d := range downloads {
		file := get(d.viewer, d.link)
		if text := file.Body.String(); file.Code != http.StatusOK || strings.Contains(text, "77.00") || strings.Contains(text, "79.01") {
			t.Errorf("%s has status %d, or includes the later payment", d.link, file.Code)
		}
	}
	file := "/api/v1" + carol + "/statement.csv?asset=EUR"
	expect(t, staff, file, http.StatusOK, "77.00")
	expect(t, staff, file+"&height=999", http.StatusNotFound)
	expect(t, staff, carol+"?asset=COIN", http.StatusOK, `name="height" value="`+count(banks.Top())+`"`) // the form for camt.053
	expect(t, staff, carol+"?asset=EURA", http.StatusOK, "currency=EUR&")
}

func TestCSVStatementEndsWithTheBalance(t *testing.T) {
	banks := explorertest.NewBanks(t, 19)
	leg := explorertest.Leg("alice", "carol", banks.A, 20_00, "")
	banks.Apply(banks.Sign("alice", &ledger.CreateHold{From: leg.From, To: leg.To, Asset: leg.Asset, Amount: leg.Amount, Expiry: banks.At(0).Time + 9000}, ""))
	pages := pagesAndAPI(indextest.Indexed(t, explorertest.SQLite(t), banks.Chain))
	file := expect(t, pages, "/api/v1/accounts/"+addressOf("alice")+"/statement.csv?asset=EURA", http.StatusOK)
	if !regexp.MustCompile(`(?s),settled payee,balance\r?\n.*,480\.00,20\.00,[^\n]*,500\.00\r?\n$`).MatchString(file) {
		t.Error(file)
	}
}

func TestStatementOfAFuturePeriodOffersNoCamt053(t *testing.T) {
	pages := pagesAndAPI(indextest.Indexed(t, explorertest.SQLite(t), explorertest.NewBanks(t, 20).Chain))
	for _, asset := range []string{"EUR", "EURA"} {
		expect(t, pages, "/accounts/"+addressOf("alice")+"/statement?from=2100-01-01&asset="+asset, http.StatusOK, "has not begun", "!has not ended", "!statement.xml")
	}
}

func TestStatementPageOmitsTheIdempotencyTag(t *testing.T) {
	banks := explorertest.NewBanks(t, 26)
	legs, tag := []ledger.Leg{explorertest.Leg("alice", "carol", banks.A, 1, "")}, "idem:"+strings.Repeat("ab", 16)
	banks.Apply(banks.Sign("alice", &ledger.Transfer{Legs: legs}, "March rent "+tag))
	pages := newPages(indextest.Indexed(t, explorertest.SQLite(t), banks.Chain))
	expect(t, pages, "/accounts/"+addressOf("alice")+"/statement?asset=EURA", http.StatusOK, "March rent", "!"+tag)
}
