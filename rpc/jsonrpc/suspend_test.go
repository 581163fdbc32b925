package jsonrpc

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"weak"

	"github.com/gorilla/websocket"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/budget"
	"github.com/tallystick/tallystick/rpc/wire"
)

// suspender is a test server with one WebSocket client. Calls of its method "wait" are suspended: they wait for their
// result without holding a goroutine.
type suspender struct {
	*Server
	client   *websocket.Conn
	watching atomic.Int64 // the number of calls that are waiting for a result
}

func newSuspender(t *testing.T, timeout time.Duration, start func(deliver func(any)) error) *suspender {
	t.Helper()
	return newSuspenderWith(t, Options{}, timeout, start)
}

func newSuspenderWith(t *testing.T, o Options, timeout time.Duration, start func(deliver func(any)) error) *suspender {
	t.Helper()
	server, err := NewServer(o)
	if err != nil {
		t.Fatal(err)
	}
	s := &suspender{Server: server}
	watch := func(deliver func(any)) (func(), error) {
		if err := start(deliver); err != nil {
			return nil, err
		}
		s.watching.Add(1)
		return func() { s.watching.Add(-1) }, nil
	}
	s.Handle([]*Method{{Name: "wait", Waits: true, Handle: func(_ context.Context, req *Request) (any, error) {
		if !req.CanSuspend() {
			return "blocking", nil
		}
		return req.Suspend(timeout, watch, func(cause error) error { return KindTimeout.With("%v", cause) })
	}}})
	s.allow(apikey.Read)
	listener := httptest.NewServer(s)
	t.Cleanup(listener.Close)
	if s.client, _, err = websocket.DefaultDialer.Dial("ws"+strings.TrimPrefix(listener.URL, "http")+keyPath+secret, nil); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.client.Close() })
	return s
}

func (s *suspender) allow(scopes apikey.Scopes) {
	s.SetAccess(Access{KeysRequired: true, Keys: []apikey.Key{{Name: "client", Scopes: scopes, Hash: apikey.HashOf(secret)}}})
}

func (s *suspender) write(t *testing.T, text string) {
	t.Helper()
	if err := s.client.WriteMessage(websocket.TextMessage, []byte(text)); err != nil {
		t.Fatal(err)
	}
}

func (s *suspender) call(t *testing.T, count int) {
	t.Helper()
	for id := range count {
		s.write(t, fmt.Sprintf(`{"jsonrpc":"2.0","id":%d,"method":"wait"}`, id))
	}
}

