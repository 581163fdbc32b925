package rpc

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// clock is a fake clock that the test advances.
type clock struct {
	mu sync.Mutex
	at time.Time
}

func (c *clock) now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.at
}

func (c *clock) pass(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.at = c.at.Add(d)
}

// limited returns a server with a fake clock.
func limited(t testing.TB, a jsonrpc.Access) (*harness, *clock) {
	c := &clock{at: time.Unix(1_800_000_000, 0)}
	return newHarness(t, jsonrpc.Options{Now: c.now, Access: a}), c
}

func TestEachIPAddressHasItsOwnRateLimit(t *testing.T) {
	h, clock := limited(t, jsonrpc.Access{Rate: 2, Burst: 3})
	body := request("ledger_status")
	from := func(address string) string { return outcome(t, h.send("/", body, nil, address)) }
	const late = "rateLimited"
	for i, want := range []string{"", "", "", late, late} {
		if got := from("192.0.2.1:" + fmt.Sprint(1000+i)); got != want { // another port each time
			t.Errorf("call %d: %q", i+1, got)
		}
	}
	w := h.send("/", body, nil, "[::ffff:192.0.2.1]:9")
	a := readAnswer(t, w.Body.Bytes())
	if w.Code != http.StatusOK || a.Error == nil || a.Error.Code != wire.CodeUnavailable || a.Error.Data.RetryAfterMs != 500 || string(a.ID) != "1" {
		t.Errorf("the same address as IPv6: HTTP %d %s", w.Code, w.Body)
	}
	h.contract.checkError(t, "ledger_status", a)
	if got := from("192.0.2.2:1"); got != "" {
		t.Errorf("another address: %q", got)
	}
	clock.pass(499 * time.Millisecond)
	if got := from("192.0.2.1:1"); got != late {
		t.Errorf("a millisecond too early: %q", got)
	}
	clock.pass(time.Millisecond)
	if first, second := from("192.0.2.1:1"), from("192.0.2.1:1"); first != "" || second != late {
		t.Errorf("after what it was told to wait: %q, then %q", first, second)
	}
	clock.pass(time.Hour)
	for i, want := range []string{"", "", "", late} {
		if got := from("192.0.2.1:1"); got != want {
			t.Errorf("an hour later, call %d: %q", i+1, got)
		}
	}
	// Each IPv6 /64 prefix counts as one client.
	for i, c := range []struct{ address, want string }{
		{"[2001:db8:0:1::1]:1", ""}, {"[2001:db8:0:1::2]:1", ""}, {"[2001:db8:0:1:ffff::3]:1", ""},
		{"[2001:db8:0:1:aaaa:bbbb:cccc:dddd]:1", late}, {"[2001:db8:0:2::1]:1", ""},
	} {
		if got := from(c.address); got != c.want {
			t.Errorf("IPv6 call %d: %q", i+1, got)
		}
	}
}

// Batched, WebSocket, invalid and long-polling calls all count. A malformed message counts as one call.
func TestEveryCallCountsTowardsRateLimit(t *testing.T) {
	good := request("ledger_status")
	for _, c := range []struct {
		name, body string
		cost       int
	}{
		{"a call", good, 1}, {"a batch of three", "[" + good + "," + good + "," + good + "]", 3},
		{"a batch with rubbish", "[" + good + ",7]", 2}, {"an unknown method", request("nope"), 1},
		{"a wrong parameter", request("ledger_getReceipt", "x"), 1}, {"no JSON", "{", 1}, {"nothing", "", 1}, {"not UTF-8", "\xff", 1},
		{"an empty batch", "[]", 1}, {"a batch too long", "[" + strings.Repeat(good+",", 1000) + good + "]", 1},
		{"a notification", strings.Replace(good, `"id":1,`, "", 1), 1},
		{"a waiting call", request("ledger_waitReceipt", "0x"+strings.Repeat("ab", 32), 1), 1},
	} {
		h, _ := limited(t, jsonrpc.Access{Rate: 1, Burst: 5})
		h.post(c.body)
		left := 0
		for outcome(t, h.post(good)) == "" {
			left++
		}
		if left != 5-c.cost {
			t.Errorf("%s: %d of 5 left", c.name, left)
		}
		if c.body == "{" {
			if got := outcome(t, h.post(c.body)); got != "rateLimited" {
				t.Errorf("%s, above the limit: %s", c.name, got)
			}
		}
	}
	h, _ := limited(t, jsonrpc.Access{Rate: 1, Burst: 3})
	ws := dial(t, h) // the handshake counts as one call
	for i, want := range []string{"", "", "rateLimited"} {
		say(t, ws, good)
		a := readAnswer(t, hear(t, ws))
		if (a.Error == nil) != (want == "") || a.Error != nil && (a.Error.Data.Name != want || string(a.ID) != "1") {
			t.Errorf("message %d over WebSocket: %+v", i+1, a.Error)
		}
	}
	// In a batch, each call above the limit gets its own error.
	h, _ = limited(t, jsonrpc.Access{Rate: 1, Burst: 2})
	var answers []answer
	if err := json.Unmarshal(h.post("["+good+","+good+","+good+"]").Body.Bytes(), &answers); err != nil || len(answers) != 3 {
		t.Fatal(err, answers)
	}
	if answers[0].Error != nil || answers[1].Error != nil || answers[2].Error == nil || answers[2].Error.Code != wire.CodeUnavailable {
		t.Errorf("%+v", answers)
	}
	// A JSON-RPC notification above the rate limit is not executed.
	_, raw := h.rawTx(t, 0, 1)
	before := h.node.Height()
	h.post(strings.Replace(request("ledger_sendRawTransaction", raw), `"id":1,`, "", 1))
	if h.node.Height() != before {
		t.Error("a notification above the limit was heeded")
	}
}

