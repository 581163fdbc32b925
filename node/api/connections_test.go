package api

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/testca"
	"github.com/tallystick/tallystick/rpc"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

func TestFullServerEvictsIdleConnectionsExceptThoseOfUnrestrictedKeys(t *testing.T) {
	c := config.Default()
	dir := t.TempDir()
	authority := testca.New(t)
	c.RPC.Listen = "127.0.0.1:0"
	c.Metrics.Listen = ""
	c.RPC.MaxConnections = 3
	c.RPC.IdleTimeout = time.Hour
	c.RPC.TLSCert, c.RPC.TLSKey = filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	authority.Install("node", c.RPC.TLSCert, c.RPC.TLSKey)
	s, err := New(Options{Config: c, Registry: prometheus.NewRegistry(), Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	s.RPC = new(rpc.Server)
	if s.RPC.Server, err = jsonrpc.NewServer(jsonrpc.Options{Access: jsonrpc.Access{KeysRequired: true, Keys: []apikey.Key{
		{Hash: apikey.HashOf("staff")}, {Hash: apikey.HashOf("customer"), Binding: apikey.Bind()},
	}}}); err != nil {
		t.Fatal(err)
	}
	if err := s.Listen(); err != nil {
		t.Fatal(err)
	}
	s.Serve(nil, func(err error) { t.Error(err) })
	defer s.Shutdown(t.Context())

	dial := func() net.Conn {
		conn, err := tls.DialWithDialer(&net.Dialer{Timeout: 5 * time.Minute}, "tcp", s.RPCAddress(), &tls.Config{RootCAs: authority.Pool()})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		return conn
	}
	ask := func(conn net.Conn, request string, status int) {
		t.Helper()
		fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 2\r\n\r\n{}", request)
		response, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil || response.StatusCode != status || response.Close != (status == http.StatusUnauthorized) {
			t.Fatalf("%s: %+v, %v", request, response, err)
		}
		io.Copy(io.Discard, response.Body)
	}
	staff := dial()
	ask(staff, "POST /key/staff", http.StatusOK)
	ask(dial(), "POST /key/revoked", http.StatusUnauthorized)
	ask(dial(), "POST /key/customer", http.StatusOK)
	ask(dial(), "GET /", http.StatusOK)
	for range 2 { // the server is full, so each new connection evicts a non-staff connection
		ask(dial(), "POST /key/staff", http.StatusOK)
	}
	ask(staff, "POST /key/staff", http.StatusOK)
}

func serveWithoutMethods(t *testing.T, connections int) *Server {
	c := config.Default()
	c.RPC.Listen, c.Metrics.Listen = "127.0.0.1:0", ""
	c.RPC.MaxConnections = connections
	s, err := New(Options{Config: c, Registry: prometheus.NewRegistry(), Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	s.RPC = new(rpc.Server)
	if s.RPC.Server, err = jsonrpc.NewServer(jsonrpc.Options{}); err != nil {
		t.Fatal(err)
	}
	if err := s.Listen(); err != nil {
		t.Fatal(err)
	}
	s.Serve(nil, func(err error) { t.Error(err) })
	t.Cleanup(func() { s.Shutdown(context.Background()) })
	return s
}

func TestHTTPRequestsAreAnsweredWhenWebSocketsFillTheConnectionLimit(t *testing.T) {
	const connections = 4
	s := serveWithoutMethods(t, connections)
	dialer, client := websocket.Dialer{HandshakeTimeout: 5 * time.Minute}, http.Client{Timeout: 5 * time.Minute}
	for range connections {
		conn, _, err := dialer.Dial("ws://"+s.RPCAddress(), nil)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
	}
	for range 5 { // more attempts than the server has spare connections
		_, response, err := dialer.Dial("ws://"+s.RPCAddress(), nil)
		if response == nil || response.StatusCode != http.StatusServiceUnavailable {
			t.Fatalf("handshake: %+v, %v", response, err)
		}
		response, err = client.Post("http://"+s.RPCAddress(), "application/json", nil)
		if err != nil || response.StatusCode != http.StatusOK || !response.Close {
			t.Fatalf("POST: %+v, %v", response, err)
		}
		response.Body.Close()
	}
}

func TestOldWebSocketsWithLargeHeadersAreEvicted(t *testing.T) {
	s := serveWithoutMethods(t, 100)
	dialer, header := websocket.Dialer{HandshakeTimeout: 5 * time.Minute}, http.Header{}
	var sockets []*websocket.Conn
	for range 20 { // every WebSocket except the first sends a 1 MB cookie
		conn, _, err := dialer.Dial("ws://"+s.RPCAddress(), header)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		sockets = append(sockets, conn)
		header.Set("Cookie", strings.Repeat("x", 1_000_000))
	}
	for i, open := range map[int]bool{0: true, 1: false, 19: true} {
		sockets[i].WriteMessage(websocket.TextMessage, []byte("{}"))
		if _, _, err := sockets[i].ReadMessage(); (err == nil) != open {
			t.Errorf("WebSocket %d: %v", i, err)
		}
	}
}
