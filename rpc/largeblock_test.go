package rpc

import (
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/gorilla/websocket"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/budget"
	"github.com/tallystick/tallystick/rpc/eth"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// largeBlockTxs is the number of transfers of 400 legs that make three of the feed's segments.
const largeBlockTxs = 2*feed.SegmentEvents/400 + 4

// largeBlock commits such transfers from alice to bob.
func (h *harness) largeBlock(t *testing.T) {
	var bodies []ledger.Body
	for nonce := range ledger.Nonce(largeBlockTxs) {
		bodies = append(bodies, manyLegs(h, nonce))
	}
	h.block(t, bodies...)
}

// hearResult returns the result of the next notification.
func hearResult(t *testing.T, c *websocket.Conn) json.RawMessage {
	t.Helper()
	var message struct {
		Params struct{ Result json.RawMessage }
	}
	if err := json.Unmarshal(hear(t, c), &message); err != nil {
		t.Fatal(err)
	}
	return message.Params.Result
}

// resultAs returns the result of a call with a key.
func resultAs[T any](t *testing.T, h *harness, key, method string, params ...any) T {
	t.Helper()
	var response struct{ Result *T }
	body := h.as(key, request(method, params...)).Body.Bytes()
	if err := json.Unmarshal(body, &response); err != nil || response.Result == nil {
		t.Fatalf("%s: %.200s: %v", method, body, err)
	}
	return *response.Result
}

// Subscriptions and filters read a large block in segments, and long lists are streams. All must agree with each other,
// even if the subscriptions first have to wait for memory.
func TestLargeBlockIsDeliveredWholeAndInOrder(t *testing.T) {
	for _, key := range []string{"staff", "bob"} {
		t.Run(key, func(t *testing.T) {
			memory := budget.New(budget.DefaultBytes)
			h := newHarness(t, jsonrpc.Options{Memory: memory, Access: jsonrpc.Access{KeysRequired: true, Keys: []apikey.Key{
				{Scopes: apikey.Read, Hash: apikey.HashOf("staff")},
				apikey.Key{Scopes: apikey.Read, Hash: apikey.HashOf("bob"), Binding: apikey.Bind(bob)}.WithDefaults(),
			}}})
			server := httptest.NewServer(h)
			defer server.Close()
			subscribe := func(method string, params ...any) *websocket.Conn {
				c := dialAs(t, server.URL, key)
				say(t, c, request(method, params...))
				hear(t, c)
				return c
			}
			logs, filter := subscribe("eth_subscribe", "logs"), resultAs[string](t, h, key, "eth_newFilter", struct{}{})
			others := memory.For(nil)
			if err := others.Keep(2 * budget.DefaultBytes); err != nil {
				t.Fatal(err)
			}
			h.largeBlock(t)
			height := uint64(h.node.Height())
			receipts := map[int64]*websocket.Conn{}
			for _, after := range []int64{wire.IndexOwnEvents, 4, largeBlockTxs - 2} {
				receipts[after] = subscribe("ledger_subscribe", "receipts", wire.SubscribeOptions{Cursor: &wire.Cursor{Height: height, Index: after}})
				hear(t, receipts[after]) // the starting cursor
			}
			others.Release()

			var heard []json.RawMessage
			for range 400 * largeBlockTxs {
				heard = append(heard, hearResult(t, logs))
			}
			for after, c := range receipts {
				for index := after + 1; index < largeBlockTxs; {
					var n wire.Notice
					if err := json.Unmarshal(hearResult(t, c), &n); err != nil || n.Error != nil {
						t.Fatal(err, n.Error)
					}
					if n.Receipt == nil { // only a cursor
						continue
					}
					if n.Cursor != (wire.Cursor{Height: height, Index: index}) || int64(n.Receipt.Index) != index || len(n.Receipt.Events) != 400 {
						t.Fatalf("after %d: got the cursor %v with %d events, want index %d", after, n.Cursor, len(n.Receipt.Events), index)
					}
					index++
				}
			}
			lists := map[string][]json.RawMessage{
				"eth_getLogs":          resultAs[[]json.RawMessage](t, h, key, "eth_getLogs", struct{}{}),
				"eth_getFilterChanges": resultAs[[]json.RawMessage](t, h, key, "eth_getFilterChanges", filter),
			}
			if key == "staff" {
				for _, r := range resultAs[[]struct{ Logs []json.RawMessage }](t, h, key, "eth_getBlockReceipts", "latest") {
					lists["eth_getBlockReceipts"] = append(lists["eth_getBlockReceipts"], r.Logs...)
				}
			}
			for method, list := range lists {
				if !slices.EqualFunc(list, heard, slices.Equal) {
					t.Errorf("%s has %d logs that differ from the subscription's %d", method, len(list), len(heard))
				}
			}
			var last eth.Log
			if err := json.Unmarshal(heard[len(heard)-1], &last); err != nil || int(last.LogIndex) != len(heard)-1 {
				t.Errorf("the last log has the index %d: %v", last.LogIndex, err)
			}
			if again := resultAs[[]json.RawMessage](t, h, key, "eth_getFilterChanges", filter); len(again) != 0 {
				t.Errorf("the filter repeats %d logs", len(again))
			}
			batch := h.as(key, fmt.Sprintf("[%s]", request("eth_getLogs", struct{}{}))).Body.String()
			if got := strings.Count(batch, `"logIndex"`); got != len(heard) {
				t.Errorf("a batch has %d logs", got)
			}
			eventually(t, "all memory is released", func() bool { return memory.Reserved() == 0 })
		})
	}
}

// unscannable is a node whose receipts cannot be read.
type unscannable struct{ *memory }

func (unscannable) ScanReceipts(ledger.Height, int, int, func(*wire.Receipt) bool) error {
	return fmt.Errorf("the receipts were read")
}

func (u unscannable) BlockResults(ledger.Height) (*feed.BlockResults, error) {
	return nil, u.ScanReceipts(0, 0, 0, nil)
}

func TestNoticesOfBlocksNeedNoReceipts(t *testing.T) {
	node := newMemory(t)
	h := newHarnessOver(t, jsonrpc.Options{}, node, unscannable{node})
	h.block(t, manyLegs(h, 0), manyLegs(h, 1))
	c := dial(t, h)
	say(t, c, request("ledger_subscribe", "newBlocks", wire.SubscribeOptions{Cursor: &wire.Cursor{Height: 1, Index: wire.IndexBlockBegin}}))
	hear(t, c)
	hear(t, c)
	var n wire.Notice
	if err := json.Unmarshal(hearResult(t, c), &n); err != nil || n.Block == nil || len(n.Block.Transactions) != 2 || n.Cursor.Index != 1 {
		t.Errorf("%+v: %v", n, err)
	}
}
