package jsonrpc

import (
	"context"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/budget"
)

// fillMemory reserves all of a server's memory, as clients do that do not read their responses.
func fillMemory(t *testing.T, s *Server) *budget.Reservation {
	r := new(s.options.Memory.For(nil))
	if err := r.Keep(2 * budget.DefaultBytes); err != nil {
		t.Fatal(err)
	}
	return r
}

// While clients do not read their responses, the server refuses large results but still serves small ones.
func TestMemoryForUnsentResponsesIsLimited(t *testing.T) {
	s, err := NewServer(Options{})
	if err != nil {
		t.Fatal(err)
	}
	answer := func(length int) Handler {
		return func(context.Context, *Request) (any, error) { return strings.Repeat("x", length), nil }
	}
	s.Handle([]*Method{{Name: "long", Handle: answer(alwaysSentBytes)}, {Name: "short", Handle: answer(10)}})
	server := httptest.NewServer(s)
	defer server.Close()
	const long, short = `{"jsonrpc":"2.0","id":1,"method":"long"}`, `{"jsonrpc":"2.0","id":1,"method":"short"}`
	results := func(body string) int {
		r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body))
		r.Header.Set("Content-Type", "application/json")
		w := httptest.NewRecorder()
		s.ServeHTTP(w, r)
		if all := strings.Count(w.Body.String(), `"jsonrpc"`); all != strings.Count(w.Body.String(), `"result"`)+strings.Count(w.Body.String(), `"busy"`) {
			t.Error(w.Body)
		}
		return strings.Count(w.Body.String(), `"result"`)
	}
	full := fillMemory(t, s)
	if results(long) != 0 || results(short) != 1 || results("["+long+","+short+"]") != 1 {
		t.Error("not the short answers alone are made")
	}
	full.Release()
	if results("["+long+","+short+"]") != 2 {
		t.Error("not all is answered")
	}
	if held := s.options.Memory.Reserved(); held != 0 {
		t.Errorf("%d bytes are held", held)
	}
	fillMemory(t, s)
	c, _, err := websocket.DefaultDialer.Dial("ws"+strings.TrimPrefix(server.URL, "http"), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.WriteMessage(websocket.TextMessage, []byte(long)); err != nil {
		t.Fatal(err)
	}
	if _, text, err := c.ReadMessage(); err != nil || !strings.Contains(string(text), `"busy"`) {
		t.Errorf("a WebSocket holds a long answer more, or is cut: %.200s, %v", text, err)
	}
	if err := s.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	if held := s.options.Memory.Reserved(); held != 2*budget.DefaultBytes {
		t.Errorf("%d bytes more are held", held-2*budget.DefaultBytes)
	}
}

