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
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// dialPruned connects to a node that lacks the history of the transaction with the given body hash.
func dialPruned(t *testing.T, status wire.Status, bodyHash crypto.Hash) *client.Client {
	results := map[string]any{
		"ledger_status":     status,
		"ledger_getOutcome": wire.Outcome{Outcome: wire.OutcomeUnknown, Reason: wire.ReasonNotRetained, BodyHash: bodyHash},
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var call struct {
			ID     json.RawMessage
			Method string
		}
		if err := json.NewDecoder(r.Body).Decode(&call); err != nil || results[call.Method] == nil {
			t.Errorf("unexpected call %q: %v", call.Method, err)
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(map[string]any{"jsonrpc": "2.0", "id": call.ID, "result": results[call.Method]})
	}))
	t.Cleanup(server.Close)
	node, err := client.Dial(t.Context(), server.URL)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(node.Close)
	return node
}

func TestMissingHistoryDoesNotLetARepeatedCommandPay(t *testing.T) {
	tx := sampleTx(t)
	same, other := wire.Status{NetworkID: tx.Network.ID, ChainID: tx.Network.ChainID}, wire.Status{NetworkID: "other", ChainID: 7078}
	successor := other
	successor.Predecessor = &ledger.Predecessor{NetworkIDs: ledger.NetworkIDs{NetworkID: tx.Network.ID, ChainID: tx.Network.ChainID}}
	for name, c := range map[string]struct {
		status          wire.Status
		mark            string
		refusal, advice string
	}{
		"pruned":                   {same, wire.OutcomeUnknown, "mayBePaid", "and then delete"},
		"pruned after the payment": {same, wire.OutcomePaid, "alreadyPaid", "--skip-lookup"},
		"pruned after the failure": {status: same, mark: wire.OutcomeFailed},
		"successor":                {successor, wire.OutcomeUnknown, "mayBePaid", "and then delete"},
		"unrelated network":        {status: other, mark: wire.OutcomePaid},
	} {
		t.Setenv("HOME", t.TempDir())
		outbox().Mark(saveUnresolved(tx), c.mark)
		command := &cobra.Command{}
		command.SetContext(t.Context())
		f := &sendFlags{node: &nodeFlags{timeout: patience}, memo: tx.Body.Memo}
		err := f.checkNotRepeated(&operationBuilder{c: command, node: dialPruned(t, c.status, tx.Network.BodyHash(&tx.Body))}, tx.Body)
		if got := asFailure(err); (err != nil) != (c.refusal != "") || got.name != c.refusal || !strings.Contains(got.hint, c.advice) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
