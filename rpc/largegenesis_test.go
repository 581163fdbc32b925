package rpc

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/eth"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

const largeGenesisHolders = eth.MaxOpeningLogs + 1

// largeGenesis is a node whose block 0 has more logs than a successor would return, and whose genesis document is
// large too.
type largeGenesis struct {
	*memory
	document string
}

func (n largeGenesis) FullReceiptProof(crypto.Hash) (*wire.FullReceiptProof, error) {
	return &wire.FullReceiptProof{Genesis: n.document}, nil
}

func newLargeGenesis(t *testing.T) *harness {
	node := newMemory(t)
	for i := range largeGenesisHolders {
		holder := crypto.Address{1, byte(i), byte(i >> 8)}
		node.done[0].Events = append(node.done[0].Events, ledger.Event{Type: ledger.EventIssue, Asset: node.net.Settlement, To: holder, Amount: ledger.NewAmount(1)})
	}
	return newHarnessOver(t, jsonrpc.Options{}, node, largeGenesis{node, strings.Repeat("document\n", 1<<20)})
}

func memoryStatistics() (m runtime.MemStats) {
	runtime.GC()
	runtime.ReadMemStats(&m)
	return m
}

// heapRecorder discards a response, and records the live heap when its first bytes arrive.
type heapRecorder struct {
	http.ResponseWriter
	heap  uint64
	bytes int
}

func (w *heapRecorder) Write(p []byte) (int, error) {
	if w.bytes == 0 {
		w.heap = memoryStatistics().HeapAlloc
	}
	w.bytes += len(p)
	runtime.KeepAlive(p)
	return len(p), nil
}

func TestLargeGenesisIsNotHeldInMemoryWhileItIsSent(t *testing.T) {
	h := newLargeGenesis(t)
	hash := h.node.done[0].Hash
	for _, call := range []string{
		request("eth_getLogs", map[string]any{"fromBlock": "0x0", "toBlock": "0x0"}),
		request("eth_getLogs", map[string]any{"blockHash": hash, "address": h.node.net.Settlement}),
		request("eth_getBlockReceipts", "0x0"),
		request("eth_getTransactionReceipt", hash),
		request("ledger_getFullReceiptProof", hash),
	} {
		r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(call))
		r.Header.Set("Content-Type", "application/json")
		before, w := memoryStatistics().HeapAlloc, &heapRecorder{ResponseWriter: httptest.NewRecorder()}
		h.ServeHTTP(w, r)
		if w.bytes < 8<<20 || w.heap > before+2<<20 {
			t.Errorf("%s: the heap grew from %d to %d bytes for a response of %d", call, before, w.heap, w.bytes)
		}
	}
}

func TestSmallAnswersAboutALargeGenesisDoNotCopyIt(t *testing.T) {
	h := newLargeGenesis(t)
	h.node.commit(t)
	for call, want := range map[string]string{
		request("eth_getBlockByNumber", "0x0", false):                                                "receiptsRoot",
		request("ledger_getHistory", map[string]any{"asset": h.node.net.Settlement}, pageOf(1, nil)): "issue",
		request("eth_getLogs", map[string]any{"fromBlock": "0x0", "toBlock": "0x1"}):                 "[0x0, 0x0]",
	} {
		before := memoryStatistics().TotalAlloc
		response := h.post(call).Body.String()
		if allocated := memoryStatistics().TotalAlloc - before; allocated > 250*largeGenesisHolders || !strings.Contains(response, want) {
			t.Errorf("%s allocated %d bytes for %.200s", call, allocated, response)
		}
	}
}

// A search for a few logs, or a batch, would delay every stream if it took a turn among them.
func TestFilteredLogsAndBatchesDoNotQueueWithStreams(t *testing.T) {
	h := newLargeGenesis(t)
	for h.Streams.TryAcquire() {
	}
	var logs []eth.Log
	h.result(t, &logs, "eth_getLogs", map[string]any{"fromBlock": "0x0", "toBlock": "0x0", "address": h.euro()})
	batch := h.post("[" + request("eth_getTransactionReceipt", h.node.done[0].Hash) + "]").Body.String()
	if len(logs) != 1 || strings.Count(batch, `"logIndex"`) != largeGenesisHolders+2 {
		t.Errorf("%d filtered logs, and the batch %.200s", len(logs), batch)
	}
}

// faultyGenesis fails one read of block 0.
type faultyGenesis struct {
	*memory
	readsUntilFailure *int
}

func (n faultyGenesis) BlockResults(height ledger.Height) (*feed.BlockResults, error) {
	if *n.readsUntilFailure--; *n.readsUntilFailure == 0 {
		return nil, errors.New("read failed")
	}
	return n.memory.BlockResults(height)
}

func TestFailedReadOfTheGenesisNeverShortensAnAnswer(t *testing.T) {
	node := newLargeGenesis(t).node
	node.done[0].Events = node.done[0].Events[:11_000] // more logs than a search collects
	for _, call := range []string{
		request("eth_getLogs", map[string]any{"fromBlock": "0x0", "toBlock": "0x0"}),
		request("eth_getBlockReceipts", "0x0"),
		request("eth_getBlockByNumber", "0x0", false),
	} {
		answer := func(failingRead int) string {
			return newHarnessOver(t, jsonrpc.Options{}, node, faultyGenesis{node, &failingRead}).post(call).Body.String()
		}
		want := answer(0)
		for read := 1; read <= 2; read++ {
			if got := answer(read); got != want && !strings.Contains(got, `"error"`) {
				t.Errorf("%s: got %d bytes after read %d failed, want an error or the whole answer", call, len(got), read)
			}
		}
	}
}

func TestSubscriptionReceivesALargeGenesisWithoutCachingIt(t *testing.T) {
	h := newLargeGenesis(t)
	before := memoryStatistics().HeapAlloc
	l := listen(t, h, "receipts", wire.SubscribeOptions{Cursor: &wire.Cursor{Index: wire.IndexBlockBegin}})
	l.next() // the starting cursor
	if n := l.next(); n.Own == nil || len(n.Own.Events) != len(h.node.done[0].Events) {
		t.Fatalf("the notice at %+v lacks events", n.Cursor)
	}
	if after := memoryStatistics().HeapAlloc; after > before+3<<20 {
		t.Errorf("the heap grew from %d to %d bytes", before, after)
	}
	runtime.KeepAlive(h)
}
