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
	"github.com/tallystick/tallystick/ledger"
)

func TestPreviousLinksRetraceAList(t *testing.T) {
	banks := explorertest.NewBanks(t, 21)
	legs := slices.Repeat([]ledger.Leg{explorertest.Leg("alice", "carol", banks.A, 1, "")}, 310)
	batch := banks.Sign("alice", &ledger.Transfer{Legs: legs}, "")
	banks.Apply(batch)
	pages := newPages(indextest.Indexed(t, explorertest.SQLite(t), banks.Chain))
	follow := func(path, label string) string {
		t.Helper()
		link := regexp.MustCompile(`href="([^"]*)">` + label).FindStringSubmatch(expect(t, pages, path, http.StatusOK))
		if link == nil {
			t.Fatalf("%s has no link %q", path, label)
		}
		return html.UnescapeString(link[1])
	}
	for _, first := range []string{"/payments?asset=EURA", "/accounts/" + addressOf("alice") + "?asset=EURA", "/transactions/" + batch.Hash.String()} {
		expect(t, pages, first, http.StatusOK, "!Previous")
		visited := []string{first}
		for i := range 3 {
			visited = append(visited, follow(visited[i], "Next page"))
		}
		for i := range 3 {
			if got := follow(visited[i+1], "← Previous"); got != visited[i] {
				t.Errorf("the page before %s is %s, want %s", visited[i+1], got, visited[i])
			}
		}
	}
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

func TestTimeZoneFieldIgnoresCase(t *testing.T) {
	pages := emptyPages(t, explorertest.SQLite(t))
	for _, zone := range []string{"UTC", "Europe/Berlin", "America/New_York", "America/Port-au-Prince", "Antarctica/McMurdo", "Etc/GMT+5", "US/Eastern"} {
		for _, typed := range []string{strings.ToLower(zone), strings.ToUpper(zone)} {
			expect(t, pages, withQuery("/payments", "timeZone", typed), http.StatusOK, `value="`+strings.ReplaceAll(zone, "+", "&#43;")+`" list=`)
		}
	}
}
