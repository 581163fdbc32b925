package rpc

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/gorilla/websocket"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
)

// trivial is a backend that admits transactions without any work, so that only the server is measured.
type trivial struct{ *memory }

func (trivial) Admit(context.Context, *ledger.Tx, ledger.Code) (native.Verdict, error) {
	return native.Verdict{Hash: crypto.Hash{1}, Code: ledger.Applied}, nil
}

func benchServer(b *testing.B) (*Server, string) {
	h := newHarness(b, jsonrpc.Options{})
	s, err := NewServer(trivial{h.node}, jsonrpc.Options{})
	if err != nil {
		b.Fatal(err)
	}
	_, raw := h.rawTx(b, 1, 1)
	return s, request("ledger_sendRawTransaction", raw)
}

// BenchmarkHandler measures one call without a network.
func BenchmarkHandler(b *testing.B) {
	s, body := benchServer(b)
	b.ReportAllocs()
	for b.Loop() {
		r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body))
		r.Header.Set("Content-Type", "application/json")
		s.ServeHTTP(httptest.NewRecorder(), r)
	}
}

// BenchmarkHTTP measures one call over a keep-alive connection, including the client.
func BenchmarkHTTP(b *testing.B) {
	s, body := benchServer(b)
	server := httptest.NewServer(s)
	defer server.Close()
	b.ReportAllocs()
	for b.Loop() {
		response, err := http.Post(server.URL, "application/json", strings.NewReader(body))
		if err != nil {
			b.Fatal(err)
		}
		if _, err := io.Copy(io.Discard, response.Body); err != nil {
			b.Fatal(err)
		}
		response.Body.Close()
	}
}

// BenchmarkWebSocket measures one call over a reused connection, including the client.
func BenchmarkWebSocket(b *testing.B) {
	s, body := benchServer(b)
	server := httptest.NewServer(s)
	defer server.Close()
	c, _, err := websocket.DefaultDialer.Dial("ws"+strings.TrimPrefix(server.URL, "http"), nil)
	if err != nil {
		b.Fatal(err)
	}
	defer c.Close()
	const window = 64
	sent, got := 0, 0
	b.ReportAllocs()
	for b.Loop() {
		if err := c.WriteMessage(websocket.TextMessage, []byte(body)); err != nil {
			b.Fatal(err)
		}
		if sent++; sent-got < window {
			continue
		}
		if _, _, err := c.ReadMessage(); err != nil {
			b.Fatal(err)
		}
		got++
	}
}

// BenchmarkBatch measures a batch of calls, and a transfer with many legs in both encodings, without a network.
func BenchmarkBatch(b *testing.B) {
	s, call := benchServer(b)
	h := newHarness(b, jsonrpc.Options{})
	h.Server = s
	body := h.payment(1, 1)
	body.Op = &ledger.Transfer{Legs: slices.Repeat(body.Op.(*ledger.Transfer).Legs, 1000)}
	signed := validParams(b, h)["ledger_sendTransaction"][0].(map[string]any)
	for _, c := range [][2]string{
		{"100 calls", "[" + strings.Repeat(call+",", 99) + call + "]"},
		{"1000 raw legs", request("ledger_sendRawTransaction", hexOf(h.signed(b, body).Raw))},
		{"1 JSON leg", request("ledger_sendTransaction", signed)},
		{"1000 JSON legs", request("ledger_sendTransaction", map[string]any{"tx": body, "signatures": signed["signatures"]})},
	} {
		b.Run(c[0], func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if got := h.post(c[1]).Body.String(); strings.Contains(got, `"error"`) {
					b.Fatal(got)
				}
			}
		})
	}
}
