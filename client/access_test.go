package client

import (
	"bytes"
	"encoding/json"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/tallystick/tallystick/internal/testca"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

const goodKey = "tally_good"

// newKeyed starts a fake node that requires goodKey, and rejects a key in the URL path.
func newKeyed(t *testing.T, secure bool) (*fakeNode, *testca.Authority) {
	t.Helper()
	n := newFake(t, "net-a")
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := ""
		switch r.Header.Get("Authorization") {
		case "Bearer " + goodKey:
		case "":
			name = "keyMissing"
		default:
			name = "keyUnknown"
		}
		switch {
		case r.URL.Path != "/":
			t.Errorf("the path %s was asked for", r.URL.Path)
		case name != "":
			w.WriteHeader(http.StatusUnauthorized)
			_ = json.NewEncoder(w).Encode(map[string]any{
				"jsonrpc": "2.0",
				"id":      nil,
				"error":   fakeError{wire.CodeInvalidInput, "because " + name, wire.ErrorData{Name: name, Hint: "do"}},
			})
		case websocket.IsWebSocketUpgrade(r):
			serveSocket(t, n, w, r)
		default:
			n.serve(w, r)
		}
	})
	n.Server.Close()
	n.Server = httptest.NewUnstartedServer(handler)
	n.Config.ErrorLog = log.New(bytes.NewBuffer(nil), "", 0) // discards the logs of failed handshakes
	a := testca.New(t)
	if !secure {
		n.Start()
	} else {
		cert, key := a.Issue("node", time.Now().Add(time.Hour))
		n.TLS = tlsOf(t, cert, key)
		n.StartTLS()
	}
	t.Cleanup(n.Close)
	return n, a
}

func TestClientSendsItsAPIKeyOverHTTPAndWebSocket(t *testing.T) {
	for _, secure := range []bool{false, true} {
		n, a := newKeyed(t, secure)
		socket := "ws" + strings.TrimPrefix(n.URL, "http")
		withPath := func(url string) string { return url + "/key/" + goodKey }
		for name, c := range map[string]struct {
			url, key, want string
		}{
			"good":                   {n.URL, goodKey, ""},
			"good, over WebSocket":   {socket, goodKey, ""},
			"in the path":            {withPath(n.URL), "", ""},
			"in the path, WebSocket": {withPath(socket), "", ""},
			"the path's is the one":  {withPath(n.URL), "tally_other", ""},
			"missing":                {n.URL, "", "keyMissing"},
			"missing, WebSocket":     {socket, "", "keyMissing"},
			"unknown":                {n.URL, "tally_bad", "keyUnknown"},
			"unknown, WebSocket":     {socket, "tally_bad", "keyUnknown"},
			"unknown in the path":    {n.URL + "/key/tally_bad", goodKey, "keyUnknown"},
		} {
			c2, err := DialWith(t.Context(), Options{APIKey: c.key, Authorities: a.Pool()}, c.url)
			if c.want == "" {
				if err != nil {
					t.Errorf("%s: %v", name, err)
					continue
				}
				if got := c2.URLs()[0]; strings.Contains(got, goodKey) {
					t.Errorf("%s: the address shows the key: %s", name, got)
				}
				c2.Close()
				continue
			}
			e := wants(t, err, c.want)
			if e.Code != wire.CodeInvalidInput || e.Temporary() || e.Hint == "" || strings.Contains(e.Error()+e.Node, "tally_bad") {
				t.Errorf("%s: %+v", name, e)
			}
		}
	}
}

func TestDialRejectsACertificateFromAnUntrustedAuthority(t *testing.T) {
	n, _ := newKeyed(t, true)
	stranger := testca.New(t)
	for _, url := range []string{n.URL, "ws" + strings.TrimPrefix(n.URL, "http")} {
		for name, o := range map[string]Options{"the system's": {APIKey: goodKey}, "another": {APIKey: goodKey, Authorities: stranger.Pool()}} {
			_, err := DialWith(t.Context(), o, url)
			if e := wants(t, err, NameUnreachable); !strings.Contains(e.Error(), "certificate") {
				t.Errorf("%s, %s: %v", url, name, e)
			}
		}
	}
}

func TestErrorsNeverContainTheAPIKey(t *testing.T) {
	for _, url := range []string{
		closedPort(t), "ftp://127.0.0.1", "http://127.0.0.1:1",
		"127.0.0.1:8545", "node.example", "http//127.0.0.1:8545", "http://127.0.0.1:1/behind/a/proxy", "http://[::1", "http://me:tally_secret@127.0.0.1:1",
	} {
		_, err := Dial(t.Context(), url+"/key/tally_secret")
		if err == nil || strings.Contains(err.Error(), "tally_secret") {
			t.Errorf("%s: %v", url, err)
		}
	}
}

func TestCredentialsAreRedactedFromURLs(t *testing.T) {
	for address, want := range map[string]string{
		"http://a.example:8545/":       "http://a.example:8545/",
		"ws://a.example/rpc?x=1":       "ws://a.example/…",
		"https://a.example?token=x":    "https://a.example/…",
		"https://a.example/v1/token":   "https://a.example/…",
		"https://a.example#token":      "https://a.example/…",
		"https://me:pw@a.example":      "https://…@a.example",
		"https://me:p@w@a.example/rpc": "https://…@a.example/…",
		"https://me:p/w@a.example":     "https://…",
		"https://a.example/?t=x@y":     "https://…",
		"a.example:1/key/tally_x":      "a.example:1/…",
		"a.example/?t=x&u=http://b":    "a.example/…",
		"":                             "",
	} {
		if got := withoutSecrets(address); got != want {
			t.Errorf("%s: %s", address, got)
		}
	}
}

