package rpc

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	gethrpc "github.com/ethereum/go-ethereum/rpc"
	"github.com/gorilla/websocket"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// dial opens a WebSocket to h.
func dial(t testing.TB, h *harness) *websocket.Conn {
	t.Helper()
	return dialTo(t, listening(t, h))
}

func dialTo(t testing.TB, server *httptest.Server) *websocket.Conn {
	t.Helper()
	c, _, err := websocket.DefaultDialer.Dial("ws"+strings.TrimPrefix(server.URL, "http"), nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	if err := c.SetReadDeadline(time.Now().Add(hang)); err != nil {
		t.Fatal(err)
	}
	return c
}

func say(t testing.TB, c *websocket.Conn, text string) {
	t.Helper()
	if err := c.WriteMessage(websocket.TextMessage, []byte(text)); err != nil {
		t.Fatal(err)
	}
}

func hear(t testing.TB, c *websocket.Conn) []byte {
	t.Helper()
	_, raw, err := c.ReadMessage()
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

func TestGoEthereumClientCanMakeSingleAndBatchCallsOverWebSocket(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	c, err := gethrpc.Dial("ws" + strings.TrimPrefix(listening(t, h).URL, "http"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	var status wire.Status
	if err := c.Call(&status, "ledger_status"); err != nil || status.ChainID != 777_777 {
		t.Fatalf("%v %+v", err, status)
	}
	batch := []gethrpc.BatchElem{
		{Method: "ledger_getAsset", Args: []any{"EUR"}, Result: new(wire.Asset)},
		{Method: "ledger_getAsset", Args: []any{7}, Result: new(wire.Asset)},
	}
	if err := c.BatchCall(batch); err != nil || batch[0].Error != nil || batch[1].Error == nil {
		t.Errorf("%v %v %v", err, batch[0].Error, batch[1].Error)
	}
}

// An invalid message gets an error response, and the connection stays open.
func TestWebSocketStaysOpenAfterInvalidMessages(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{MaxBodyBytes: 10_000})
	c := dial(t, h)
	for _, m := range []struct{ text, name string }{
		{``, "parseError"}, {`{`, "parseError"}, {"\"\xff\"", "parseError"}, {`[]`, "invalidRequest"}, {`7`, "invalidRequest"},
		{`{"jsonrpc":"2.0","id":1,"method":"nope"}`, "methodNotFound"}, {`{"jsonrpc":"2.0","id":1,"result":1}`, "invalidRequest"},
		{request("ledger_getReceipt", 7), "invalidParams"}, {strings.Repeat("1", 10_001), "requestTooLarge"},
		{strings.Repeat("[", 9000), "parseError"}, {`{"jsonrpc":"2.0","id":1,"method":"rpc_refuse"}`, "methodNotFound"},
	} {
		say(t, c, m.text)
		if a := readAnswer(t, hear(t, c)); a.Error == nil || a.Error.Data.Name != m.name {
			t.Errorf("%.40q: %+v", m.text, a.Error)
		}
	}
	say(t, c, `{"jsonrpc":"2.0","method":"ledger_status"}`) // a notification, which gets no response
	say(t, c, `[{"jsonrpc":"2.0","method":"ledger_status"}]`)
	say(t, c, `{"jsonrpc":"2.0","id":9,"method":"rpc.discover"}`)
	if a := readAnswer(t, hear(t, c)); string(a.ID) != "9" || a.Error != nil {
		t.Errorf("%s %+v", a.ID, a.Error)
	}
	say(t, c, `[{"jsonrpc":"2.0","id":10,"method":"rpc.discover"}]`)
	var answers []answer
	if err := json.Unmarshal(hear(t, c), &answers); err != nil || len(answers) != 1 || answers[0].Error != nil {
		t.Errorf("%v %+v", err, answers)
	}
}

// Waiting calls do not block later calls, and are answered when their block is committed.
func TestLongPollingCallsDoNotBlockOtherCallsOnTheSameWebSocket(t *testing.T) {
	calls := 1000
	if testing.Short() {
		calls = 100
	}
	h := newHarness(t, jsonrpc.Options{MaxWaiting: calls})
	h.node.hold = true
	c := dial(t, h)
	for i := range calls {
		_, raw := h.rawTx(t, uint64(i), 1)
		say(t, c, fmt.Sprintf(`{"jsonrpc":"2.0","id":%d,"method":"ledger_sendRawTransactionSync","params":[%q,%d]}`, i, raw, hang.Milliseconds()))
	}
	eventually(t, "all wait", func() bool { return h.WaitingCalls.InUse() == calls })
	say(t, c, request("ledger_waitReceipt", crypto.Hash{1}, 0))
	if a := readAnswer(t, hear(t, c)); a.Error == nil || a.Error.Data.Name != "busy" {
		t.Errorf("one more than may wait: %+v", a.Error)
	}
	say(t, c, request("ledger_status"))
	if a := readAnswer(t, hear(t, c)); a.Error != nil {
		t.Errorf("a call that does not wait: %+v", a.Error)
	}
	eventually(t, "all are pending", func() bool {
		h.node.mu.Lock()
		defer h.node.mu.Unlock()
		return len(h.node.pending) == calls
	})
	h.node.commit(t)
	seen := map[string]bool{}
	for range calls {
		a := readAnswer(t, hear(t, c))
		if a.Error != nil {
			t.Fatalf("%+v", a.Error)
		}
		seen[string(a.ID)] = true
	}
	if len(seen) != calls {
		t.Errorf("%d different answers", len(seen))
	}
	eventually(t, "all places are given back", func() bool { return h.WaitingCalls.InUse() == 0 })
}

func TestZeroTimeoutStillReturnsExistingReceiptOverWebSocket(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	h.node.hold = true
	c := dial(t, h)
	tx, raw := h.rawTx(t, 0, 1)
	say(t, c, request("ledger_sendRawTransactionSync", raw, 0))
	if e := readAnswer(t, hear(t, c)).Error; e == nil || e.Data.Name != "timeout" || e.Data.Hash == nil || *e.Data.Hash != tx.Hash {
		t.Fatalf("before the commit: %+v, want a timeout with the hash", e)
	}
	h.node.commit(t)
	for range 200 {
		say(t, c, request("ledger_waitReceipt", tx.Hash, 0))
		if e := readAnswer(t, hear(t, c)).Error; e != nil {
			t.Fatalf("after the commit: %+v", e)
		}
	}
}

// After a disconnect, neither the WebSocket nor its waiting calls may count towards the server's limits.
func TestWebSocketDisconnectReleasesSlots(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	c := dial(t, h)
	for range 5 {
		say(t, c, request("ledger_waitReceipt", crypto.Hash{1}, hang.Milliseconds()))
	}
	say(t, c, "["+request("ledger_waitReceipt", crypto.Hash{1}, hang.Milliseconds())+"]")
	eventually(t, "all wait", func() bool { return h.WaitingCalls.InUse() == 6 })
	c.Close()
	eventually(t, "all end", func() bool { return h.WaitingCalls.InUse() == 0 && h.WebSockets.InUse() == 0 })
}

func TestWebSocketThatIgnoresPingsIsClosed(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{Timeouts: jsonrpc.Timeouts{Ping: time.Millisecond, Silence: 10 * time.Millisecond}})
	dial(t, h) // a client that does not read never answers pings
	eventually(t, "it is cut off", func() bool { return h.WebSockets.InUse() == 0 })
}

func TestNumberOfOpenWebSocketsIsLimited(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{MaxConnections: 1})
	dial(t, h)
	_, response, err := websocket.DefaultDialer.Dial("ws"+strings.TrimPrefix(listening(t, h).URL, "http"), nil)
	if err == nil || response == nil || response.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("a second one: %v %v", err, response)
	}
}

