package remote

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/tallystick/tallystick/client"
)

func TestRemoteSourceRejectsAnAccountRestrictedAPIKey(t *testing.T) {
	denying := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var c call
		_ = json.NewDecoder(r.Body).Decode(&c)
		answer := map[string]any{"jsonrpc": "2.0", "id": c.ID}
		if c.Method == "ledger_status" {
			answer["result"] = map[string]any{"networkId": "test", "chainId": 7077, "height": 5}
		} else {
			answer["error"] = map[string]any{"code": -32000, "message": "denied", "data": map[string]any{"name": "notPermitted"}}
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(answer)
	}))
	defer denying.Close()
	for url, want := range map[string]error{denying.URL: ErrBoundKey, fakeNode(t, 5, 1): nil} {
		nodes, err := client.Dial(t.Context(), url)
		if err != nil {
			t.Fatal(err)
		}
		defer nodes.Close()
		if err := New(nodes).CheckKey(t.Context()); err != want {
			t.Errorf("CheckKey returned %v, want %v", err, want)
		}
		if _, err := New(nodes).Block(t.Context(), 9); !errors.Is(err, want) {
			t.Errorf("Block returned %v, want %v", err, want)
		}
	}
}
