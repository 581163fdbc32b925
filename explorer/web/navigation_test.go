//go:build long

package web

import (
	"fmt"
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

// linkOn returns the target of a page's link with the given label.
func linkOn(t *testing.T, pages http.Handler, path, label string) string {
	t.Helper()
	link := regexp.MustCompile(`href="([^"]*)">` + label).FindStringSubmatch(expect(t, pages, path, http.StatusOK))
	if link == nil {
		t.Fatalf("%s has no link %q", path, label)
	}
	return html.UnescapeString(link[1])
}

func TestPreviousLinksReturnThePagesThatTheReaderLeft(t *testing.T) {
	banks, db := explorertest.NewBanks(t, 21), explorertest.SQLite(t).Open(t)
	pay := func(count int) *ledger.Tx {
		legs := slices.Repeat([]ledger.Leg{explorertest.Leg("alice", "carol", banks.A, 1, "")}, count)
		tx := banks.Sign("alice", &ledger.Transfer{Legs: legs}, "")
		banks.Apply(tx)
		indextest.Update(t, db, banks.Chain)
		return tx
	}
	for range 2 * rows {
		pay(1)
	}
	batch, pages, alice := pay(2*sheetRows), newPages(query.New(db, nil)), "/accounts/"+addressOf("alice")
	for _, first := range []string{
		"/blocks", "/transactions", "/payments?asset=EURA", "/assets/EURA", alice + "?asset=EURA", alice + "/statement?asset=EURA",
		"/transactions/" + batch.Hash.String(),
	} {
		second := linkOn(t, pages, first, "Next page")
		path := linkOn(t, pages, second, "Next page")
		pay(1) // on the newest first page, this pushes off a row that the second page lacks too
		for _, left := range []string{path, second} {
			path = linkOn(t, pages, path, "← Previous")
			expect(t, pages, path, http.StatusOK, "!The list has changed")
			if got := linkOn(t, pages, path, "Next page"); got != left {
				t.Errorf("%s is followed by %s, want %s", path, got, left)
			}
		}
		expect(t, pages, path, http.StatusOK, "!← Previous")
		if got := linkOn(t, pages, path, "Start again"); got != first {
			t.Errorf("the list starts again at %s, want %s", got, first)
		}
	}
}

func TestPreviousLinkEndsWithItsTrail(t *testing.T) {
	banks := explorertest.NewBanks(t, 24)
	legs := slices.Repeat([]ledger.Leg{explorertest.Leg("alice", "carol", banks.A, 1, "")}, (maxTrail+3)*rows)
	banks.Apply(banks.Sign("alice", &ledger.Transfer{Legs: legs}, ""))
	pages, path := newPages(indextest.Indexed(t, explorertest.SQLite(t), banks.Chain)), "/payments"
	for range maxTrail + 1 {
		path = linkOn(t, pages, path, "Next page")
	}
	for range maxTrail {
		path = linkOn(t, pages, path, "← Previous")
	}
	expect(t, pages, path, http.StatusOK, "!← Previous", "Start again")
}

// Accounts are sorted by address, so a new account can push a row off any page.
func TestPreviousPageReportsThatItNoLongerAdjoinsThePageLeft(t *testing.T) {
	banks, db := explorertest.NewBanks(t, 23), explorertest.SQLite(t).Open(t)
	open := func(prefix string) {
		var legs []ledger.Leg
		for i := range 3 * rows {
			legs = append(legs, explorertest.Leg("alice", fmt.Sprint(prefix, i), banks.Network().Settlement, 1, ""))
		}
		banks.Apply(banks.Sign("alice", &ledger.Transfer{Legs: legs}, ""))
		indextest.Update(t, db, banks.Chain)
	}
	open("early")
	pages := newPages(query.New(db, nil))
	third := linkOn(t, pages, linkOn(t, pages, "/accounts", "Next page"), "Next page")
	second := linkOn(t, pages, third, "← Previous")
	expect(t, pages, second, http.StatusOK, "!The list has changed")
	first := linkOn(t, pages, second, "← Previous")
	expect(t, pages, first, http.StatusOK, "!The list has changed")
	open("late")
	expect(t, pages, first, http.StatusOK, "The list has changed")
	expect(t, pages, second, http.StatusOK, "The list has changed")
	expect(t, pages, linkOn(t, pages, second, "Next page"), http.StatusOK, "!The list has changed")
}

func TestSearchAcceptsACurrencySignAndReportsAWrongChecksum(t *testing.T) {
	banks := explorertest.NewBanks(t, 22)
	legs := []ledger.Leg{explorertest.Leg("alice", "carol", banks.A, 12_34, ""), explorertest.Leg("alice", "carol", banks.A, 56_00, "")}
	banks.Apply(banks.Sign("alice", &ledger.Transfer{Legs: legs}, ""))
	staff := newPages(indextest.Indexed(t, explorertest.SQLite(t), banks.Chain))
	alice := addressOf("alice")
	letter := strings.IndexAny(alice, "ABCDEF")
	mistyped := alice[:letter] + strings.ToLower(alice[letter:letter+1]) + alice[letter+1:]
	for _, viewer := range []http.Handler{staff, asCustomer(staff, "alice")} {
		for text, want := range map[string]string{"$12.34": "12.34 EURA", "12,34 €": "12.34 EURA", "€56": "56.00 EURA"} {
			expect(t, viewer, withQuery("/search", "q", text), http.StatusOK, want)
		}
		for _, text := range []string{mistyped, "ethereum:" + mistyped} {
			expect(t, viewer, withQuery("/search", "q", text), http.StatusBadRequest, "wrong checksum", "!"+alice)
		}
		expect(t, viewer, "/search?q="+strings.ToLower(alice), http.StatusFound)
	}
}

func TestStatementFromGenesisHasOneOpeningBalance(t *testing.T) {
	pages := newPages(indextest.Indexed(t, explorertest.SQLite(t), explorertest.NewBanks(t, 25).Chain))
	for _, path := range []string{"?asset=EUR", "/statement?asset=EUR"} {
		page := expect(t, pages, "/accounts/"+addressOf("alice")+path, http.StatusOK, "initial funding")
		if n := strings.Count(strings.ToLower(page), "opening balance"); n != 1 {
			t.Errorf("%s has %d opening balances", path, n)
		}
	}
}

func TestTimeZoneFieldIgnoresCase(t *testing.T) {
	pages := emptyPages(t, explorertest.SQLite(t))
	for _, zone := range []string{"UTC", "Europe/Berlin", "America/New_York", "America/Port-au-Prince", "Antarctica/McMurdo", "Etc/GMT+5", "US/Eastern"} {
		for _, typed := range []string{strings.ToLower(zone), strings.ToUpper(zone)} {
			expect(t, pages, withQuery("/payments", "timeZone", typed), http.StatusOK, `value="`+strings.ReplaceAll(zone, "+", "&#43;")+`" list=`)
		}
	}
}
