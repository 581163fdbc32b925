package rpc

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// dialAs opens a WebSocket with a key in the header.
func dialAs(t *testing.T, url, secret string) *websocket.Conn {
	t.Helper()
	c, _, err := websocket.DefaultDialer.Dial("ws"+strings.TrimPrefix(url, "http"), http.Header{"Authorization": {"Bearer " + secret}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	if err := c.SetReadDeadline(time.Now().Add(hang)); err != nil {
		t.Fatal(err)
	}
	return c
}

// closedByPolicy reads until the connection closes, and checks that a permission change was the reason.
func closedByPolicy(t *testing.T, c *websocket.Conn, why string) {
	t.Helper()
	for {
		_, raw, err := c.ReadMessage()
		if err == nil {
			t.Logf("%s: %s", why, raw)
			continue
		}
		if !websocket.IsCloseError(err, websocket.ClosePolicyViolation) {
			t.Errorf("%s: %v", why, err)
		}
		return
	}
}

func TestKeyRevocationClosesOnlyItsWebSockets(t *testing.T) {
	access, secrets := keyed()
	url := ""
	begin := func(t *testing.T) (*harness, *websocket.Conn, *websocket.Conn) {
		h := newHarness(t, jsonrpc.Options{Access: access})
		url = listening(t, h).URL
		both, other := dialAs(t, url, secrets["read,submit"]), dialAs(t, url, secrets["read"])
		for _, c := range []*websocket.Conn{both, other} {
			say(t, c, request("ledger_status"))
			if a := readAnswer(t, hear(t, c)); a.Error != nil {
				t.Fatal(a.Error)
			}
		}
		say(t, both, request("ledger_waitReceipt", "0x"+strings.Repeat("ab", 32), hang.Milliseconds())) // leaves a call pending
		eventually(t, "it waits", func() bool { return h.WaitingCalls.InUse() == 1 })
		return h, both, other
	}
	lessened := without(access, "read,submit")
	lessened.Keys = append(lessened.Keys, apikey.Key{Name: "read,submit", Scopes: apikey.Read, Hash: apikey.HashOf(secrets["read,submit"])})
	for name, after := range map[string]jsonrpc.Access{"revoked": without(access, "read,submit"), "fewer scopes": lessened} {
		t.Run(name, func(t *testing.T) {
			h, both, other := begin(t)
			h.SetAccess(after)
			closedByPolicy(t, both, name)
			eventually(t, "it waits no more", func() bool { return h.WaitingCalls.InUse() == 0 })
			say(t, other, request("ledger_status"))
			if a := readAnswer(t, hear(t, other)); a.Error != nil {
				t.Errorf("another key: %+v", a.Error)
			}
		})
	}
	t.Run("keys asked for now", func(t *testing.T) {
		h := newHarness(t, jsonrpc.Options{})
		c := dial(t, h)
		say(t, c, request("ledger_status"))
		hear(t, c)
		h.SetAccess(access)
		closedByPolicy(t, c, "without a key")
	})
	t.Run("origin no longer allowed", func(t *testing.T) {
		h := newHarness(t, jsonrpc.Options{Access: jsonrpc.Access{AllowedOrigins: []string{"https://app.example"}}})
		c, _, err := websocket.DefaultDialer.Dial("ws"+strings.TrimPrefix(listening(t, h).URL, "http"), http.Header{"Origin": {"https://app.example"}})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		h.SetAccess(jsonrpc.Access{})
		closedByPolicy(t, c, "origin")
	})
	t.Run("more scopes, other keys", func(t *testing.T) {
		h, both, _ := begin(t)
		more := without(without(access, "read,submit"), "admin")
		more.Keys = append(more.Keys, apikey.Key{Name: "new name", Scopes: apikey.All, Hash: apikey.HashOf(secrets["read,submit"])})
		h.SetAccess(more)
		say(t, both, strings.Replace(request("ledger_status"), `"id":1`, `"id":2`, 1))
		if a := readAnswer(t, hear(t, both)); a.Error != nil || string(a.ID) != "2" {
			t.Errorf("%s %+v", a.ID, a.Error)
		}
	})
}

func TestWebSocketHandshakeEnforcesAPIKeyAndRateLimit(t *testing.T) {
	access, secrets := keyed()
	access.Rate, access.Burst = 1, 2
	h, _ := limited(t, access) // the clock is frozen
	server := listening(t, h).URL
	url := "ws" + strings.TrimPrefix(server, "http")
	for name, header := range map[string]http.Header{"no key": nil, "unknown": {"Authorization": {"Bearer " + apikey.NewSecret()}}} {
		if _, response, err := websocket.DefaultDialer.Dial(url, header); err == nil || response == nil || response.StatusCode != http.StatusUnauthorized {
			t.Errorf("%s: %v", name, err)
		}
	}
	for range 2 {
		dialAs(t, server, secrets["read"])
	}
	_, response, err := websocket.DefaultDialer.Dial(url+"/key/"+secrets["read"], nil)
	if err == nil || response == nil || response.StatusCode != http.StatusTooManyRequests || response.Header.Get("Retry-After") != "1" {
		t.Errorf("too many handshakes: %v %+v", err, response)
	}
}

// A preflight request needs no key, and its response lists what the browser may send.
func TestCORSPreflightSucceedsOnlyForAllowedOrigins(t *testing.T) {
	access, secrets := keyed()
	access.AllowedOrigins = []string{"https://app.example"}
	h := newHarness(t, jsonrpc.Options{Access: access})
	ask := func(origin string) *httptest.ResponseRecorder {
		r := httptest.NewRequest(http.MethodOptions, "/", nil)
		r.Header.Set("Origin", origin)
		r.Header.Set("Access-Control-Request-Method", "POST")
		r.Header.Set("Access-Control-Request-Headers", "authorization,content-type")
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		return w
	}
	if w := ask("https://app.example"); w.Code != http.StatusNoContent || w.Header().Get("Access-Control-Allow-Origin") != "https://app.example" ||
		!strings.Contains(w.Header().Get("Access-Control-Allow-Headers"), "authorization") {
		t.Errorf("HTTP %d %v", w.Code, w.Header())
	}
	for _, origin := range []string{"https://evil.example", "https://app.example.evil.example", "http://app.example", "https://app.example:8443", "null"} {
		if w := ask(origin); w.Code != http.StatusBadRequest || w.Header().Get("Access-Control-Allow-Origin") != "" {
			t.Errorf("%s: HTTP %d %v", origin, w.Code, w.Header())
		}
	}
	// A valid key does not bypass the origin check, and an allowed origin can read authentication errors.
	body := request("ledger_status")
	if w := h.send("/", body,
		map[string]string{"Origin": "https://evil.example", "Authorization": "Bearer " + secrets["read"]},
		"192.0.2.1:1"); w.Code != http.StatusBadRequest {
		t.Errorf("a strange page with a key: HTTP %d", w.Code)
	}
	if w := h.send("/", body, map[string]string{"Origin": "https://app.example"}, "192.0.2.1:1"); w.Code != http.StatusUnauthorized ||
		w.Header().Get("Access-Control-Allow-Origin") == "" {
		t.Errorf("an allowed page without a key: HTTP %d %v", w.Code, w.Header())
	}
	h.SetAccess(jsonrpc.Access{AllowedOrigins: []string{"https://other.example"}})
	if w := ask("https://app.example"); w.Code != http.StatusBadRequest {
		t.Errorf("after the change: HTTP %d", w.Code)
	}
}

func TestCallsSucceedWhileAccessRulesChange(t *testing.T) {
	access, secrets := keyed()
	access.Rate = 1_000_000
	h := newHarness(t, jsonrpc.Options{Access: access})
	url := listening(t, h).URL
	stop := make(chan struct{})
	var callers sync.WaitGroup
	for range 4 {
		callers.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
				}
				if w := h.as(secrets["read"], request("ledger_status")); w.Code != http.StatusOK {
					t.Errorf("HTTP %d", w.Code)
				}
				c, _, err := websocket.DefaultDialer.Dial("ws"+strings.TrimPrefix(url, "http")+"/key/"+secrets["submit"], nil)
				if err == nil {
					c.Close()
				}
			}
		})
	}
	for i := range 50 {
		if i%2 == 0 {
			h.SetAccess(without(access, "submit"))
		} else {
			h.SetAccess(access)
		}
	}
	close(stop)
	callers.Wait()
}

