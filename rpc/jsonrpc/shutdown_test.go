package jsonrpc

import (
	"bufio"
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gorilla/websocket"
)

// hijacked runs a callback during the WebSocket upgrade.
type hijacked struct {
	http.ResponseWriter
	meanwhile func()
}

// Hijack implements http.Hijacker.
func (h hijacked) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	h.meanwhile()
	return http.NewResponseController(h.ResponseWriter).Hijack()
}

// Shutdown also closes a WebSocket whose handshake is in progress.
func TestShutdownClosesAWebSocketDuringItsHandshake(t *testing.T) {
	s, err := NewServer(Options{})
	if err != nil {
		t.Fatal(err)
	}
	ended, end := context.WithCancel(t.Context())
	end()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.ServeHTTP(hijacked{w, func() { _ = s.Shutdown(ended) }}, r)
	}))
	defer server.Close()
	c, _, err := websocket.DefaultDialer.Dial("ws"+strings.TrimPrefix(server.URL, "http"), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_ = c.WriteMessage(websocket.TextMessage, []byte(`{}`)) // a server that is still reading would respond
	if _, answer, err := c.ReadMessage(); err == nil {
		t.Errorf("after the end comes the answer %s", answer)
	}
	if err := s.Shutdown(t.Context()); err != nil {
		t.Error(err)
	}
}
