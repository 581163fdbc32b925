//go:build long

package web

import (
	"encoding/csv"
	"fmt"
	"html"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// days returns a chain on which alice makes a payment every six hours for three days, with the date in its reference. She
// pays bob on the first day, and the new account `newcomer` afterwards. `paid` counts the payments by date.
func days(t *testing.T) (chain *explorertest.Chain, newcomer crypto.Address, paid map[string]int) {
	chain = explorertest.New(t, 61)
	newcomer = crypto.Address{19: 77}
	paid = map[string]int{}
	first := chain.At(0).Time / api.Day
	for {
		chain.Pause(6 * 3600)
		at := chain.At(chain.Top()).Time + 6*3600
		if (at+60)/api.Day > first+2 {
			return chain, newcomer, paid
		}
		to := newcomer
		if (at+60)/api.Day == first {
			to = ledgertest.Address("bob")
		}
		day := time.Unix(int64(at), 0).UTC().Format(time.DateOnly)
		b := chain.Block(chain.Sign("alice", &ledger.Transfer{Legs: []ledger.Leg{
			{From: ledgertest.Address("alice"), To: to, Asset: chain.Network().Settlement, Amount: ledger.NewAmount(1), Reference: "of " + day}}}, ""))
		if got := time.Unix(int64(b.Time), 0).UTC().Format(time.DateOnly); b.Results[0].Code != ledger.Applied || got != day {
			t.Fatalf("a block of %s, %s", got, b.Results[0].Code)
		}
		paid[day]++
	}
}

func TestDateFilterCoversTheWholeDay(t *testing.T) {
	chain, newcomer, paid := days(t)
	reader := indextest.Indexed(t, explorertest.SQLite(t), chain)
	pages, rest := newPages(reader), api.New(api.Options{Queries: reader})
	account := "/accounts/" + ledgertest.Address("alice").String()
	left := 100_000
	for _, day := range []string{"2027-01-15", "2027-01-16", "2027-01-17"} {
		if paid[day] < 2 {
			t.Fatalf("%d payments on %s", paid[day], day)
		}
		left -= paid[day]
		for _, path := range []string{"/blocks?", "/transactions?", account + "?asset=COIN&"} {
			want := paid[day]
			if day == "2027-01-15" && path == account+"?asset=COIN&" {
				want++ // the first day also has a row for alice's genesis balance
			}
			page := get(pages, path+"from="+day+"&to="+day).Body.String()
			if rows := strings.Count(page, `<td data-label="Time"`) - strings.Count(page, `<td data-label="Payment ID"`); rows != want {
				t.Errorf("%s has %d lines on %s, want %d", path, rows, day, want)
			}
			if !strings.Contains(page, "To (UTC)") && !strings.Contains(page, `name="timeZone" value="UTC"`) {
				t.Errorf("%s does not name the zone", path)
			}
			link := regexp.MustCompile(`href="(/api/v1/[^"]+\.csv[^"]*)"`).FindStringSubmatch(page)
			if link == nil {
				continue
			}
			export := get(rest, html.UnescapeString(link[1])).Body.String()
			if n := strings.Count(export, "of "+day); n != paid[day] || strings.Count(export, "of 20") != n {
				t.Errorf("the export of %s has %d lines of that day, want %d: %s", day, n, paid[day], export)
			}
		}
		if page := get(pages, account+"?at="+day).Body.String(); !strings.Contains(page,
			"<strong>"+describe.Decimal(ledger.NewAmount(uint64(left)), 18)+"</strong>") {
			t.Errorf("the balance at the end of %s is not %d", day, left)
		}
		export, err := csv.NewReader(get(rest, "/api/v1"+account+"/statement.csv?asset=COIN&firstDay="+day+"&lastDay="+day).Body).ReadAll()
		if err != nil || len(export) < 2+paid[day] {
			t.Errorf("the API's export of %s has %d lines, want %d more than 2: %v", day, len(export), paid[day], err)
		}
		if balance := get(rest, "/api/v1"+account+"/balances?day="+day).Body.String(); !strings.Contains(balance, fmt.Sprintf(`"total":"%d"`, left)) {
			t.Errorf("the API's balance at the end of %s is not %d: %s", day, left, balance)
		}
	}
	w := get(pages, "/accounts/"+newcomer.String()+"?at=2027-01-15")
	if w.Code != http.StatusOK || !strings.Contains(w.Body.String(), "did not exist at the end of 2027-01-15 (UTC)") {
		t.Errorf("before the account was opened: %d", w.Code)
	}
}