func TestGatewayCredentialsAreSentButNeverShown(t *testing.T) {
	requests := make(chan *http.Request, 1)
	gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests <- r
		w.WriteHeader(http.StatusForbidden)
	}))
	defer gateway.Close()
	base := strings.Replace(gateway.URL, "://", "://me:sesame@", 1)
	c, err := DialWith(t.Context(), Options{Network: new(ledger.Network)}, base+"/one/sesame?token=sesame", base+"/two/sesame")
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if urls := c.URLs(); urls[0] == urls[1] || strings.Contains(urls[0]+urls[1], "sesame") {
		t.Errorf("the nodes are shown as %q", urls)
	}
	_, socketErr := c.nodes[0].openSocket(t.Context())
	if socketErr == nil || len(requests) == 0 {
		t.Fatalf("the handshake did not reach the gateway: %v", socketErr)
	}
	handshake := <-requests
	callErr := c.nodes[0].call(t.Context(), new(any), "ledger_status")
	for r, err := range map[*http.Request]error{handshake: socketErr, <-requests: callErr} {
		if _, password, _ := r.BasicAuth(); password != "sesame" || r.RequestURI != "/one/sesame?token=sesame" {
			t.Errorf("the gateway got %s with the password %q", r.RequestURI, password)
		}
		if err == nil || strings.Contains(err.Error(), "sesame") {
			t.Errorf("the error is %v", err)
		}
	}
}

func TestSplitKeyExtractsTheAPIKeyFromAURL(t *testing.T) {
	for address, want := range map[string][2]string{
		"http://a.example":                  {"http://a.example", ""},
		"http://a.example/":                 {"http://a.example/", ""},
		"https://a.example:1/key/tally_x":   {"https://a.example:1/", "tally_x"},
		"wss://a.example/key/tally_x?a=b":   {"wss://a.example/?a=b", "tally_x"},
		"https://a.example/key/":            {"https://a.example/key/", ""},
		"https://a.example/keys/tally_x":    {"https://a.example/keys/tally_x", ""},
		"https://a.example/rpc/key/tally_x": {"https://a.example/rpc/key/tally_x", ""},
		"://":                               {"://", ""},
	} {
		if without, key := SplitKey(address); without != want[0] || key != want[1] {
			t.Errorf("%s: %s and %q", address, without, key)
		}
	}
}

// A rate-limited read waits for the delay that the node requests, unless that delay is too long.
func TestReadsRespectTheRateLimit(t *testing.T) {
	n := newFake(t, "net-a")
	c := dial(t, n)
	var calls atomic.Int32
	limited := func(times int32, waitMs uint64) {
		calls.Store(0)
		n.on("ledger_listAssets", func([]json.RawMessage) (any, *fakeError) {
			if calls.Add(1) <= times {
				return nil, &fakeError{wire.CodeUnavailable, "too often", wire.ErrorData{Name: "rateLimited", RetryAfterMs: waitMs}}
			}
			return wire.AssetPage{}, nil
		})
	}
	limited(2, 20)
	began := time.Now()
	if _, err := c.Assets(t.Context(), wire.Page{}); err != nil || calls.Load() != 3 || time.Since(began) < 40*time.Millisecond {
		t.Errorf("%v after %d calls and %s", err, calls.Load(), time.Since(began))
	}
	for name, waitMs := range map[string]uint64{"for ever": 1, "too long a pause": 60_000, "no pause": 0} {
		want := int32(1)
		if waitMs == 1 {
			want += rateRounds
		}
		limited(1000, waitMs)
		_, err := c.Assets(t.Context(), wire.Page{})
		e := wants(t, err, "rateLimited")
		if e.RetryAfter != time.Duration(waitMs)*time.Millisecond || calls.Load() != want {
			t.Errorf("%s: %d calls, want %d: %+v", name, calls.Load(), want, e)
		}
	}
}

func TestNotKeptErrorReportsThatOnlyThePredecessorHasMore(t *testing.T) {
	n := newFake(t, "net-a")
	n.on("ledger_getHistory", func([]json.RawMessage) (any, *fakeError) {
		return nil, &fakeError{wire.CodeNotFound, "no earlier blocks", wire.ErrorData{Name: "notKept", OnlyPredecessor: true}}
	})
	_, err := dial(t, n).History(t.Context(), wire.Subject{Reference: "inv-1"}, wire.Page{})
	if e := wants(t, err, "notKept"); !e.OnlyPredecessor {
		t.Errorf("got %+v", e)
	}
}

func TestNotKeptErrorHasTheEarliestRetainedHeight(t *testing.T) {
	const released = "this node retains only the blocks from height 7 onwards" // as 0.9.0 answers, without the field
	for _, c := range []struct {
		message     string
		field, want uint64
	}{
		{"reworded", 9, 9},
		{released, 9, 9},
		{released, 0, 7},
		{released + `, and no blocks of the predecessor network "old"`, 0, 7},
		{"the node does not retain the requested blocks", 0, 0},
	} {
		n := newFake(t, "net-a")
		n.on("ledger_getHistory", func([]json.RawMessage) (any, *fakeError) {
			return nil, &fakeError{wire.CodeNotFound, c.message, wire.ErrorData{Name: "notKept", EarliestHeight: c.field}}
		})
		_, err := dial(t, n).History(t.Context(), wire.Subject{Reference: "inv-1"}, wire.Page{})
		if got := wants(t, err, "notKept").EarliestHeight; got != c.want {
			t.Errorf("%+v: got height %d", c, got)
		}
	}
}