func TestWebSocketHandshakeRejectsDisallowedOrigins(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{Access: jsonrpc.Access{AllowedOrigins: []string{"https://app.example"}}})
	url := "ws" + strings.TrimPrefix(listening(t, h).URL, "http")
	for origin, admitted := range map[string]bool{"https://app.example": true, "https://evil.example": false, "null": false, "moz-extension://x": true} {
		c, _, err := websocket.DefaultDialer.Dial(url, http.Header{"Origin": {origin}})
		if (err == nil) != admitted {
			t.Errorf("%s: %v", origin, err)
		}
		if c != nil {
			c.Close()
		}
	}
}

// A message far above the size limit closes only its own connection.
func TestHugeWebSocketMessageClosesTheConnection(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{MaxBodyBytes: 1000})
	c := dial(t, h)
	say(t, c, strings.Repeat("1", 1000*jsonrpc.DrainFactor+1))
	if _, _, err := c.ReadMessage(); !websocket.IsCloseError(err, websocket.CloseMessageTooBig) {
		t.Errorf("%v", err)
	}
	h.result(t, new(wire.Status), "ledger_status")
}

// Shutdown answers waiting calls, closes connections cleanly, and rejects new ones.
func TestShutdownClosesWebSocketsGracefully(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	c := dial(t, h)
	say(t, c, request("ledger_waitReceipt", crypto.Hash{1}, hang.Milliseconds()))
	eventually(t, "it waits", func() bool { return h.WaitingCalls.InUse() == 1 })
	ctx, cancel := context.WithTimeout(context.Background(), hang)
	defer cancel()
	if err := h.Shutdown(ctx); err != nil {
		t.Fatal(err)
	}
	if a := readAnswer(t, hear(t, c)); a.Error == nil || a.Error.Data.Name != "shuttingDown" {
		t.Errorf("%+v", a.Error)
	}
	if _, _, err := c.ReadMessage(); !websocket.IsCloseError(err, websocket.CloseGoingAway) {
		t.Errorf("closed with %v", err)
	}
	h.refused(t, wire.CodeUnavailable, "shuttingDown", "ledger_status")
}

// A backend that ignores its context cannot block Shutdown indefinitely.
func TestShutdownTimesOutOnBlockedBackend(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	h.node.mu.Lock() // blocks every backend call
	done := make(chan struct{})
	go func() {
		defer close(done)
		h.post(request("ledger_status"))
	}()
	eventually(t, "a call runs", func() bool { return h.RunningCalls.InUse() == 1 })
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
	defer cancel()
	if err := h.Shutdown(ctx); err == nil {
		t.Error("Shutdown said that all had ended")
	}
	h.node.mu.Unlock()
	<-done
}
