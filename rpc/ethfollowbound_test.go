//go:build long

package rpc

import (
	"encoding/json"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/tallystick/tallystick/rpc/eth"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// The total size of subscription filters is limited, like that of polled filters, because every log is matched
// against each filter. Unsubscribing frees capacity.
func TestTotalSizeOfSubscriptionFiltersIsLimited(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	s := dial(t, h)
	var topics []common.Hash
	for i := range 1000 {
		topics = append(topics, common.Hash{byte(i), byte(i >> 8)})
	}
	large := map[string]any{"topics": []any{nil, topics, topics}}
	subscribe := func() (id, problem string) {
		say(t, s, request("eth_subscribe", "logs", large))
		a := readAnswer(t, hear(t, s))
		if a.Error != nil {
			return "", a.Error.Data.Name
		}
		if err := json.Unmarshal(a.Result, &id); err != nil {
			t.Fatal(err)
		}
		return id, ""
	}
	var last string
	for range eth.MaxFilterWords / 2000 {
		id, problem := subscribe()
		if problem != "" {
			t.Fatal(problem)
		}
		last = id
	}
	if _, problem := subscribe(); problem != "tooManyFilters" {
		t.Fatalf("one more: %q", problem)
	}
	h.result(t, new(string), "eth_newBlockFilter")
	say(t, s, request("eth_subscribe", "logs"))
	if a := readAnswer(t, hear(t, s)); a.Error != nil {
		t.Errorf("one that names nothing: %+v", a.Error)
	}
	say(t, s, request("eth_unsubscribe", last))
	if a := readAnswer(t, hear(t, s)); a.Error != nil {
		t.Fatalf("%+v", a.Error)
	}
	if _, problem := subscribe(); problem != "" {
		t.Errorf("after one has ended: %s", problem)
	}
	s.Close()
	eventually(t, "all have ended", func() bool { return h.Subscriptions.InUse() == 0 })
	for range eth.MaxFilterWords / 2000 {
		h.result(t, new(string), "eth_newFilter", large)
	}
}

// The order and repetition of addresses and topics in a log filter do not affect the result.
func TestFilterIgnoresOrderAndDuplicates(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	h.block(t, h.payment(0, 5))
	var all []json.RawMessage
	h.result(t, &all, "eth_getLogs", map[string]any{"fromBlock": "0x0"})
	if len(all) == 0 {
		t.Fatal("no logs")
	}
	topic := func(a [20]byte) string { return hexutil.Encode(common.LeftPadBytes(a[:], 32)) }
	settlement := common.Address(h.node.net.Settlement)
	others := []common.Address{{0xff}, settlement, {1}, settlement, {0x80}}
	for _, from := range [][]string{{topic(alice), topic(bob)}, {topic(bob), topic(alice), topic(alice)}} {
		var some []json.RawMessage
		h.result(t, &some, "eth_getLogs", map[string]any{"fromBlock": "0x1", "address": others, "topics": []any{nil, from}})
		if len(some) != 1 {
			t.Errorf("%v: %d logs", from, len(some))
		}
	}
}
