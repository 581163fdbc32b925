//go:build long

package web

import (
	"net/http"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
)

func TestHoldersPageListsHoldersAtTheRequestedDate(t *testing.T) {
	chain, newcomer, _ := days(t) // the newcomer is first paid early on 16 January (UTC)
	pages := newPages(indextest.Indexed(t, explorertest.SQLite(t), chain))
	for filters, want := range map[string]struct{ newcomer, provisional bool }{
		"":               {newcomer: true},
		"height=0":       {},
		"at=2027-01-15":  {},
		"day=2027-01-15": {},
		"at=2027-01-15&timeZone=America/Los_Angeles": {newcomer: true},
		"at=2027-01-31": {newcomer: true, provisional: true},
	} {
		w := get(pages, "/assets/COIN/holders?"+filters)
		page := w.Body.String()
		if w.Code != http.StatusOK || strings.Contains(page, newcomer.String()) != want.newcomer ||
			strings.Contains(page, "can still change") != want.provisional {
			t.Errorf("%s: status %d, want %+v", filters, w.Code, want)
		}
	}
	for _, filters := range []string{"at=2027-01-15&height=1", "at=15.1.2027", "timeZone=Berlin", "height=-1"} {
		if w := get(pages, "/assets/COIN/holders?"+filters); w.Code != http.StatusBadRequest {
			t.Errorf("%s: status %d", filters, w.Code)
		}
	}
}