// late is a request body that runs a callback while it is being read.
type late struct {
	io.Reader
	happens func()
}

// Read implements io.Reader.
func (l *late) Read(p []byte) (int, error) {
	l.happens()
	return l.Reader.Read(p)
}

func TestKeyRevokedWhileBodyIsReadIsRejected(t *testing.T) {
	access, secrets := keyed()
	lessened := without(access, "read,submit")
	lessened.Keys = append(lessened.Keys, apikey.Key{Name: "read,submit", Scopes: apikey.Read, Hash: apikey.HashOf(secrets["read,submit"])})
	for name, c := range map[string]struct {
		after  jsonrpc.Access
		status int
		want   string
	}{
		"revoked":      {without(access, "read,submit"), http.StatusUnauthorized, "keyUnknown"},
		"fewer scopes": {lessened, http.StatusOK, "scopeMissing"},
	} {
		h := newHarness(t, jsonrpc.Options{Access: access})
		body := &late{strings.NewReader(request("ledger_sendRawTransaction", "0x00")), func() { h.SetAccess(c.after) }}
		r := httptest.NewRequest(http.MethodPost, "/", body)
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set("Authorization", "Bearer "+secrets["read,submit"])
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		if w.Code != c.status || !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%s: %d %s", name, w.Code, w.Body)
		}
	}
}
