package api

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger/ledgertest"
)

func TestHoldersExportShowsBalancesAtTheRequestedDate(t *testing.T) {
	h := backOffice(t)
	const path = Prefix + "/assets/EUR/holders"
	for moment, want := range map[string]struct{ file, available, held string }{
		"day=2025-10-31&timeZone=Europe/Berlin": {"at-2025-10-31", "49391.05", "300.00"},
		"day=2025-10-31":                        {"at-2025-10-31", "49404.05", "300.00"}, // a day in UTC ends an hour later than in Berlin
		"time=2025-10-06T07:00:00Z":             {"at-2025-10-06T070000Z", "51589.00", "900.00"},
		"height=1":                              {"at-block-1", "50000.00", "0.00"},
		"day=2999-01-01":                        {"at-block-14", "49704.01", "0.00"},
		"":                                      {"at-block-14", "49704.01", "0.00"},
	} {
		target := path + ".csv?spreadsheet=true&" + moment
		if name := h.get(target).Header().Get("Content-Disposition"); !strings.HasSuffix(name, "holders-EUR-"+want.file+`.csv"`) {
			t.Errorf("%s: the file is %s", moment, name)
		}
		rows := exported(t, h, target)
		i := slices.IndexFunc(rows, func(row []string) bool { return row[0] == ledgertest.Address("alice").String() })
		if last := rows[len(rows)-1]; i < 0 || rows[i][2] != want.available || rows[i][3] != want.held || last[4] != "70000.00" {
			t.Errorf("%s: %v, want %+v", moment, rows, want)
		}
		if body := h.get(path + "?limit=1&" + moment).Body.String(); !strings.Contains(body, `"supply":"7000000"`) {
			t.Errorf("%s: %s", moment, body)
		}
	}
	if body := h.get(path + "?day=2020-01-01").Body.String(); !strings.Contains(body, `"items":[]`) || !strings.Contains(body, `"supply":"0"`) {
		t.Errorf("before genesis: %s", body)
	}
	for _, moment := range []string{"height=1&day=2025-10-31", "time=1&day=2025-10-31", "timeZone=CEST"} {
		if w := h.get(path + ".csv?" + moment); w.Code != http.StatusUnprocessableEntity {
			t.Errorf("%s: %d %s", moment, w.Code, w.Body)
		}
	}
}
