package api

import (
	"net/http"
	"regexp"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/backofficetest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// dateAdvice matches the two parameters that the error for a date suggests.
var dateAdvice = regexp.MustCompile(`use (\w+)=(\S+) to include that day, or (\w+)=(\S+) for its start`)

func TestEveryRouteRejectsADateAsItsEndAndAcceptsTheAdvice(t *testing.T) {
	index := indextest.Indexed(t, explorertest.SQLite(t), backofficetest.New(t).Chain)
	h := harnessOf(t, index, indextest.Known{"account": ledgertest.Address("alice").String(), "asset": "EUR"})
	checked := 0
	for path, item := range h.document.Paths {
		for _, p := range item.Get.Parameters {
			if p.Name != "to" && p.Name != "time" {
				continue
			}
			checked++
			base := h.fill(path, h.good())
			w := h.get(withParameter(base, p.Name, "2025-10-20"))
			advice := dateAdvice.FindStringSubmatch(w.Body.String())
			if w.Code != http.StatusUnprocessableEntity || advice == nil {
				t.Errorf("%s with a date in %s: %d %.200s", path, p.Name, w.Code, w.Body)
				continue
			}
			for _, target := range []string{withParameter(base, advice[1], advice[2]), withParameter(base, advice[3], advice[4])} {
				if w := h.get(target); w.Code != http.StatusOK {
					t.Errorf("%s: %d %.200s", target, w.Code, w.Body)
				}
			}
		}
	}
	if checked == 0 {
		t.Error("no route has `to` or `time`")
	}
}

func TestAdviceForADateIncludesOrExcludesItsDay(t *testing.T) {
	const salaries = "/payments?reference=SALARY&" // paid on 20 October
	h := backOffice(t)
	advice := dateAdvice.FindStringSubmatch(h.get(Prefix + salaries + "to=2025-10-20").Body.String())
	if advice == nil {
		t.Fatal("the date was not rejected")
	}
	h.expect(t, salaries+advice[1]+"="+advice[2], http.StatusOK, `"count":2`)
	h.expect(t, salaries+advice[3]+"="+advice[4], http.StatusOK, `"count":0`)
}
