//go:build long

package rpc

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/gorilla/websocket"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// A block's events are split across history items of limited size. Each event appears once and in order, whatever the
// page size.
func TestManyBlockLevelEventsAreServedInParts(t *testing.T) {
	h := newHistory(t)
	const count = 2*native.HistoryEvents + 3
	settlement := h.node.net.Settlement
	var events []ledger.Event
	for i := range count {
		events = append(events, ledger.Event{Type: ledger.EventIssue, Asset: settlement, To: strangerAddress, Amount: ledger.NewAmount(uint64(i))},
			ledger.Event{Type: ledger.EventIssue, Asset: bob, To: bob, Amount: ledger.NewAmount(1)})
	}
	for _, height := range []int{0, 3} {
		h.node.done[height].Events = events
	}
	for _, limit := range []int{1, 2, 3, 4, 5, 100} {
		var sizes []string
		next := map[uint64]int{}
		for cursor := (*string)(nil); ; {
			var page historyPageJSON
			h.result(t, &page, "ledger_getHistory", map[string]any{"asset": settlement}, pageOf(limit, cursor))
			for _, item := range page.Items {
				sizes = append(sizes, fmt.Sprintf("%d:%d", item.Height, len(item.Events)))
				for _, e := range item.Events {
					if want := fmt.Sprintf(`"amount":"%d"`, next[item.Height]); !strings.Contains(string(e), want) {
						t.Fatalf("by %d: %s is not the one with %s", limit, e, want)
					}
					next[item.Height]++
				}
			}
			if cursor = page.Next; cursor == nil {
				break
			}
		}
		if want := []string{"4:0", "3:1000", "3:1000", "3:3", "1:0", "1:0", "0:1000", "0:1000", "0:3"}; !slices.Equal(sizes, want) {
			t.Errorf("by %d: %v, want %v", limit, sizes, want)
		}
	}
}

// A page exceeds the size limit only slightly, and no item is omitted.
func TestHistoryPagesOfLargeReceiptsAreBounded(t *testing.T) {
	h := newHistory(t)
	event := wire.Event{
		Event: ledger.Event{
			Type:      ledger.EventTransfer,
			From:      alice,
			To:        bob,
			Asset:     h.node.net.Settlement,
			Reference: strings.Repeat("x", ledger.MaxReferenceBytes),
		},
	}
	block := h.node.done[3]
	for i := range 9 {
		receipt := *h.node.done[1].Receipts[0]
		receipt.Height = 3
		receipt.Index = uint32(i)
		receipt.Events = slices.Repeat([]wire.Event{event}, ledger.MaxLegs)
		block.Receipts = append(block.Receipts, &receipt)
	}
	pages, items := 0, 0
	for cursor := (*string)(nil); ; pages++ {
		a := h.call(t, "ledger_getHistory", bob, pageOf(1000, cursor))
		var page historyPageJSON
		if err := json.Unmarshal(a.Result, &page); err != nil {
			t.Fatal(err)
		}
		if len(a.Result) > native.HistoryBytes+(2<<20) {
			t.Errorf("an answer has %d bytes", len(a.Result))
		}
		items += len(page.Items)
		if cursor = page.Next; cursor == nil {
			break
		}
	}
	if pages++; items != 9+5 || pages < 2 {
		t.Errorf("%d items in %d pages", items, pages)
	}
}

// An oversized query fails with a suggested range. Following the suggestions returns every log.
func TestEthGetLogsSuggestsSmallerRangeForLargeResults(t *testing.T) {
	for _, c := range []struct {
		top    ledger.Height
		logs   int
		filter map[string]any
	}{
		{25_000, 0, map[string]any{}},
		{120, 300, map[string]any{}},
		{25_000, 1, map[string]any{"address": crypto.Address{7}}},
		{25_000, 1, map[string]any{"topics": []any{nil, topic(alice)}}},
		{3, 15_000, map[string]any{"address": crypto.Address{7}}},
	} {
		node := newMemory(t)
		h := newHarnessOver(t, jsonrpc.Options{}, node, &long{node, c.top, c.logs})
		total := 0
		next := ledger.Height(1)
		parts := 0
		for next <= c.top {
			to := c.top
			for tries := 0; ; tries++ {
				c.filter["fromBlock"], c.filter["toBlock"] = hexutil.EncodeUint64(uint64(next)), hexutil.EncodeUint64(uint64(to))
				a := readAnswer(t, h.post(request("eth_getLogs", c.filter)).Body.Bytes())
				if a.Error == nil {
					var logs []json.RawMessage
					if err := json.Unmarshal(a.Result, &logs); err != nil {
						t.Fatal(err)
					}
					total += len(logs)
					break
				}
				if a.Error.Data.Name != jsonrpc.KindManyLogs.Name || tries > 0 {
					t.Fatal(a.Error)
				}
				var low, high uint64
				at := strings.LastIndexByte(a.Error.Message, '[')
				if _, err := fmt.Sscanf(a.Error.Message[at:], "[0x%x, 0x%x].", &low, &high); err != nil ||
					low != uint64(next) || high < low || high >= uint64(to) {
					t.Fatal(a.Error.Message, err)
				}
				to = ledger.Height(high)
			}
			next, parts = to+1, parts+1
		}
		if total != int(c.top)*c.logs || parts < 2 {
			t.Errorf("%+v: %d logs in %d parts", c, total, parts)
		}
	}
}

func TestThousandSubscribersEachReceiveEveryNotification(t *testing.T) {
	count, blocks := 1000, 20
	if testing.Short() {
		count, blocks = 200, 10
	}
	h := newHarness(t, jsonrpc.Options{})
	url := "ws" + strings.TrimPrefix(listening(t, h).URL, "http")
	var wait sync.WaitGroup
	failures := make(chan error, count)
	for i := range count {
		c, _, err := websocket.DefaultDialer.Dial(url, nil)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		kind := []string{"newBlocks", "receipts"}[i%2]
		say(t, c, request("ledger_subscribe", kind))
		hear(t, c)
		wait.Go(func() { failures <- hearBlocks(c, kind, blocks) })
	}
	for i := range blocks {
		h.block(t, h.payment(uint64(2*i), 1), h.payment(uint64(2*i+1), 1))
	}
	wait.Wait()
	for range count {
		if err := <-failures; err != nil {
			t.Error(err)
		}
	}
}
