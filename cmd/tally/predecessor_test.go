package main

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/txfile"
)

func TestSendingATransactionOfAPreviousNetworkReportsAnUnknownOutcome(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var call struct {
			ID     json.RawMessage
			Method string
		}
		if err := json.NewDecoder(r.Body).Decode(&call); err != nil || call.Method != "ledger_status" {
			t.Errorf("unexpected call %s: %v", call.Method, err)
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"jsonrpc": "2.0", "id": call.ID, "result": wire.Status{
			NetworkID: "third", ChainID: 7003, Predecessor: &ledger.Predecessor{
				NetworkIDs: ledger.NetworkIDs{NetworkID: "second", ChainID: 7002}, Earlier: []ledger.NetworkIDs{{NetworkID: "first", ChainID: 7001}},
			},
		}})
	}))
	defer server.Close()
	node, err := client.Dial(t.Context(), server.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	leg := ledger.Leg{From: crypto.Address{1}, To: crypto.Address{2}, Asset: crypto.Address{3}, Amount: ledger.NewAmount(1)}
	for ids, want := range map[ledger.NetworkIDs]int{
		{NetworkID: "first", ChainID: 7001}: exitPending, {NetworkID: "second", ChainID: 7002}: exitPending, {NetworkID: "other", ChainID: 7004}: exitConfig,
	} {
		network, _ := ledger.NewNetwork(ids.NetworkID, ids.ChainID, crypto.Address{}, 0)
		file := &txfile.File{Network: network, Body: ledger.Body{Sender: leg.From, Op: &ledger.Transfer{Legs: []ledger.Leg{leg}}}}
		f := asFailure(sendFile(t.Context(), &cobra.Command{}, node, file, "tx.json", &acceptFlag{}))
		if f.code != want || (f.payment.Outcome == wire.OutcomeUnknown) != (want == exitPending) || f.advice() != "" {
			t.Errorf("%s: exit code %d, %v, %+v", ids.NetworkID, f.code, f.err, f.payment)
		}
	}
}

func TestNotFoundHintMentionsThePreviousNetworkUnlessTheNodeIsPruned(t *testing.T) {
	for from, want := range map[ledger.Height]string{1: wire.PredecessorHint, 50: commandHints["notKept"]} {
		sent, _ := errors.AsType[*jsonrpc.Error](&native.NotKeptError{From: from, Predecessor: &ledger.Predecessor{}})
		f := asFailure(fromClient(unknownReference(&client.Error{Code: sent.Code, Name: sent.Data.Name, OnlyPredecessor: sent.Data.OnlyPredecessor})))
		if f.hint != want || (f.name == client.NamePredecessor) != (from == 1) {
			t.Errorf("blocks from %d: error %s, hint %q", from, f.name, f.hint)
		}
	}
}
