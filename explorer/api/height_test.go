package api

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

func wantHeight(t *testing.T, target string, w *httptest.ResponseRecorder, status int, height ledger.Height) {
	t.Helper()
	if got := w.Header().Get("Tally-Height"); w.Code != status || got != fmt.Sprint(height) {
		t.Errorf("%s: status %d at height %q, want %d at %d: %.200s", target, w.Code, got, status, height, w.Body)
	}
}

func withParameter(target, name string, value any) string {
	if strings.Contains(target, "?") {
		return fmt.Sprintf("%s&%s=%v", target, name, value)
	}
	return fmt.Sprintf("%s?%s=%v", target, name, value)
}

func TestEveryAPIResponseReportsItsBlockHeight(t *testing.T) {
	h, index := newHarness(t)
	top := index.Chain.Top()
	// These operations have no asOf field, so only their Tally-Height header is checked.
	headerOnly := []string{"getStatus", "getBlock", "getTransaction", "getReceipt", "getReceiptProof", "getFullReceiptProof", "exportStatement",
		"exportCamt053", "exportHolders", "exportPayments", "exportLegs"}
	for path, item := range h.document.Paths {
		if item.Get.OperationID == "followEvents" {
			continue // the event stream reports heights as event IDs instead
		}
		base := h.fill(path, h.good())
		targets := map[string]ledger.Height{base: top}
		if slices.ContainsFunc(item.Get.Parameters, func(p parameter) bool { return p.Name == "time" }) {
			targets[withParameter(base, "height", 7)] = 7
			targets[withParameter(base, "time", index.Chain.At(8).Time-1)] = 7
		}
		for target, height := range targets {
			w := h.get(target)
			wantHeight(t, target, w, http.StatusOK, height)
			if slices.Contains(headerOnly, item.Get.OperationID) {
				continue
			}
			var body struct{ AsOf json.RawMessage }
			want := fmt.Sprintf(`{"height":%d,"time":%d}`, height, index.Chain.At(height).Time)
			if err := json.Unmarshal(w.Body.Bytes(), &body); err != nil || string(body.AsOf) != want {
				t.Errorf("%s: asOf is %s, want %s (%v)", target, body.AsOf, want, err)
			}
		}
	}
}

// disconnected is a stub indexer that reports that its node is unreachable.
type disconnected struct{}

func (disconnected) Head() ledger.Height { return 0 }
func (disconnected) Problem() string     { return "no node answers" }

func TestAPIReturns503ForTimesNotYetIndexed(t *testing.T) {
	chain, db := explorertest.New(t, 42), explorertest.SQLite(t).Open(t)
	chain.At(0).Time = 1_700_000_000 // 2023-11-14
	chain.Pause(3 * Day)
	chain.Block()
	indextest.Update(t, db, chain)
	h := harnessOf(t, query.New(db, disconnected{}), indextest.Known{"account": ledgertest.Address("alice").String(), "asset": "GOLD", "hash": nothing})
	checked := 0
	for path, item := range h.document.Paths {
		base := h.fill(path, h.good())
		for _, p := range item.Get.Parameters {
			if !slices.Contains([]string{"time", "day", "from", "to", "firstDay", "lastDay"}, p.Name) {
				continue
			}
			checked++
			midnight := map[string]string{"time": "T00:00", "to": "T00:00"}[p.Name]
			target := withParameter(base, p.Name, "2024-01-01"+midnight)
			w := h.get(target)
			wantHeight(t, target, w, http.StatusServiceUnavailable, 1)
			h.check(t, path, target, w)
			for day, provisional := range map[string]bool{"2023-11-15": false, "2999-01-01": !strings.Contains(path, ".")} {
				if strings.HasSuffix(path, ".xml") && day == "2999-01-01" {
					continue // camt.053 rejects a period that has not begun
				}
				if w := h.get(withParameter(base, p.Name, day+midnight)); w.Code != http.StatusOK ||
					strings.Contains(w.Body.String(), `"provisional":true`) != provisional {
					t.Errorf("%s with %s=%s: %d %.200s", path, p.Name, day, w.Code, w.Body)
				}
			}
		}
		if strings.HasSuffix(path, "{hash}/status") {
			wantHeight(t, base, h.get(base), http.StatusOK, 1) // an unknown hash gets 200 with the status "unknown"
		} else if strings.Contains(path, "{hash}") {
			w := h.get(base)
			wantHeight(t, base, w, http.StatusNotFound, 1)
			if !strings.Contains(w.Body.String(), "does not prove that a payment failed") {
				t.Errorf("%s: %s", base, w.Body)
			}
		}
	}
	if checked < 38 {
		t.Errorf("only %d time parameters were checked", checked)
	}
	wantHeight(t, "transactions of a later block", h.get(Prefix+"/transactions?height=2"), http.StatusNotFound, 1)
}

// interruptedResponse calls interrupt before the first write.
type interruptedResponse struct {
	*httptest.ResponseRecorder
	interrupt func()
}

func (w interruptedResponse) Write(p []byte) (int, error) {
	if w.Body.Len() == 0 {
		w.interrupt()
	}
	return w.ResponseRecorder.Write(p)
}

func TestCSVExportIgnoresBlocksIndexedAfterItStarted(t *testing.T) {
	chain, db := explorertest.New(t, 43), explorertest.SQLite(t).Open(t)
	pay := func(legs int) {
		leg := ledger.Leg{From: ledgertest.Address("alice"), To: ledgertest.Address("bob"), Asset: chain.Network().Settlement, Amount: ledger.NewAmount(1)}
		chain.Block(chain.Sign("alice", &ledger.Transfer{Legs: slices.Repeat([]ledger.Leg{leg}, legs)}, ""))
		indextest.Update(t, db, chain)
	}
	pay(query.MaxLimit)
	w := interruptedResponse{httptest.NewRecorder(), func() { pay(1) }}
	New(Options{Queries: query.New(db, nil)}).ServeHTTP(w, httptest.NewRequest(http.MethodGet, aliceStatement+"COIN", nil))
	rows, err := csv.NewReader(w.Body).ReadAll()
	// Besides the payments, the CSV has rows for the header, the opening balance and the funds received at genesis.
	if want := 3 + query.MaxLimit; err != nil || len(rows) != want {
		t.Fatalf("%d rows, want %d (%v)", len(rows), want, err)
	}
	for _, row := range rows[1:] {
		if row[slices.Index(rows[0], "as of height")] != "1" {
			t.Fatalf("a row has the wrong height: %v", row)
		}
	}
}
