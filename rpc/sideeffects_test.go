package rpc

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// afterOverflow sends calls in a batch, after a filler call that uses all but `spare` bytes of the response limit.
func (w *walletNode) afterOverflow(t *testing.T, key string, spare int, calls ...string) (answers []answer) {
	t.Helper()
	filler := func(context.Context, *jsonrpc.Request) (any, error) {
		return make(jsonrpc.RawResult, jsonrpc.MaxBatchResponse-spare), nil
	}
	w.Handle(append(w.Methods(), &jsonrpc.Method{Name: "filler", Handle: filler, Bound: jsonrpc.Allow}))
	var texts []json.RawMessage
	batch := `[{"jsonrpc":"2.0","method":"filler"},` + strings.Join(calls, ",") + "]"
	if err := json.Unmarshal(w.as(key, batch).Body.Bytes(), &texts); err != nil || len(texts) != len(calls) {
		t.Fatal(len(texts), err)
	}
	for _, text := range texts {
		answers = append(answers, readAnswer(t, text))
	}
	return answers
}

func TestFailedFilterPollDoesNotLoseChanges(t *testing.T) {
	logs := request("eth_newFilter", map[string]any{})
	for _, c := range [][2]string{
		{"staff", logs}, {"supplier", logs}, {"supplier", request("eth_newBlockFilter")},
		{"staff", request("eth_newPendingTransactionFilter")},
	} {
		w, key := newWalletNode(t, jsonrpc.Options{}, 1), c[0]
		poll := request("eth_getFilterChanges", readAnswer(t, w.as(key, c[1]).Body.Bytes()).Result)
		tx := w.sign(t, &ledger.Transfer{Legs: []ledger.Leg{w.tally(alice, supplier, 1)}}, aliceKey)
		walletResult[string](t, w, "staff", "ledger_sendRawTransaction", hexOf(tx.Raw))
		w.node.commit(t)
		if e := w.afterOverflow(t, key, 10, poll)[0].Error; e == nil || e.Data.Name != jsonrpc.KindResponse.Name {
			t.Fatalf("%s: %+v", c, e)
		}
		w.as(key, strings.Replace(poll, `"id":1,`, "", 1)) // polling without a request ID must not lose changes either
		var changes atomic.Int64
		var polls sync.WaitGroup
		for range 4 {
			polls.Go(func() {
				var got struct{ Result []any }
				if err := json.Unmarshal(w.as(key, poll).Body.Bytes(), &got); err != nil {
					t.Error(err)
				}
				changes.Add(int64(len(got.Result)))
			})
		}
		if polls.Wait(); changes.Load() != 1 {
			t.Errorf("%s: concurrent retries returned %d changes, want 1", c, changes.Load())
		}
	}
}

func TestBatchOverTheResponseLimitSkipsReadsButStillExecutesWrites(t *testing.T) {
	w := newWalletNode(t, jsonrpc.Options{}, 1)
	w.node.hold = false
	read := func(context.Context, *jsonrpc.Request) (any, error) {
		t.Error("a result was computed only to be discarded")
		return nil, nil
	}
	w.Handle(append(w.Methods(), &jsonrpc.Method{Name: "read", Handle: read}))
	pay := func(legs int) *ledger.Tx {
		return w.sign(t, &ledger.Transfer{Legs: slices.Repeat([]ledger.Leg{w.tally(alice, supplier, 1)}, legs)}, aliceKey)
	}
	large := pay(100)
	answers := w.afterOverflow(t, "staff", -1, request("read"),
		request("ledger_sendRawTransactionSync", hexOf(large.Raw)), request("eth_sendRawTransactionSync", hexOf(large.Raw)),
		request("ledger_sendRawTransaction", hexOf(pay(1).Raw)), request("eth_sendRawTransaction", hexOf(pay(1).Raw)),
		request("eth_newFilter", map[string]any{}), request("eth_newBlockFilter"), request("eth_newPendingTransactionFilter"),
		request("eth_uninstallFilter", "0x1"))
	for i, a := range answers {
		switch e := a.Error; {
		case (e != nil) != (i < 3), e != nil && e.Data.Name != jsonrpc.KindResponse.Name:
			t.Errorf("call %d: %+v", i, e)
		case (i == 1 || i == 2) && (e.Data.Hash == nil || *e.Data.Hash != large.Hash):
			t.Errorf("call %d does not name its transaction: %+v", i, e)
		}
	}
}