func (s *suspender) read(t *testing.T) []byte {
	t.Helper()
	_ = s.client.SetReadDeadline(time.Now().Add(time.Minute))
	_, raw, err := s.client.ReadMessage()
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

// expect reads one response to each of count calls. Each must contain one of the texts.
func (s *suspender) expect(t *testing.T, count int, texts ...string) {
	t.Helper()
	seen := map[int]bool{}
	for range count {
		raw := s.read(t)
		var response struct{ ID int }
		matches := false
		for _, text := range texts {
			matches = matches || strings.Contains(string(raw), text)
		}
		if json.Unmarshal(raw, &response) != nil || seen[response.ID] || !matches {
			t.Fatalf("got %.200s, want a first response with one of %q", raw, texts)
		}
		seen[response.ID] = true
	}
}

func until(t *testing.T, what string, done func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !done(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

func (s *suspender) expectNothingHeld(t *testing.T) {
	t.Helper()
	until(t, "every slot and watch is released", func() bool {
		unanswered, _ := s.Backlog()
		return unanswered == 0 && s.WaitingCalls.InUse() == 0 && s.watching.Load() == 0 && s.options.Memory.Reserved() == 0
	})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := s.Shutdown(ctx); err != nil {
		t.Error(err)
	}
}

func TestSuspendedCallsGetOneResponseAndReleaseTheirResources(t *testing.T) {
	never := func(func(any)) error { return nil }
	for name, c := range map[string]struct {
		timeout time.Duration
		start   func(deliver func(any)) error
		want    []string
	}{
		"delivered twice before it is parked": {
			time.Hour,
			func(deliver func(any)) error { deliver("first"); deliver("second"); return nil },
			[]string{`"first"`},
		},
		"delivered concurrently":       {time.Hour, func(deliver func(any)) error { go deliver("a"); go deliver("a"); return nil }, []string{`"a"`}},
		"delivered as it times out":    {0, func(deliver func(any)) error { go deliver("a"); return nil }, []string{`"a"`, "deadline exceeded"}},
		"timed out":                    {time.Millisecond, never, []string{"deadline exceeded"}},
		"the watch fails":              {time.Hour, func(func(any)) error { return errors.New("disk") }, []string{"disk"}},
		"the watch panics":             {time.Hour, func(func(any)) error { panic("bug") }, []string{`"internal"`}},
		"the result cannot be encoded": {time.Hour, func(deliver func(any)) error { deliver(func() {}); return nil }, []string{`"internal"`}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSuspender(t, c.timeout, c.start)
			s.call(t, 200)
			s.expect(t, 200, c.want...)
			s.expectNothingHeld(t)
		})
	}
	t.Run("the client disconnects", func(t *testing.T) {
		s := newSuspender(t, time.Hour, never)
		s.call(t, 200)
		until(t, "a call waits", func() bool { return s.watching.Load() > 0 })
		s.client.Close()
		until(t, "the connection is closed", func() bool { return s.WebSockets.InUse() == 0 })
		s.expectNothingHeld(t)
	})
	t.Run("the server stops", func(t *testing.T) {
		s := newSuspender(t, time.Hour, never)
		s.call(t, 200)
		until(t, "all calls wait", func() bool { return s.watching.Load() == 200 })
		go s.Shutdown(t.Context())
		s.expect(t, 200, "context canceled")
		s.expectNothingHeld(t)
	})
}

// deliveries collects the callbacks that complete suspended calls with a result.
type deliveries struct {
	mu  sync.Mutex
	all []func(any)
}

func (d *deliveries) add(deliver func(any)) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.all = append(d.all, deliver)
	return nil
}

func TestSuspendedCallsNeedNoGoroutines(t *testing.T) {
	var d deliveries
	s := newSuspender(t, time.Hour, d.add)
	before := runtime.NumGoroutine()
	for calls := int64(1); calls <= 500; calls++ {
		s.write(t, fmt.Sprintf(`{"jsonrpc":"2.0","id":%d,"method":"wait"}`, calls))
		until(t, "the call waits", func() bool { return s.watching.Load() == calls })
	}
	if added := runtime.NumGoroutine() - before; added > 100 {
		t.Errorf("500 suspended calls added %d goroutines", added)
	}
	for _, deliver := range d.all {
		deliver("done")
	}
	s.expect(t, 500, `"done"`)
	if counted := testutil.ToFloat64(s.metrics.calls); counted != 500 {
		t.Errorf("the metrics count %v calls, want 500", counted)
	}
	s.expectNothingHeld(t)
}

// parked waits until count calls are suspended, and returns the server's side of the WebSocket.
func (s *suspender) parked(t *testing.T, count int) *webSocket {
	t.Helper()
	until(t, "all calls wait", func() bool { return s.watching.Load() == int64(count) })
	c := s.connections()[0]
	until(t, "all calls are parked", func() bool {
		c.suspended.mu.Lock()
		defer c.suspended.mu.Unlock()
		return len(c.suspended.parked) == count
	})
	return c
}

func TestServerFreesCallSlotsAndResultsEvenIfTheClientStopsReading(t *testing.T) {
	s := newSuspender(t, time.Hour, func(func(any)) error { return nil })
	s.call(t, 40)
	c := s.parked(t, 40)
	c.writeMu.Lock() // simulates a write that is blocked on a full socket
	var results []weak.Pointer[string]
	for _, count := range []int{20, 20} { // completes 20 calls, and then 20 more while the write is still blocked
		left := s.WaitingCalls.InUse() - count
		c.suspended.mu.Lock()
		for call := range c.suspended.parked {
			if count--; count >= 0 {
				result := new("done")
				results = append(results, weak.Make(result))
				c.resolveLocked(call, result, nil)
			}
		}
		c.suspended.mu.Unlock()
		until(t, "the calls release their slots", func() bool { return s.WaitingCalls.InUse() == left })
	}
	runtime.GC()
	if slices.ContainsFunc(results, func(p weak.Pointer[string]) bool { return p.Value() != nil }) {
		t.Error("a result is retained after it was encoded")
	}
	c.writeMu.Unlock()
	s.expect(t, 40, `"done"`)
	s.expectNothingHeld(t)
}

// The API key gains the submit scope after the WebSocket opens, and loses it during a call. The call fails, but the
// WebSocket stays open, because the key still has its original scope.
func TestSuspendedCallFailsIfAPIKeyLosesAScope(t *testing.T) {
	var d deliveries
	s := newSuspender(t, time.Hour, d.add)
	s.allow(apikey.Read | apikey.Submit)
	s.call(t, 1)
	s.parked(t, 1)
	s.allow(apikey.Read)
	d.all[0](private)
	s.expect(t, 1, "your permissions on this node changed")
	s.expectNothingHeld(t)
}

func TestBatchesAndNotificationsAreNotSuspended(t *testing.T) {
	s := newSuspender(t, time.Hour, func(func(any)) error { t.Error("a call was suspended"); return nil })
	s.write(t, `{"jsonrpc":"2.0","method":"wait"}`)
	s.write(t, `[{"jsonrpc":"2.0","id":1,"method":"wait"}]`)
	if got, want := string(s.read(t)), `[{"jsonrpc":"2.0","id":1,"result":"blocking"}]`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	s.expectNothingHeld(t)
}

// The answers of ready calls are sent only after all have been resumed, so a call must not wait for their memory.
func TestReadyCallsDoNotWaitForEachOthersMemory(t *testing.T) {
	const calls = 8
	var delivers []func(any)
	var mu sync.Mutex
	o := Options{Memory: budget.New(budget.SmallBytes), Timeouts: Timeouts{Memory: time.Hour}}
	s := newSuspenderWith(t, o, time.Hour, func(deliver func(any)) error {
		mu.Lock()
		defer mu.Unlock()
		delivers = append(delivers, deliver)
		return nil
	})
	s.call(t, calls)
	conn := func() *suspendedCalls { return &s.connections()[0].suspended }
	until(t, "all calls are parked", func() bool {
		if s.watching.Load() < calls {
			return false
		}
		conn().mu.Lock()
		defer conn().mu.Unlock()
		conn().resuming = len(conn().parked) == calls // so that all become ready before the first is resumed
		return conn().resuming
	})
	receipt := &wire.Receipt{Events: slices.Repeat([]wire.Event{{Event: ledger.Event{Type: ledger.EventTransfer}}}, 2000)}
	for _, deliver := range delivers {
		deliver(receipt)
	}
	go s.connections()[0].resumeReady()
	s.expect(t, calls, `"events"`, `"busy"`)
	s.expectNothingHeld(t)
}
