package rpc

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/eth"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// crowded is a sparse chain in which other payments precede the supplier's in each block.
type crowded struct {
	sparse
	others uint32
}

func (c *crowded) Places(q native.PlaceQuery) ([]ledger.Place, error) {
	places, err := c.sparse.Places(q)
	for i := range places {
		places[i].Index = c.others
	}
	return places, err
}

func (c *crowded) SkimReceipts(_ ledger.Height, n int, _ func(*ledger.Event) bool, visit func(ledger.Code, uint32)) error {
	for range n {
		visit(ledger.Applied, 1)
	}
	return nil
}

func TestHoldersLogsSucceedInCrowdedBlocksOrSuggestARangeThatDoes(t *testing.T) {
	for _, c := range []struct {
		top, last ledger.Height // last ends the range that succeeds
		others    uint32
		legs      int
		limit     string
	}{
		{104, 104, 999, 1, ""},
		{600, 500, 9999, 1, "5000000 transactions that precede"},
		{20_000, 10_000, 99, 0, "10000 transactions of one holder"},
		{20_000, 2, 99, 3400, "10000 logs"}, // the index's limit is found first, but is not the lowest
	} {
		m := newMemory(t)
		h := newHarnessOver(t, jsonrpc.Options{}, m, &crowded{sparse{m, c.top, 1, c.legs}, c.others})
		filter := map[string]any{"fromBlock": "0x1", "topics": []any{nil, nil, topic(supplier)}}
		if c.limit != "" {
			e := h.call(t, "eth_getLogs", filter).Error
			if e == nil || !strings.Contains(e.Data.Hint, c.limit) || !strings.HasSuffix(e.Message, fmt.Sprintf("[0x1, %#x].", uint64(c.last))) {
				t.Fatalf("%+v: %+v", c, e)
			}
		}
		filter["toBlock"] = hexutil.Uint64(c.last)
		var logs []eth.Log
		a := readAnswer(t, h.post(request("eth_getLogs", filter)).Body.Bytes())
		if err := json.Unmarshal(a.Result, &logs); err != nil || len(logs) != int(c.last)*c.legs {
			t.Fatalf("%+v: %d logs, %v", c, len(logs), a.Error)
		}
		for i, l := range logs {
			if int(l.LogIndex) != int(c.others)+i%c.legs {
				t.Fatalf("%+v: log %d has the index %d", c, i, l.LogIndex)
			}
		}
	}
}

func TestEthGetLogsSuggestsOnlyBlockZeroIfItHasTooManyLogs(t *testing.T) {
	m := newMemory(t)
	h := newHarnessOver(t, jsonrpc.Options{}, m, &long{m, 3, 10_001})
	if e := h.call(t, "eth_getLogs", map[string]any{"fromBlock": "0x0"}).Error; e == nil || !strings.HasSuffix(e.Message, "[0x0, 0x0].") {
		t.Fatalf("%+v", e)
	}
}

func TestPollOfAHoldersFilterContinuesAfterTooManyLogs(t *testing.T) {
	m := newMemory(t)
	node := &growing{long: long{m, 3, 5001}}
	h := newHarnessOver(t, jsonrpc.Options{}, m, node)
	var id string
	h.result(t, &id, "eth_newFilter", map[string]any{"topics": []any{nil, nil, topic(bob)}})
	node.height.Store(3)
	for _, want := range []int{10_002, 5001, 0} {
		answer := h.post(request("eth_getFilterChanges", id)).Body.String()
		if got := strings.Count(answer, "logIndex"); got != want {
			t.Fatalf("%d logs, want %d: %.200s", got, want, answer)
		}
	}
}

// growing is a long chain that shows its blocks only up to a height.
type growing struct {
	long
	height atomic.Uint64
}

func (g *growing) Height() ledger.Height { return ledger.Height(g.height.Load()) }

func (g *growing) Summary(height ledger.Height) (*native.BlockSummary, error) {
	return &native.BlockSummary{Block: wire.Block{Height: uint64(height)}, Count: 1}, nil
}
