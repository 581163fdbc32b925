package api

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/backofficetest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

var aliceAccount = "/accounts/" + ledgertest.Address("alice").String()

// expect checks the status of a response, and that its body contains a text.
func (h *harness) expect(t *testing.T, target string, status int, says string) {
	t.Helper()
	if w := h.get(Prefix + target); w.Code != status || !strings.Contains(w.Body.String(), says) {
		t.Errorf("%s: want %d with %q, got %d %.400s", target, status, says, w.Code, w.Body)
	}
}

func TestNoOperationIgnoresAMalformedRepeatedOrEmptyParameter(t *testing.T) {
	h, _ := newHarness(t)
	for path, item := range h.document.Paths {
		if path == Prefix+"/events" {
			continue // package live tests the stream
		}
		base, _, _ := strings.Cut(strings.TrimPrefix(h.fill(path, h.good()), Prefix), "?")
		for _, p := range item.Get.Parameters {
			if p.In != "query" || p.Name == fieldsParam {
				continue
			}
			target := base + "?" + p.Name
			h.expect(t, target+"=50%", http.StatusUnprocessableEntity, "%25")
			h.expect(t, target+"=1;2", http.StatusUnprocessableEntity, "%3B")
			h.expect(t, target+"=M%FCller", http.StatusUnprocessableEntity, "UTF-8")
			h.expect(t, target+"=1&"+p.Name+"=2", http.StatusUnprocessableEntity, "is repeated")
			if p.Name != "cursor" {
				h.expect(t, target+"=", http.StatusUnprocessableEntity, "is empty")
				h.expect(t, target, http.StatusUnprocessableEntity, "is empty")
			}
		}
	}
}

func TestRequestsWithOneClearMeaningAreAnswered(t *testing.T) {
	h := backOffice(t)
	for target, says := range map[string]string{
		"/payments?reference=50%25":                                              `"count":0`,
		"/payments?reference=SALARY&reference=SALARY&cursor=&":                   `"count":2`,
		"/payments?reference=SALARY&from=0&to=9999999999":                        `"count":2`,
		"/payments?reference=SALARY&from=2025-10-20&lastDay=2025-10-20":          `"count":2`,
		"/payments?reference=SALARY&from=2025-10-20&to=2025-10-21T00:00":         `"count":2`,
		"/payments?reference=SALARY&from=2025-10-20T00:00:00%2B01:00":            `"count":2`,
		"/payments?reference=SALARY&from=2025-10-21T00:00:00":                    `"count":0`,
		aliceAccount + "/balances?height=3&time=&day=":                           `"height":3,`,
		aliceAccount + "/balances?height=3&day=2025-10-20":                       `"height":3,`,
		"/assets/EUR/holders?height=&day=2025-10-20":                             `"items":[{`,
		aliceAccount + "/statement?asset=EUR&to=2025-10-31T22:59:59.999Z":        `"to":1761951600`,
		aliceAccount + "/statement?asset=EUR&from=2025-10-31T22:59:59.999Z":      `"from":1761951600`,
		aliceAccount + "/statement?asset=EUR&to=2025-11-01T00:00:00.000%2B01:00": `"to":1761951600`,
	} {
		h.expect(t, target, http.StatusOK, says)
	}
}

func TestRequestsThatWouldBeMisreadAreRejectedWithTheirCause(t *testing.T) {
	h := backOffice(t)
	for target, says := range map[string]string{
		"/payments?reference=R&D":                                           "%26",
		"/payments?from=20251020":                                           "with hyphens",
		"/payments.csv?to=1760918400000":                                    "milliseconds",
		"/blocks?to=202510201200":                                           "too large",
		"/payments?from=2025-10-20T12:00:00+01:00":                          "%2B",
		"/payments?from=2025-10-26T02:30:00&timeZone=Europe/Berlin":         "as in 2025-10-26T02:30:00+02:00",
		aliceAccount + "/statement.csv?asset=EUR&from=20251001&to=20251101": "with hyphens",
		aliceAccount + "/statement?asset=EUR&to=0":                          "omit it",
		aliceAccount + "/balances?height=&time=&day=":                       "is empty",
		aliceAccount + "/balances?time=20251020":                            "with hyphens",
	} {
		h.expect(t, target, http.StatusUnprocessableEntity, says)
	}
}

func (h *harness) nextCursor(t *testing.T, target string) string {
	t.Helper()
	var page struct{ Next string }
	if w := h.get(Prefix + target); json.Unmarshal(w.Body.Bytes(), &page) != nil || w.Code != http.StatusOK {
		t.Fatalf("%s: %d %s", target, w.Code, w.Body)
	}
	return page.Next
}