// The client gets every response, whatever their total size, because the server produces them as the client reads.
func TestPipelinedCallsAreAnsweredWithBackpressure(t *testing.T) {
	s, err := NewServer(Options{})
	if err != nil {
		t.Fatal(err)
	}
	var full atomic.Bool
	s.Handle([]*Method{{Name: "call", Handle: func(context.Context, *Request) (any, error) {
		if full.Load() {
			t.Error("an answer is made that cannot be sent")
		}
		return "made", nil
	}}})
	server := httptest.NewServer(s)
	defer server.Close()
	c, _, err := websocket.DefaultDialer.Dial("ws"+strings.TrimPrefix(server.URL, "http"), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	const calls = 50
	call := func() {
		if err := c.WriteMessage(websocket.TextMessage, []byte(`{"jsonrpc":"2.0","id":1,"method":"call"}`)); err != nil {
			t.Fatal(err)
		}
	}
	read := func() {
		if _, text, err := c.ReadMessage(); err != nil || !strings.Contains(string(text), `"made"`) {
			t.Fatalf("%s, %v", text, err)
		}
	}
	call()
	read() // ensures that the server has registered the connection
	peer := s.connections()[0]
	full.Store(true)
	peer.outbox.add(maxOutbox + 1)
	for range calls {
		call()
	}
	for peer.unanswered.InUse() < calls {
		runtime.Gosched()
	}
	full.Store(false)
	peer.outbox.add(-maxOutbox - 1)
	for range calls {
		read()
	}
}

// stalledClient blocks the server's first write until `resume` is closed.
type stalledClient struct {
	*httptest.ResponseRecorder
	stalled, resume chan struct{}
}

func (c stalledClient) Write(b []byte) (int, error) {
	close(c.stalled)
	<-c.resume
	return len(b), nil
}

func TestOneCustomerCannotFillTheBufferOfUnreadResults(t *testing.T) {
	s, err := NewServer(Options{Access: Access{KeysRequired: true, Keys: []apikey.Key{
		{Scopes: apikey.Read, Hash: apikey.HashOf("alice"), Binding: oneAccount, Limits: apikey.Limits{MaxConnections: 32}},
		{Scopes: apikey.Read, Hash: apikey.HashOf("bob"), Binding: oneAccount},
		{Scopes: apikey.Read, Hash: apikey.HashOf("staff")},
	}}})
	if err != nil {
		t.Fatal(err)
	}
	answer := func(length int) Handler {
		result := RawResult(strings.Repeat("1", length))
		return func(context.Context, *Request) (any, error) { return result, nil }
	}
	s.Handle([]*Method{
		{Name: "huge", Bound: Allow, Handle: answer(budget.DefaultBytes / 8)},
		{Name: "long", Bound: Allow, Handle: answer(alwaysSentBytes + 1)},
		{Name: "short", Bound: Allow, Handle: answer(10)},
	})
	post := func(w http.ResponseWriter, key, method string) {
		r := httptest.NewRequest(http.MethodPost, keyPath+key, strings.NewReader(callOf(method)))
		r.Header.Set("Content-Type", "application/json")
		s.ServeHTTP(w, r)
	}
	expect := func(key, method, want string) {
		t.Helper()
		w := httptest.NewRecorder()
		if post(w, key, method); !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s calls %s and gets %.200s; want %s", key, method, w.Body, want)
		}
	}
	var clients sync.WaitGroup
	resume := make(chan struct{})
	stall := func(key string) {
		c := stalledClient{httptest.NewRecorder(), make(chan struct{}), resume}
		clients.Go(func() { post(c, key, "huge") })
		<-c.stalled
	}

	stall("alice")
	expect("alice", "long", "this API key has reached its limit of memory")
	expect("alice", "short", `"result"`)
	expect("bob", "long", `"result"`)
	for range 5 {
		stall("bob")
	}
	expect("bob", "huge", "memory for customers")
	expect("bob", "long", `"result"`)
	expect("staff", "huge", `"result"`)
	close(resume)
	clients.Wait()
	expect("alice", "long", `"result"`)
}

func TestReadWaitsForMemoryWithoutASlotButASubmissionIsNotRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, err := NewServer(Options{})
		if err != nil {
			t.Fatal(err)
		}
		var runs atomic.Int64
		decode := func(_ context.Context, req *Request) (any, error) {
			runs.Add(1)
			return "decoded", req.Memory().Fit(1 << 20)
		}
		s.Handle([]*Method{{Name: "read", Heavy: true, Handle: decode}, {Name: "pay", Scope: apikey.Submit, Handle: decode}})
		expect := func(body, want string, wantRuns int64, wait time.Duration) {
			runs.Store(0)
			began := time.Now()
			if got := postAs(s, "any", body); !strings.Contains(got, want) || runs.Load() != wantRuns || time.Since(began) != wait {
				t.Errorf("%s: %.200s after %d runs and %s", body, got, runs.Load(), time.Since(began))
			}
		}
		full := fillMemory(t, s)
		expect(callOf("pay"), `"busy"`, 1, 0)
		expect(callOf("read"), `"busy"`, 1, budget.Patience)
		expect("["+callOf("read")+","+callOf("read")+"]", `"busy"`, 2, budget.Patience)
		time.AfterFunc(time.Second, func() {
			if s.Searches.InUse() != 0 {
				t.Error("the waiting call has a slot")
			}
			full.Release()
		})
		expect(callOf("read"), "decoded", 2, time.Second)
		if held := s.options.Memory.Reserved(); held != 0 {
			t.Errorf("%d bytes are held", held)
		}
	})
}
