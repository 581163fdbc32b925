package rpc

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// counting is a node that counts the transactions whose bytes it lists, and the receipts that it converts in bulk.
type counting struct {
	*memory
	raws, receipts atomic.Int64
}

func (c *counting) Raw(height ledger.Height, n int) ([][]byte, error) {
	raw, err := c.memory.Raw(height, n)
	c.raws.Add(int64(len(raw)))
	return raw, err
}

func (c *counting) Block(height ledger.Height) (*wire.Block, error) {
	_, _ = c.Raw(height, native.WholeBlock)
	return c.memory.Block(height)
}

func (c *counting) BlockResults(height ledger.Height) (*feed.BlockResults, error) {
	done, err := c.memory.BlockResults(height)
	if done != nil {
		c.receipts.Add(int64(len(done.Receipts)))
	}
	return done, err
}

func (c *counting) ScanReceipts(height ledger.Height, from, to int, visit func(*wire.Receipt) bool) error {
	return c.memory.ScanReceipts(height, from, to, func(r *wire.Receipt) bool {
		c.receipts.Add(1)
		return visit(r)
	})
}

// busyBlock returns a node whose block 1 has 40 payments. Only the one at index 20 pays the supplier.
func busyBlock(t *testing.T) *memory {
	h := newHarness(t, jsonrpc.Options{})
	h.commitBusyBlock(t, 0)
	return h.node
}

func (h *harness) commitBusyBlock(t *testing.T, firstNonce uint64) {
	h.node.hold = true
	for i := range uint64(40) {
		body := h.payment(firstNonce+i, 1)
		if i == 20 {
			body.Op.(*ledger.Transfer).Legs[0].To = supplier
		}
		h.result(t, new(crypto.Hash), "ledger_sendRawTransaction", hexOf(h.signed(t, body).Raw))
	}
	h.node.commit(t)
}

func TestPollOfAHoldersFilterConvertsOnlyItsLogs(t *testing.T) {
	node := &counting{memory: newMemory(t)}
	h := newHarnessOver(t, jsonrpc.Options{}, node.memory, node)
	ids := make([]string, 2)
	for i, to := range []string{"0x1", "latest"} {
		h.result(t, &ids[i], "eth_newFilter", map[string]any{"fromBlock": "0x1", "toBlock": to, "topics": []any{nil, nil, topic(supplier)}})
	}
	h.commitBusyBlock(t, 0)
	h.commitBusyBlock(t, 40)
	for i, id := range ids {
		got := string(h.call(t, "eth_getFilterChanges", id).Result)
		if want := string(h.call(t, "eth_getFilterLogs", id).Result); got != want || strings.Count(got, `"logIndex":"0x14"`) != i+1 {
			t.Errorf("filter %d: got %s, want %s", i, got, want)
		}
		if again := h.call(t, "eth_getFilterChanges", id).Result; string(again) != "[]" {
			t.Errorf("filter %d: the second poll returned %s", i, again)
		}
	}
	if n := node.receipts.Load(); n > 0 {
		t.Errorf("the polls converted %d receipts in bulk", n)
	}
}

func TestReadsConvertOnlyWhatTheyReturn(t *testing.T) {
	m := busyBlock(t)
	block, tx := m.blocks[0].Hash, m.blocks[0].Transactions[20]
	paid := []any{nil, nil, topic(supplier)}
	for _, c := range []struct {
		keys, method   string
		params         []any
		raws, receipts int64
	}{
		{"none supplier", "eth_getTransactionReceipt", []any{tx}, 21, 0},
		{"none supplier", "eth_getTransactionByHash", []any{tx}, 21, 0},
		{"none supplier", "eth_getLogs", []any{map[string]any{"fromBlock": "0x0", "topics": paid}}, 0, 0},
		{"none supplier", "eth_getLogs", []any{map[string]any{"blockHash": block, "topics": paid}}, 0, 0},
		{"none supplier", "eth_getUncleCountByBlockHash", []any{block}, 0, 0},
		{"none supplier", "eth_getBalance", []any{supplier, map[string]any{"blockHash": block}}, 0, 0},
		{"none", "eth_getBlockTransactionCountByHash", []any{block}, 0, 0},
		{"none", "eth_getTransactionByBlockHashAndIndex", []any{block, "0x14"}, 0, 0},
		{"none", "ledger_getBlockContents", []any{1, 38}, 40, 2},
		{"supplier", "eth_getBlockByHash", []any{block, false}, 21, 0},
		{"supplier", "ledger_getBlock", []any{block}, 0, 0},
	} {
		for key := range strings.FieldsSeq(c.keys) {
			node := &counting{memory: m}
			w := &walletNode{harness: newHarnessOver(t, jsonrpc.Options{}, m, node)}
			var result json.RawMessage
			if key == "none" {
				w.harness.result(t, &result, c.method, c.params...)
			} else {
				w.bindSupplier(apikey.Bind(supplier))
				result = walletResult[json.RawMessage](t, w, key, c.method, c.params...)
			}
			if len(result) <= len("null") || node.raws.Load() > c.raws || node.receipts.Load() > c.receipts {
				t.Errorf("key %s: %s read %d transactions and %d receipts for %s", key, c.method, node.raws.Load(), node.receipts.Load(), result)
			}
		}
	}
}

func TestReadingEveryReceiptSkimsTheBlockAtMostTwice(t *testing.T) {
	node := &counting{memory: busyBlock(t)}
	h := newHarnessOver(t, jsonrpc.Options{}, node.memory, node)
	hashes := node.blocks[0].Transactions
	var all sync.WaitGroup
	for i, hash := range hashes {
		all.Go(func() {
			if a := h.call(t, "eth_getTransactionReceipt", hash); !strings.Contains(string(a.Result), fmt.Sprintf(`"logIndex":"%#x"`, i)) {
				t.Errorf("receipt %d: %s, %v", i, a.Result, a.Error)
			}
		})
	}
	all.Wait()
	if n := node.raws.Swap(0); n > int64(2*len(hashes)) {
		t.Errorf("the receipts read %d transactions", n)
	}
	for range 2 {
		h.call(t, "eth_getBlockByNumber", "0x1", false)
	}
	if n := node.raws.Load(); n != int64(len(hashes)) {
		t.Errorf("two requests for the block read %d transactions", n)
	}
}
