package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// If a user passes an account address instead of a hold ID, the command must fail without paging through that account's
// history.
func TestHoldLookupDoesNotReadAWholeAccountHistory(t *testing.T) {
	pages := 0
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var call struct {
			ID     json.RawMessage
			Method string
		}
		if err := json.NewDecoder(r.Body).Decode(&call); err != nil {
			t.Error(err)
		}
		var result any
		switch call.Method {
		case "ledger_status":
			result = map[string]any{"networkId": "test", "chainId": 7077}
		case "ledger_getHistory":
			pages++
			page := map[string]any{"items": []any{map[string]any{"height": 9}}}
			if pages == 1 {
				page["next"] = "more"
			}
			result = page
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(map[string]any{"jsonrpc": "2.0", "id": call.ID, "result": result})
	}))
	defer server.Close()
	node, err := client.Dial(t.Context(), server.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	if _, err := findHold(t.Context(), node, crypto.Address{1}); err == nil || !strings.Contains(err.Error(), "not on the ledger") || pages != 1 {
		t.Errorf("after %d pages: %v", pages, err)
	}
}

func TestHoldExpiryDateIncludesTheWholeDay(t *testing.T) {
	for text, want := range map[string]ledger.UnixTime{"2027-01-31": 1_801_440_000, "2027-01-31T12:00:00Z": 1_801_396_800} {
		if got, err := expiry(0, text); err != nil || got != want {
			t.Errorf("%s: %d, %v; want %d", text, got, err, want)
		}
	}
	if _, err := expiry(0, "2027-02-31"); err == nil {
		t.Error("a day that there is not is taken")
	}
}
