package api

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/query"
)

// Lists, details, receipts and searches match the OpenAPI document even for malicious transactions.
func TestResponsesForMaliciousTransactionsMatchOpenAPI(t *testing.T) {
	indextest.Each(t, func(t *testing.T, index indextest.Hostile) {
		h := harnessOf(t, index.Reader, index.Known)
		for _, order := range []string{"asc", "desc"} {
			h.answers(t, Prefix+"/transactions", Prefix+"/transactions?limit=1000&order="+order)
		}
		for _, hash := range index.Txs {
			for _, path := range []string{"/transactions/{hash}", "/transactions/{hash}/receipt", "/transactions/{hash}/events"} {
				h.answers(t, Prefix+path, Prefix+strings.ReplaceAll(path, "{hash}", hash.String()))
			}
		}
		for _, q := range []string{
			"script", "alert(1)", explorertest.HostileMemo, explorertest.HostileName, explorertest.HostileReference,
			"=hyperlink", "what is at fault",
		} {
			h.answers(t, Prefix+"/search", Prefix+"/search?q="+url.QueryEscape(q))
		}
	})
}

// answers requests a URL, and checks that the response has status 200 and matches the OpenAPI document.
func (h *harness) answers(t *testing.T, path, target string) {
	t.Helper()
	w := h.get(target)
	if w.Code != http.StatusOK {
		t.Errorf("%s: %d %s", target, w.Code, w.Body)
	}
	h.check(t, path, target, w)
}

func TestDocumentedNumericBoundsAreEnforced(t *testing.T) {
	eachHarness(t, func(t *testing.T, h *harness) {
		edges := 0
		for path, item := range h.document.Paths {
			for _, p := range item.Get.Parameters {
				if p.In != "query" || p.Schema.Minimum == nil || p.Schema.Maximum == nil {
					continue
				}
				edges++
				target := h.fill(path, h.good())
				target += map[bool]string{true: "&", false: "?"}[strings.Contains(target, "?")] + p.Name + "="
				for value, want := range map[float64]int{
					*p.Schema.Minimum:     200,
					*p.Schema.Maximum:     200,
					*p.Schema.Minimum - 1: 422,
					*p.Schema.Maximum + 1: 422,
				} {
					if got := h.get(target + fmt.Sprint(value)); got.Code != want {
						t.Errorf("%s%v: %d and not %d: %s", target, value, got.Code, want, got.Body)
					}
				}
			}
		}
		if edges < 20 {
			t.Errorf("only %d parameters have edges", edges)
		}
	})
}

// With an empty index, every operation returns 200 or 404, except that balances return 503.
func TestEveryAPIOperationHandlesAnEmptyIndex(t *testing.T) {
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		h := harnessOf(t, query.New(d.Open(t), nil), indextest.Unknown())
		for path := range h.document.Paths {
			if path == Prefix+"/events" {
				continue
			}
			target := h.fill(path, h.good())
			w := h.get(target)
			if strings.HasSuffix(path, "/balances") { // an empty list would wrongly suggest a zero balance
				wantHeight(t, target, w, http.StatusServiceUnavailable, 0)
			} else if w.Code != http.StatusOK && w.Code != http.StatusNotFound {
				t.Errorf("%s: %d %s", target, w.Code, w.Body)
			}
			h.check(t, path, target, w)
		}
	})
}
