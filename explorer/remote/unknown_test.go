//go:build long

package remote

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/index"
)

func TestStatusNamesTheCauseIfABlockCannotBeDecoded(t *testing.T) {
	for block, want := range map[string]string{
		`{"events": [{"type": "fromTheFuture"}]}`: "event type that this release does not know",
		`{"events": 7}`: "invalid response",
	} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var c call
			_ = json.NewDecoder(r.Body).Decode(&c)
			result := block
			if c.Method == "ledger_status" {
				result = `{"networkId": "test", "chainId": 7077, "height": 1}`
			}
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(map[string]any{"jsonrpc": "2.0", "id": c.ID, "result": json.RawMessage(result)})
		}))
		defer node.Close()
		nodes, err := client.Dial(t.Context(), node.URL)
		if err != nil {
			t.Fatal(err)
		}
		defer nodes.Close()
		x := index.New(explorertest.SQLite(t).Open(t), New(nodes), index.Options{Fatal: true})
		if err := x.Run(t.Context()); !strings.Contains(x.Problem(), want) {
			t.Errorf("the status is %q, want %q: %v", x.Problem(), want, err)
		}
	}
}