// Ethereum clients automatically retry a whole batch after HTTP status 429 or code -32005, so no call of a
// rate-limited batch may be executed.
func TestRateLimitRejectsEthereumBatchesAsAWhole(t *testing.T) {
	const late = "rateLimited"
	h, clock := limited(t, jsonrpc.Access{Rate: 1, Burst: 3})
	one, other := request("eth_chainId"), request("ledger_status")
	batch := func(calls ...string) string { return "[" + strings.Join(calls, ",") + "]" }
	// codes returns the error codes in a single or batch response, with "" for each success.
	codes := func(raw []byte) (list []string) {
		parts := []json.RawMessage{raw}
		if raw[0] == '[' {
			if err := json.Unmarshal(raw, &parts); err != nil {
				t.Fatalf("%v in %s", err, raw)
			}
		}
		for _, part := range parts {
			a, code := readAnswer(t, part), ""
			if a.Error != nil {
				code = fmt.Sprint(a.Error.Code)
				if a.Error.Data.Name != late || a.Error.Data.RetryAfterMs == 0 || string(a.ID) != "1" {
					t.Errorf("%s", part)
				}
			}
			list = append(list, code)
		}
		return list
	}
	send := func(body string, status int, want ...string) {
		t.Helper()
		w := h.post(body)
		if got := codes(w.Body.Bytes()); w.Code != status || !slices.Equal(got, want) || w.Header().Get("Retry-After") != "" {
			t.Errorf("HTTP %d %v %q, want %d %q", w.Code, w.Header(), got, status, want)
		}
	}
	for range 3 {
		send(one, 200, "")
	}
	for _, method := range []string{"eth_chainId", "eth_getBalance", "eth_fillTransaction", "net_version", "web3_sha3"} {
		send(request(method), 429, "-32005")
	}
	h.contract.checkError(t, "eth_chainId", readAnswer(t, h.post(one).Body.Bytes()))
	send(other, 200, "-32002")
	send(batch(one, other), 200, "-32005", "-32002")

	clock.pass(2 * time.Second) // allows two more calls
	_, raw := h.rawTx(t, 0, 1)
	before := h.node.Height()
	send(batch(request("eth_sendRawTransaction", raw), one, one), 429, "-32005", "-32005", "-32005")
	if h.node.Height() != before {
		t.Error("something of a refused batch was done")
	}
	send(batch(one, one), 200, "", "")
	clock.pass(2 * time.Second)
	send(batch(one, one, one, one, one), 429, "-32005", "-32005", "-32005", "-32005", "-32005")
	clock.pass(time.Second)
	// If the client's token bucket is full, a batch larger than the burst size is accepted. Otherwise it could never
	// run.
	send(batch(one, one, one, one, one), 200, "", "", "", "", "")
	clock.pass(2 * time.Second)
	send(one, 429, "-32005")
	clock.pass(time.Second)
	send(one, 200, "")
	if w := h.post(batch(strings.Replace(one, `"id":1,`, "", 1))); w.Body.Len() != 0 {
		t.Errorf("a notification is answered: %s", w.Body)
	}

	clock.pass(time.Hour)
	ws := dial(t, h) // the handshake counts as one call
	for _, c := range []struct {
		body string
		want []string
	}{{one, []string{""}}, {batch(one, one), []string{"-32005", "-32005"}}, {one, []string{""}}, {one, []string{"-32005"}}} {
		say(t, ws, c.body)
		if got := codes(hear(t, ws)); !slices.Equal(got, c.want) {
			t.Errorf("over WebSocket: %q, want %q", got, c.want)
		}
	}
}

// If an API key has a rate limit, that limit applies across all IP addresses. Otherwise, the per-IP limit applies. A key
// with the admin scope is exempt.
func TestRateLimitOfAnAPIKeyOverridesThePerIPLimit(t *testing.T) {
	access, secrets := keyed()
	access.Rate, access.Burst = 1, 1
	for i := range access.Keys {
		if access.Keys[i].Name == "read,submit" {
			access.Keys[i].Rate, access.Keys[i].Burst = 10, 3
		}
	}
	h, clock := limited(t, access)
	body := request("ledger_status")
	call := func(key, from string) string {
		return outcome(t, h.send("/", body, map[string]string{"Authorization": "Bearer " + secrets[key]}, from))
	}
	for i, want := range []string{"", "", "", "rateLimited"} {
		if got := call("read,submit", fmt.Sprintf("192.0.2.%d:1", i)); got != want {
			t.Errorf("call %d with a rate of its own: %q", i+1, got)
		}
	}
	if first, second := call("read", "192.0.2.0:1"), call("read", "192.0.2.0:1"); first != "" || second != "rateLimited" {
		t.Errorf("without one: %q, then %q", first, second)
	}
	for range 20 {
		if got := call("read,admin", "192.0.2.0:1"); got != "" {
			t.Errorf("admin: %q", got)
		}
	}
	// Usage is reset when the limit changes, but not by other changes to the access rules.
	h.SetAccess(without(access, "admin"))
	if own, shared := call("read,submit", "192.0.2.9:1"), call("read", "192.0.2.0:1"); own != "rateLimited" || shared != "rateLimited" {
		t.Errorf("after a change of something else: %q, %q", own, shared)
	}
	clock.pass(100 * time.Millisecond)
	if got := call("read,submit", "192.0.2.9:1"); got != "" {
		t.Errorf("recovered: %q", got)
	}
	access.Rate, access.Burst = 0, 0
	h.SetAccess(access)
	for range 20 {
		if got := call("read", "192.0.2.0:1"); got != "" {
			t.Errorf("without any limit for addresses: %q", got)
		}
	}
}
