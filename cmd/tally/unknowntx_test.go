package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/wire"
)

// If a transaction is not found, the error reports an unknown outcome, and says whether the node has pruned blocks.
func TestTransactionNotFoundErrorSaysIfTheNodeHasPrunedBlocks(t *testing.T) {
	for kept, want := range map[bool]string{true: "was not found", false: "the blocks from 861 on"} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var call struct {
				ID     json.RawMessage
				Method string
			}
			if err := json.NewDecoder(r.Body).Decode(&call); err != nil {
				t.Error(err)
			}
			answer := map[string]any{"jsonrpc": "2.0", "id": call.ID, "result": nil}
			switch {
			case call.Method == "ledger_status":
				answer["result"] = map[string]any{"networkId": "test", "chainId": 7077}
			case call.Method == "ledger_getBlock" && kept:
				answer["result"] = map[string]any{"height": 1}
			case call.Method == "ledger_getBlock":
				delete(answer, "result")
				answer["error"] = map[string]any{"code": wire.CodeNotFound, "message": "this node has the blocks from 861 on",
					"data": map[string]any{"name": "notKept"}}
			}
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(answer)
		}))
		defer server.Close()
		node, err := client.Dial(t.Context(), server.URL)
		if err != nil {
			t.Fatal(err)
		}
		err = showTx(t.Context(), &cobra.Command{}, node, crypto.Hash{1}, false)
		if f := asFailure(err); f.code != exitNotFound || !strings.Contains(f.Error(), want) || f.payment.Outcome != wire.OutcomeUnknown {
			t.Errorf("all blocks are kept: %t, and it says %v; %s", kept, err, f.hint)
		}

		down := httptest.NewServer(http.NotFoundHandler())
		defer down.Close()
		if node, err = client.Dial(t.Context(), server.URL, down.URL); err != nil {
			t.Fatal(err)
		}
		_, err = awaitProof(t.Context(), node, crypto.Hash{1}, node.ReceiptProofNow)
		if f := asFailure(err); f.code != exitNotFound || !strings.Contains(f.Error(), "could not be searched") {
			t.Errorf("a proof with one node down: %v", err)
		}
	}
}
