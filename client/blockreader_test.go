package client

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// batchNode serves signed blocks, and counts requests. A zero setting has no effect.
type batchNode struct {
	maxBatch   int    // longer batches are rejected
	perRequest int    // further calls of a request are rate limited
	largeFrom  uint64 // blocks from this height have two parts, of which the first is large
	missing    uint64 // this block is not found

	mu                       sync.Mutex // guards the fields below
	requests, calls, refused int
}

type blockCall struct {
	ID     json.RawMessage
	Params []uint64
}

const largePartBytes = 256 << 10

func (n *batchNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.requests++
	body, _ := io.ReadAll(r.Body)
	var one blockCall
	var calls []blockCall
	if json.Unmarshal(body, &one) == nil {
		_ = json.NewEncoder(w).Encode(n.answer(one, 0))
		return
	}
	if json.Unmarshal(body, &calls) != nil || n.maxBatch > 0 && len(calls) > n.maxBatch {
		http.Error(w, "the batch is too long", http.StatusBadRequest)
		return
	}
	answers := make([]any, len(calls))
	for i, call := range calls {
		answers[len(calls)-1-i] = n.answer(call, i) // JSON-RPC allows any order
	}
	_ = json.NewEncoder(w).Encode(answers)
}

func (n *batchNode) answer(call blockCall, position int) any {
	n.calls++
	out := map[string]any{"jsonrpc": "2.0", "id": call.ID}
	switch {
	case len(call.Params) == 0:
		out["result"] = wire.Status{NetworkID: "test", ChainID: 7077}
	case n.perRequest > 0 && position >= n.perRequest:
		n.refused++
		out["error"] = fakeError{wire.CodeUnavailable, "too many calls", wire.ErrorData{Name: "rateLimited", RetryAfterMs: 1}}
	case call.Params[0] == n.missing:
		out["error"] = fakeError{wire.CodeNotFound, "no such block", wire.ErrorData{Name: "notKept"}}
	case n.largeFrom > 0 && call.Params[0] >= n.largeFrom && call.Params[1] == 0:
		out["result"] = wire.SignedBlock{Height: call.Params[0], Block: make([]byte, largePartBytes), Next: new(uint64(largePartBytes))}
	default:
		out["result"] = wire.SignedBlock{Height: call.Params[0], Block: []byte{1}}
	}
	return out
}

func (n *batchNode) reader(t *testing.T) *BlockReader[wire.SignedBlock] {
	server := httptest.NewServer(n)
	t.Cleanup(server.Close)
	c, err := Dial(t.Context(), server.URL)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c.SignedBlockReader()
}

func TestBlockReaderNeedsFewRoundTripsWithinANodesLimits(t *testing.T) {
	const blocks, readers = 1000, 8
	for name, c := range map[string]struct {
		node     *batchNode
		requests int
	}{
		"no limits":     {&batchNode{}, 8},
		"short batches": {&batchNode{maxBatch: 50}, 35},
		"no batches":    {&batchNode{maxBatch: 1}, blocks + 5},
		"a rate limit":  {&batchNode{perRequest: 20}, 55},
	} {
		t.Run(name, func(t *testing.T) {
			r := c.node.reader(t)
			for first := ledger.Height(1); first <= blocks; first += readers {
				var group sync.WaitGroup
				for height := first; height < first+readers; height++ {
					group.Go(func() {
						if b, err := r.Read(t.Context(), height, blocks); err != nil || b.Height != uint64(height) {
							t.Errorf("block %d: %+v, %v", height, b, err)
						}
					})
				}
				group.Wait()
			}
			n := c.node
			n.mu.Lock()
			defer n.mu.Unlock()
			if n.requests > c.requests || n.refused > blocks/10 || n.calls-n.refused != blocks+1 {
				t.Errorf("%d requests with %d calls, of which %d were refused", n.requests, n.calls, n.refused)
			}
		})
	}
}

func TestBlockReaderKeepsBoundedMemoryIfLargeBlocksFollowSmallOnes(t *testing.T) {
	const largeFrom, last = 100, 118
	r := (&batchNode{largeFrom: largeFrom}).reader(t)
	for height := ledger.Height(1); height <= last; height++ {
		b, err := r.Read(t.Context(), height, last)
		if err != nil || b.Height != uint64(height) || (len(b.Block) == largePartBytes+1) != (height >= largeFrom) {
			t.Fatalf("block %d is wrong or incomplete: %v", height, err)
		}
		kept := 0
		for _, part := range r.kept {
			kept += len(part)
		}
		if kept > maxKeptBytes {
			t.Fatalf("%d bytes are kept after block %d", kept, height)
		}
	}
}

func TestBlockReaderFailsOnlyAtAMissingBlockAndCanJump(t *testing.T) {
	const missing = 30
	r := (&batchNode{missing: missing}).reader(t)
	for _, first := range []ledger.Height{1, 900, 20, 55} {
		for height := first; height < first+40; height++ {
			b, err := r.Read(t.Context(), height, 1000)
			if height == missing && !notFound(err) || height != missing && (err != nil || b.Height != uint64(height)) {
				t.Fatalf("block %d: %+v, %v", height, b, err)
			}
		}
	}
}
