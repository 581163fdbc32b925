package jsonrpc

import (
	"context"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"
	"weak"

	"github.com/gorilla/websocket"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/apikey"
)

const (
	secret = "tally_customer"
	// private is a result that a client must not receive after its API key has lost access.
	private = "private result"
)

// keyedServer is a server with one key and a clock that the test moves.
type keyedServer struct {
	*Server
	key   apikey.Key
	clock atomic.Int64 // Unix nanoseconds
}

// newKeyedServer serves the methods to a key that expires one millisecond after the clock's initial time.
func newKeyedServer(t *testing.T, binding *apikey.Binding, methods ...*Method) *keyedServer {
	t.Helper()
	s := &keyedServer{key: apikey.Key{
		Name: "customer", Scopes: apikey.Read, Hash: apikey.HashOf(secret), Binding: binding, Expires: time.UnixMilli(1),
	}}
	var err error
	s.Server, err = NewServer(Options{
		Now:      func() time.Time { return time.Unix(0, s.clock.Load()) },
		Timeouts: Timeouts{Write: time.Hour, Silence: time.Hour, Goodbye: time.Hour, Notice: time.Hour},
	})
	if err != nil {
		t.Fatal(err)
	}
	s.Handle(methods)
	s.reload()
	return s
}

func (s *keyedServer) reload() { s.SetAccess(Access{KeysRequired: true, Keys: []apikey.Key{s.key}}) }
func (s *keyedServer) expire() { s.clock.Store(s.key.Expires.UnixNano()) }

func (s *keyedServer) bind(b *apikey.Binding) {
	s.key.Binding = b
	s.reload()
}

func callOf(method string) string { return `{"jsonrpc":"2.0","id":1,"method":"` + method + `"}` }

func (s *keyedServer) post(body string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodPost, keyPath+secret, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	w := httptest.NewRecorder()
	s.ServeHTTP(w, r)
	return w
}

