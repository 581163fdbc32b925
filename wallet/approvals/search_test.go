package approvals

import (
	"net/http"
	"net/url"
	"os"
	"strings"
	"testing"
)

func TestSearchNeverReportsNoMatchIfItIsIncomplete(t *testing.T) {
	f := newFixture(t)
	draft := f.create("12.50")
	f.sign(draft, f.keys[:2]...)
	f.waitFor(draft, inState("paid"))
	f.offline.Store(true)
	if page := f.words("/?q=12.50"); !strings.Contains(page.text, "pays 12.50 USD") {
		t.Errorf("the service has forgotten the asset:\n%s", page.text)
	}
	f.offline.Store(false)
	f.restart()
	f.offline.Store(true)
	page := f.words("/?q=12.50")
	if f.lacks(page, "No draft matches"); !strings.Contains(page.text, "amounts could not be searched") {
		t.Errorf("the page does not say that the search is incomplete:\n%s", page.text)
	}
	f.offline.Store(false)
	f.expect(f.words("/?q=12.51"), http.StatusOK, "No draft matches")
	check(t, os.Remove(f.template.AddressBook))
	f.lacks(f.words("/?q=payee"), "No draft matches")
}

func TestSearchByCurrencyAndSeveralWords(t *testing.T) {
	f := newFixture(t)
	f.uploaded(f.csv("1250.00,Inv-7,", "3.25,Rent,"), "")
	for query, want := range map[string]int{
		"USD 1,250.00": 1, "USD 1250": 1, "USD1250": 1, "1250usd": 1, "$ 1250": 1, "EUR 1250": 1, "USD 1251": 0, "USD": 0,
		"payee 1250": 1, "1,250.00 USD  Payee inv-7": 1, "payee 1253.25": 1, "bills rent": 1,
		"nobody 1250": 0, "1250 nobody": 0, "inv1250": 0, "rent 1250": 0,
	} {
		if got := strings.Count(f.request("GET", "/?q="+url.QueryEscape(query), "").raw, "<article"); got != want {
			t.Errorf("%q finds %d drafts, want %d", query, got, want)
		}
	}
}
