package jsonrpc

import (
	"context"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"

	"github.com/gorilla/websocket"

	"github.com/tallystick/tallystick/rpc/apikey"
)

var limitedKey = apikey.Key{
	Scopes: apikey.Read, Hash: apikey.HashOf("alice"), Binding: oneAccount, Limits: apikey.Limits{MaxConnections: 32, MaxWaiting: 16},
}

// serveLimited serves the methods "call" and "eth_call" to limitedKey and to "staff", and opens a WebSocket with limitedKey.
func serveLimited(t *testing.T, o Options, h Handler) (*Server, *websocket.Conn) {
	o.Access = Access{KeysRequired: true, Keys: []apikey.Key{limitedKey, {Scopes: apikey.Read, Hash: apikey.HashOf("staff")}}}
	s, err := NewServer(o)
	if err != nil {
		t.Fatal(err)
	}
	s.Handle([]*Method{{Name: "call", Params: []Param{Optional("any", "")}, Bound: Allow, Handle: h}, {Name: "eth_call", Bound: Allow, Handle: h}})
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	c, _, err := websocket.DefaultDialer.Dial("ws"+strings.TrimPrefix(server.URL, "http")+keyPath+"alice", nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return s, c
}

func postAs(s *Server, key, body string) string { return recordPost(s, key, body).Body.String() }

func recordPost(s *Server, key, body string) *httptest.ResponseRecorder {
	r, w := httptest.NewRequest(http.MethodPost, keyPath+key, strings.NewReader(body)), httptest.NewRecorder()
	r.Header.Set("Content-Type", "application/json")
	s.ServeHTTP(w, r)
	return w
}

func TestTotalSizeOfInFlightRequestsIsLimited(t *testing.T) {
	s, c := serveLimited(t, Options{MaxBodyBytes: 1 << 20}, func(context.Context, *Request) (any, error) { return 1, nil })
	call := func(n int) string {
		return ` {"method":"call", "params":[{"id":"` + strings.Repeat(`]\"\\`, n) + `"}],"id":"a }","jsonrpc":"2.0"}`
	}
	expect := func(body, want string, count int) {
		t.Helper()
		if err := c.WriteMessage(websocket.TextMessage, []byte(body)); err != nil {
			t.Fatal(err)
		}
		_, text, err := c.ReadMessage()
		for _, got := range []string{string(text), postAs(s, "alice", body)} {
			if strings.Count(got, want) != count {
				t.Errorf("%.40s: got %.300s, %v; want %d of %s", body, got, err, count, want)
			}
		}
	}
	const served, busy = `"id":"a }","result"`, `"id":"a }","error":{"code":-32002`
	large := call(40_000)
	held := reservation{server: s, key: &limitedKey}
	held.add(keyReceivedBytes)
	expect(large, busy, 1)
	expect("["+large+","+call(1)+"]", busy, 2)
	expect("["+strings.Repeat(call(1)+",", 99)+call(1)+"]", busy, 100)
	expect(large[:len(large)-1], `"busy"`, 1)
	expect(call(1), served, 1)
	if got := postAs(s, "staff", large); !strings.Contains(got, served) {
		t.Errorf("another key gets %s", got)
	}
	held.release()

	s.received.Add(receivedShares * keyReceivedBytes)
	expect(large, busy, 1)
	expect(call(1), served, 1)
	s.received.Add(-receivedShares * keyReceivedBytes)

	expect(large, served, 1)
	expect(call(300_000), KindTooLarge.Name, 1)
	expect(large+"x", KindParse.Name, 1)
	if err := s.Shutdown(t.Context()); err != nil || s.received.Load() != 0 {
		t.Errorf("%d bytes are still counted, %v", s.received.Load(), err)
	}
}

func TestEthereumRequestBeyondTheMemoryLimitGetsTheRateLimitsCodes(t *testing.T) {
	s, c := serveLimited(t, Options{MaxBodyBytes: 1 << 20, MaxBatch: 5000}, func(context.Context, *Request) (any, error) {
		t.Error("a call was executed")
		return 1, nil
	})
	held := reservation{server: s, key: &limitedKey}
	held.add(keyReceivedBytes)
	eth := callOf("eth_call")
	batch := func(calls int, last string) string { return "[" + strings.Repeat(eth+",", calls-1) + last + "]" }
	for name, want := range map[string]struct {
		body, code     string
		status, errors int
	}{
		"one large call":          {eth + strings.Repeat(" ", alwaysReceivedBytes), "-32005", 429, 1},
		"refused after reading":   {batch(100, eth), "-32005", 429, 100},
		"refused while reading":   {batch(1000, eth), "-32005", 429, 1000},
		"too long for an outline": {batch(5000, eth), "-32005", 429, 1},
		"with a native method":    {batch(100, callOf("call")), "-32002", 200, 100},
		"with an invalid call":    {batch(100, "7"), "-32002", 200, 100},
	} {
		if err := c.WriteMessage(websocket.TextMessage, []byte(want.body)); err != nil {
			t.Fatal(err)
		}
		_, text, err := c.ReadMessage()
		w := recordPost(s, "alice", want.body)
		for _, got := range []string{string(text), w.Body.String()} {
			if w.Code != want.status || strings.Count(got, want.code) != want.errors {
				t.Errorf("%s: status %d, %.200s, %v", name, w.Code, got, err)
			}
		}
	}
}

func TestMaximumSizeRequestIsServedDespitePerKeyByteLimit(t *testing.T) {
	const size = keyReceivedBytes + 1<<20
	s, _ := serveLimited(t, Options{MaxBodyBytes: size}, func(context.Context, *Request) (any, error) { return 1, nil })
	body := "[" + callOf("call") + "]"
	if got := postAs(s, "alice", body+strings.Repeat(" ", size-len(body))); !strings.Contains(got, `"result"`) {
		t.Error(got)
	}
}

func TestPipelinedCallsAboveTheKeysLimitAreQueued(t *testing.T) {
	const calls = 200
	proceed := make(chan struct{})
	s, c := serveLimited(t, Options{}, func(context.Context, *Request) (any, error) { return <-proceed, nil })
	for range calls {
		if err := c.WriteMessage(websocket.TextMessage, []byte(callOf("call"))); err != nil {
			t.Fatal(err)
		}
	}
	own := s.access.Load().keys[limitedKey.Hash].running
	for s.RunningCalls.InUse()+own.started.Waiting() < limitedKey.MaxWaiting+keyBacklog {
		runtime.Gosched()
	}
	if read, _ := s.Backlog(); read != limitedKey.MaxWaiting+keyBacklog || s.RunningCalls.InUse() > limitedKey.MaxConnections {
		t.Errorf("%d calls were read, and %d are running", read, s.RunningCalls.InUse())
	}
	for own.active.InUse()+own.active.Waiting() < limitedKey.MaxConnections {
		runtime.Gosched()
	}
	if active := own.active.InUse(); active > activeKeyCalls() {
		t.Errorf("%d calls are using processors", active)
	}
	close(proceed)
	for range calls {
		if _, text, err := c.ReadMessage(); err != nil || !strings.Contains(string(text), `"result"`) {
			t.Fatalf("%s, %v", text, err)
		}
	}
}

func TestLargeResultIsRejectedAsBusyWhileTheResponseBufferIsFull(t *testing.T) {
	consumed := 0
	s, _ := serveLimited(t, Options{}, func(ctx context.Context, req *Request) (any, error) {
		result, err := req.Accept(ctx, strings.Repeat("x", alwaysSentBytes))
		if err == nil {
			consumed++
		}
		return result, err
	})
	full := fillMemory(t, s)
	for i, want := range []string{`"busy"`, `"result":"x`} {
		if got := postAs(s, "alice", callOf("call")); !strings.Contains(got, want) || consumed != i {
			t.Errorf("%d results were consumed for %.200s", consumed, got)
		}
		full.Release()
	}
}

func TestWaitingCallsDoNotBlockOtherCallsWithTheSameAPIKey(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	calls := 4 * activeKeyCalls()
	idle, proceed := make(chan struct{}), make(chan struct{})
	s, _ := serveLimited(t, Options{}, func(_ context.Context, req *Request) (any, error) {
		req.Idle(func() {
			idle <- struct{}{}
			<-proceed
		})
		return 1, nil
	})
	responses := make(chan string)
	for range calls {
		go func() { responses <- postAs(s, "alice", callOf("call")) }()
		<-idle
	}
	close(proceed)
	for range calls {
		if got := <-responses; !strings.Contains(got, `"result"`) {
			t.Error(got)
		}
	}
	if used := s.access.Load().keys[limitedKey.Hash].running.active.InUse(); used != 0 {
		t.Errorf("%d of the key's slots are still in use", used)
	}
}