func TestCursorContinuesOnlyItsOwnFiltersAndOrder(t *testing.T) {
	h, bob := backOffice(t), ledgertest.Address("bob").String()
	statement := aliceAccount + "/statement?asset=EUR"
	for _, c := range []struct{ first, same, other string }{
		{"/payments?reference=SALARY", "", "/payments?order=desc"},
		{"/payments?asset=EUR", "/payments?fields=id&asset=eur&order=desc", "/payments?asset=EUR&order=asc"},
		{"/transactions?status=applied", "", "/transactions?order=desc"},
		{"/movements?asset=EUR", "/assets/EUR/movements?order=desc", "/movements?asset=GOLD"},
		{"/blocks?nonEmpty=true", "", "/blocks?nonEmpty=false"},
		{"/accounts?status=active", "", "/accounts?status=frozen"},
		{"/assets/EUR/holders?height=3", "", "/assets/EUR/holders?height=4"},
		{"/assets/EUR/holders?timeZone=UTC", "", "/assets/GOLD/holders?timeZone=UTC"},
		{statement + october, statement + "&from=2025-09-30T22:00&to=2025-10-31T23:00", statement},
		{statement, "", "/accounts/" + bob + "/statement?asset=EUR"},
	} {
		cursor := "&cursor=" + h.nextCursor(t, c.first+"&limit=1")
		h.expect(t, c.other+cursor, http.StatusUnprocessableEntity, "other filters")
		for _, target := range slices.DeleteFunc([]string{c.first, c.same}, func(s string) bool { return s == "" }) {
			h.expect(t, target+cursor+"&limit=2", http.StatusOK, `"items":[{`)
		}
	}
}

func TestStoredCursorsContinueWithTheirFilters(t *testing.T) {
	h := backOffice(t)
	for release, cursor := range map[string]string{
		"0.8.0": "QAAAAAAAAAAOeQAAAAAAcAABAAAAAAAAAAAAAAAAAAAAAA",
		"later": "IwggM15te3qFsUAAAAAAAAAADnkAAAAAAHAAAQAAAAAAAAAAAAAAAAAAAAA",
	} {
		t.Run(release, func(t *testing.T) {
			target := "/payments?asset=EUR&order=asc&firstDay=2025-10-20&limit=1&cursor="
			h.expect(t, target+cursor, http.StatusOK, `"id":"P7-1-1"`)
			h.expect(t, "/payments?cursor="+h.nextCursor(t, target+cursor), http.StatusUnprocessableEntity, "other filters")
		})
	}
}

// following is a stub indexer whose node has the newest block of a chain.
type following struct{ chain *explorertest.Chain }

func (f following) Head() ledger.Height { return f.chain.Top() }
func (following) Problem() string       { return "" }

func TestADayThatHasEndedIsReportedOnlyOnceItIsFinal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		books, db := backofficetest.New(t), explorertest.SQLite(t).Open(t)
		books.Add("2025-12-31T22:59:50Z", ledger.Applied, books.Pay("alice", "bob", 1, "BEFORE"))
		indextest.Update(t, db, books.Chain)
		h := &harness{API: New(Options{Queries: query.New(db, following{books.Chain})})}
		time.Sleep(time.Until(time.Date(2025, time.December, 31, 23, 0, 5, 0, time.UTC))) // just after midnight in Berlin

		const berlin = "&timeZone=Europe/Berlin"
		closing := map[string]string{
			aliceAccount + "/statement.csv?asset=EUR&period=lastMonth" + berlin:      "YEAR-END",
			aliceAccount + "/statement.xml?asset=EUR&to=2026-01-01T00:00" + berlin:   "CLBD",
			aliceAccount + "/statement.csv?asset=EUR&to=2026-01-01T00:00:00%2B01:00": "YEAR-END",
			aliceAccount + "/statement.csv?asset=EUR&to=1767222000":                  "YEAR-END",
			"/payments.csv?to=2025-12-31T23:59:59%2B01:00":                           "YEAR-END",
			"/assets/EUR/holders.csv?time=1767221999":                                "account",
			"/payments?lastDay=2025-12-31" + berlin:                                  "YEAR-END",
			"/assets/EUR/holders.csv?day=2025-12-31" + berlin:                        "account",
		}
		for target := range closing {
			h.expect(t, target, http.StatusServiceUnavailable, "Retry later")
		}
		for _, unfinished := range []string{"period=thisMonth" + berlin, "period=today", "to=2025-12-31T23:00:04Z" + berlin} {
			h.expect(t, aliceAccount+"/statement?asset=EUR&"+unfinished, http.StatusOK, `"provisional":true`)
		}

		books.Add("2025-12-31T22:59:58Z", ledger.Applied, books.Pay("alice", "bob", 1, "YEAR-END"))
		books.Add("2025-12-31T23:00:01Z", ledger.Applied, books.Pay("alice", "bob", 1, "AFTER"))
		indextest.Update(t, db, books.Chain)
		for target, says := range closing {
			h.expect(t, target, http.StatusOK, says)
		}
	})
}

func TestEndOfTheYear9999IsReadAsUnixSeconds(t *testing.T) {
	h := backOffice(t)
	h.expect(t, "/payments?to=253402300799", http.StatusOK, `"items":[{`)
	h.expect(t, aliceAccount+"/statement?asset=EUR&timeZone=Asia/Tokyo&to=253402300799", http.StatusOK, `"items":[{`)
	h.expect(t, "/payments?to=253402300800", http.StatusUnprocessableEntity, "milliseconds")
}