// subscribe opens a WebSocket, calls the method "subscribe" and reads the response.
func (s *keyedServer) subscribe(t *testing.T) *websocket.Conn {
	t.Helper()
	listener := httptest.NewServer(s)
	t.Cleanup(listener.Close)
	c, _, err := websocket.DefaultDialer.Dial("ws"+strings.TrimPrefix(listener.URL, "http")+keyPath+secret, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	if err := c.WriteMessage(websocket.TextMessage, []byte(callOf("subscribe"))); err != nil {
		t.Fatal(err)
	}
	if _, response, err := c.ReadMessage(); err != nil || !strings.Contains(string(response), `"result"`) {
		t.Fatalf("%s, %v", response, err)
	}
	return c
}

// subscription returns a method that sends one notification when `notify` is closed. It closes `ended` when the
// subscription is released.
func subscription(notify <-chan struct{}, ended chan<- struct{}) *Method {
	run := func(ctx context.Context, to *Subscriber) error {
		select {
		case <-notify:
			_ = to.Send([]byte(`"`+private+`"`), false) // the test checks what the client receives
		case <-ctx.Done():
		}
		<-ctx.Done()
		return ctx.Err()
	}
	return &Method{Name: "subscribe", Bound: Allow, Handle: func(_ context.Context, req *Request) (any, error) {
		return req.Subscribe(Subscription{Run: run, Release: func() { close(ended) }})
	}}
}

func wantDismissal(t *testing.T, c *websocket.Conn) {
	t.Helper()
	if _, message, err := c.ReadMessage(); !websocket.IsCloseError(err, websocket.ClosePolicyViolation) {
		t.Errorf("want status 1008, got %s, %v", message, err)
	}
}

var (
	oneAccount  = apikey.Bind(crypto.Address{1})
	twoAccounts = apikey.Bind(crypto.Address{1}, crypto.Address{2})
)

// endings lists the changes to an API key that invalidate its open connections and running calls. Each case has the
// accounts to which the key is initially bound.
var endings = map[string]struct {
	binding *apikey.Binding
	happen  func(*keyedServer)
}{
	"revoked":          {oneAccount, func(s *keyedServer) { s.SetAccess(Access{KeysRequired: true}) }},
	"expired":          {oneAccount, (*keyedServer).expire},
	"unbound, expired": {nil, (*keyedServer).expire},
	"narrowed":         {twoAccounts, func(s *keyedServer) { s.bind(oneAccount) }},
	"widened":          {oneAccount, func(s *keyedServer) { s.bind(twoAccounts) }},
	"newly bound":      {nil, func(s *keyedServer) { s.bind(oneAccount) }},
	"restricted":       {oneAccount, func(s *keyedServer) { s.key.Operations = 2; s.reload() }},
}

func TestKeyChangeOrExpiryClosesIdleWebSocket(t *testing.T) {
	for name, ending := range endings {
		t.Run(name, func(t *testing.T) {
			ended := make(chan struct{})
			s := newKeyedServer(t, ending.binding, subscription(nil, ended))
			c := s.subscribe(t)
			ending.happen(s)
			wantDismissal(t, c)
			<-ended
		})
	}
}

func TestNoNotificationIsSentAfterAPIKeyExpires(t *testing.T) {
	notify := make(chan struct{})
	s := newKeyedServer(t, oneAccount, subscription(notify, make(chan struct{})))
	s.key.Expires = time.Unix(3600, 0) // keeps the background expiry check from running for one second
	s.reload()
	c := s.subscribe(t)
	s.expire()
	close(notify)
	wantDismissal(t, c)
}

func TestUnchangedKeyKeepsItsWebSocket(t *testing.T) {
	notify := make(chan struct{})
	s := newKeyedServer(t, oneAccount, subscription(notify, make(chan struct{})))
	c := s.subscribe(t)
	s.bind(apikey.Bind(oneAccount.Accounts()...)) // a reload creates a new, equal binding
	close(notify)
	if _, message, err := c.ReadMessage(); !strings.Contains(string(message), private) {
		t.Errorf("%s, %v", message, err)
	}
}

// The error must be "cancelled". An authentication error would imply that the call did not run, although it may have
// submitted a transaction.
func TestKeyChangeOrExpiryWithholdsResultOfRunningCall(t *testing.T) {
	for name, ending := range endings {
		var s *keyedServer
		calls := 0
		s = newKeyedServer(t, ending.binding, &Method{
			Name: "wait", Waits: true, Bound: Allow,
			Handle: func(context.Context, *Request) (any, error) {
				calls++
				ending.happen(s)
				return private, nil
			},
		})
		body := s.post("[" + callOf("wait") + "," + callOf("wait") + "]").Body.String()
		if calls != 1 || strings.Count(body, `"name":"cancelled"`) != 2 {
			t.Errorf("%s: %d calls ran: %s", name, calls, body)
		}
	}
}

func TestRunningCallSucceedsIfKeyExpiryIsExtended(t *testing.T) {
	var s *keyedServer
	s = newKeyedServer(t, nil, &Method{Name: "wait", Handle: func(context.Context, *Request) (any, error) {
		s.expire()
		s.key.Expires = s.key.Expires.Add(time.Hour)
		s.reload()
		return private, nil
	}})
	if body := s.post(callOf("wait")).Body.String(); !strings.Contains(body, private) {
		t.Error(body)
	}
}

func answering(result string) Handler {
	return func(context.Context, *Request) (any, error) { return result, nil }
}

func TestExpiredKeyIsRejected(t *testing.T) {
	s := newKeyedServer(t, nil, &Method{Name: "get", Handle: answering(private)})
	before := s.post(callOf("get"))
	s.expire()
	after := s.post(callOf("get"))
	if !strings.Contains(before.Body.String(), private) {
		t.Errorf("before expiry: %s", before.Body)
	}
	if after.Code != http.StatusUnauthorized || !strings.Contains(after.Body.String(), "expired at 1970-01-01T00:00:00Z") {
		t.Errorf("after expiry: HTTP %d %s", after.Code, after.Body)
	}
}

func TestAuthenticatedResponsesAreNotCached(t *testing.T) {
	s := newKeyedServer(t, nil, &Method{Name: "get", Handle: answering(private)})
	if got := s.post(callOf("get")).Header().Get("Cache-Control"); got != "private, no-store" {
		t.Errorf("with keys: %q", got)
	}
	s.SetAccess(Access{})
	if got := s.post(callOf("get")).Header().Get("Cache-Control"); got != "" {
		t.Errorf("without keys: %q", got)
	}
}

func TestAccessPolicyDecidesWhichHandlerServesACustomerAPIKey(t *testing.T) {
	for _, c := range []struct {
		bound Bound
		want  string
	}{
		{Bound{}, KindBound.Name}, {Deny, KindBound.Name}, {Allow, private},
		{Check(answering("checked")), "checked"}, {Filter(answering("filtered")), "filtered"},
	} {
		method := &Method{Name: "get", Handle: answering(private), Bound: c.bound}
		for binding, want := range map[*apikey.Binding]string{oneAccount: c.want, nil: private} {
			if body := newKeyedServer(t, binding, method).post(callOf("get")).Body.String(); !strings.Contains(body, `"`+want+`"`) {
				t.Errorf("%s method, accounts %v: want %s, got %s", c.bound.Policy(), binding.Accounts(), want, body)
			}
		}
	}
}

// A submission returns its result even if the API key loses access during the call. A wallet would report any error as a
// failed payment, and its user might pay again.
func TestSubmissionReturnsResultDespiteKeyChangeOrExpiry(t *testing.T) {
	for name, ending := range endings {
		var s *keyedServer
		s = newKeyedServer(t, ending.binding, &Method{
			Name: "send", Scope: apikey.Submit, Bound: Allow,
			Handle: func(context.Context, *Request) (any, error) {
				ending.happen(s)
				return "accepted", nil
			},
		})
		s.key.Scopes = apikey.Submit
		s.reload()
		if body := s.post(callOf("send")).Body.String(); !strings.Contains(body, `"accepted"`) {
			t.Errorf("%s: %s", name, body)
		}
	}
}

// The access rules for 100,000 API keys use tens of megabytes, so open connections must not keep old copies alive.
func TestOldAccessRulesAreGarbageCollectedAfterReload(t *testing.T) {
	s := newKeyedServer(t, oneAccount)
	rules := weak.Make(s.access.Load())
	who, _ := s.access.Load().authenticate(sender{hash: s.key.Hash, given: true})
	s.reload()
	runtime.GC()
	if rules.Value() != nil || s.ended(&who.grant) {
		t.Error("the grant must stay valid without the rules that it started under")
	}
}
