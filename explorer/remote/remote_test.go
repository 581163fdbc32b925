package remote

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/gorilla/websocket"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/index"
	"github.com/tallystick/tallystick/ledger"
)

// call is a JSON-RPC request.
type call struct {
	ID     json.RawMessage
	Method string
	Params []json.RawMessage
}

// fakeNode starts a JSON-RPC server that has the blocks `base` through `height`. It notifies subscribers only of the
// newest block.
func fakeNode(t *testing.T, height, base uint64) string {
	t.Helper()
	answerTo := func(call call) any {
		answer := map[string]any{"jsonrpc": "2.0", "id": call.ID}
		var asked uint64
		if len(call.Params) > 0 {
			_ = json.Unmarshal(call.Params[0], &asked)
		}
		switch {
		case call.Method == "ledger_status":
			answer["result"] = map[string]any{"networkId": "test", "chainId": 7077, "height": height}
		case call.Method == "ledger_subscribe":
			answer["result"] = "0x1"
		case call.Method != "ledger_getBlockContents":
			answer["error"] = map[string]any{"code": -32601, "message": "there is no such method"}
		case asked < base || asked > height:
			answer["error"] = map[string]any{"code": -32001, "message": "unknown height", "data": map[string]any{"name": "unknownHeight"}}
		default:
			answer["result"] = map[string]any{"block": map[string]any{"height": asked}}
		}
		return answer
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if websocket.IsWebSocketUpgrade(r) {
			tell(w, r, answerTo, height)
			return
		}
		var call call
		if json.NewDecoder(r.Body).Decode(&call) != nil {
			http.Error(w, "no call", http.StatusBadRequest)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(answerTo(call))
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// tell serves requests over a WebSocket, and sends one block notification.
func tell(w http.ResponseWriter, r *http.Request, answerTo func(call) any, height uint64) {
	socket, err := (&websocket.Upgrader{}).Upgrade(w, r, nil)
	if err != nil {
		return // Upgrade has sent the error response
	}
	defer socket.Close()
	for {
		var call call
		if socket.ReadJSON(&call) != nil || socket.WriteJSON(answerTo(call)) != nil {
			return
		}
		if call.Method != "ledger_subscribe" {
			continue
		}
		notice := fmt.Sprintf(
			`{"jsonrpc":"2.0","method":"ledger_subscription",`+
				`"params":{"subscription":"0x1","result":{"cursor":{"height":%d,"index":0},"block":{"height":%d}}}}`,
			height, height)
		if socket.WriteMessage(websocket.TextMessage, []byte(notice)) != nil {
			return
		}
	}
}

func sourceOf(t *testing.T, network *ledger.Network, urls ...string) *Source {
	t.Helper()
	nodes, err := client.DialWith(t.Context(), client.Options{Network: network}, urls...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nodes.Close)
	return New(nodes)
}

// A block counts as pruned only if every node has pruned it. A lagging or unreachable node may still supply it
// later.
func TestMissingBlockIsRequestedFromOtherNodes(t *testing.T) {
	const away = "http://127.0.0.1:1"
	for _, c := range []struct {
		name   string
		urls   []string
		height ledger.Height
		found  bool
		want   string // error text; empty for success
		pruned bool
	}{
		{"the only one has it", []string{fakeNode(t, 10, 1)}, 5, true, "", false},
		{"the first lags", []string{fakeNode(t, 4, 1), fakeNode(t, 10, 1)}, 5, true, "", false},
		{"the first keeps less", []string{fakeNode(t, 10, 8), fakeNode(t, 10, 1)}, 5, true, "", false},
		{"the first is away", []string{away, fakeNode(t, 10, 1)}, 5, true, "", false},
		{"none has come so far", []string{fakeNode(t, 4, 1), fakeNode(t, 3, 1)}, 5, false, "", false},
		{"one lags and one is away", []string{away, fakeNode(t, 4, 1)}, 5, false, "", false},
		{"none keeps it", []string{fakeNode(t, 10, 8), fakeNode(t, 10, 9)}, 5, false, "all nodes have pruned block 5", true},
		{"one lags and one keeps less", []string{fakeNode(t, 4, 1), fakeNode(t, 10, 8)}, 5, false, "no reachable node has block 5", false},
		{"one is away and one keeps less", []string{away, fakeNode(t, 10, 8)}, 5, false, "no reachable node has block 5", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			source := sourceOf(t, nil, c.urls...)
			if pruned, err := source.Pruned(t.Context(), c.height); pruned != c.pruned || (err != nil) != (c.want != "" && !c.pruned) {
				t.Errorf("Pruned: %t, %v", pruned, err)
			}
			b, err := source.Block(t.Context(), c.height)
			if (b != nil) != c.found || errors.Is(err, explorer.ErrPruned) != c.pruned {
				t.Fatalf("block %v, %v", b, err)
			}
			if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Fatalf("%v, want %q", err, c.want)
			}
		})
	}
}

// A halted node still responds to requests, so the explorer must fail over when another node has newer blocks.
func TestExplorerFailsOverFromAHaltedNode(t *testing.T) {
	s := sourceOf(t, nil, fakeNode(t, 4, 1), fakeNode(t, 10, 1))
	ctx, cancel := context.WithCancel(t.Context())
	var listening sync.WaitGroup
	listening.Go(func() { s.Listen(ctx) })
	defer listening.Wait()
	defer cancel()
	if height, err := s.Height(ctx); height != 4 || err != nil {
		t.Fatalf("the first node is at 4, not %d, %v", height, err)
	}
	for head, news := s.Heard(); head < 10; head, news = s.Heard() {
		<-news
	}
	if b, err := s.Block(ctx, 5); b == nil || err != nil {
		t.Fatalf("block 5: %v, %v", b, err)
	}
	if height, err := s.Height(ctx); height != 10 || err != nil {
		t.Fatalf("the height is that of the node that has the block, not %d, %v", height, err)
	}
}

func TestRemoteSourceRejectsANodeOfAnotherNetwork(t *testing.T) {
	own, err := ledger.NewNetwork("own", 7077, [20]byte{}, 0)
	if err != nil {
		t.Fatal(err)
	}
	s := sourceOf(t, own, fakeNode(t, 3, 1))
	if _, err := s.Height(t.Context()); !errors.Is(err, index.ErrOtherNetwork) ||
		!strings.Contains(err.Error(), `"own"`) || !strings.Contains(err.Error(), `"test"`) {
		t.Fatalf("a node of another network: %v", err)
	}
	if s.Network() != own {
		t.Fatal("it took the node's network")
	}
}
