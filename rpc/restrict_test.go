package rpc

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/gorilla/websocket"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/eth"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// restrictedBank is like newBank, but applies edit to Bob's API key, and gives Alice's key access to all accounts.
func restrictedBank(t *testing.T, o jsonrpc.Options, edit func(*apikey.Key)) *bank {
	k := newBank(t, func(g *ledger.Genesis) { g.Protocol = ledger.ProtocolAllowances })
	o.Access = k.options.Access
	for i := range o.Access.Keys {
		switch key := &o.Access.Keys[i]; key.Name {
		case bob.String():
			edit(key)
		case alice.String():
			key.Binding = nil
		}
	}
	k.harness = newHarnessOf(t, o, k.node)
	return k
}

// socket opens a WebSocket with a customer's key. It returns nil if the server is busy.
func (k *bank) socket(customer crypto.Address) *websocket.Conn {
	server := httptest.NewServer(k.harness)
	k.t.Cleanup(server.Close)
	c, response, err := websocket.DefaultDialer.Dial("ws"+strings.TrimPrefix(server.URL, "http")+"/key/"+k.secrets[customer], nil)
	if response != nil && response.StatusCode == http.StatusServiceUnavailable {
		return nil
	} else if err != nil {
		k.t.Fatal(err)
	}
	k.t.Cleanup(func() { c.Close() })
	return c
}

// refusesEverywhere submits raw as bob with every method and transport, and expects the message each time.
func (k *bank) refusesEverywhere(raw []byte, message string) {
	k.t.Helper()
	socket := k.socket(bob)
	tx, _ := ledger.Decode(k.node.net, raw)
	for _, m := range k.Methods() {
		call := request(m.Name, wire.Bytes(raw))
		switch {
		case m.Scope != apikey.Submit || m.Name == "ledger_sendTransaction" && tx.Envelope != ledger.EnvelopeNative:
			continue
		case m.Name == "ledger_sendTransaction":
			s := tx.Signatures[0]
			call = request(m.Name, map[string]any{
				"tx":         tx.Body,
				"signatures": []any{map[string]any{"scheme": s.Scheme, "signature": wire.Bytes(s.Signature[:])}},
			})
		}
		for _, text := range []string{call, "[" + call + "]"} {
			say(k.t, socket, text)
			for _, got := range []string{string(hear(k.t, socket)), k.as(k.secrets[bob], text).Body.String()} {
				if !strings.Contains(got, message) {
					k.t.Errorf("%s: want %q, got %s", m.Name, message, got)
				}
			}
		}
	}
	if known, _ := k.node.Transaction(tx.Hash); known != nil {
		k.t.Error("the transaction was admitted")
	}
}

func (k *bank) bobsTokenCall(name string, args ...any) []byte {
	return ledgertest.EthereumRaw(k.node.net, bobKey, &types.LegacyTx{
		Gas:  eth.GasCall,
		To:   new(common.Address(k.node.net.Settlement)),
		Data: tokenData(k.t, name, args...),
	})
}

func (k *bank) bobsHolds(n int) *ledger.Settle {
	hold := ledger.Hold{From: bob, To: k.shop, Asset: k.node.net.Settlement, Amount: ledger.NewAmount(1), Expiry: genesisTime + 99}
	return &ledger.Settle{Holds: slices.Repeat([]ledger.Hold{hold}, n)}
}

func TestAPIKeyCanSubmitOnlyItsAllowedOperations(t *testing.T) {
	for _, binding := range []*apikey.Binding{apikey.Bind(bob), nil} {
		k := restrictedBank(t, jsonrpc.Options{}, func(key *apikey.Key) {
			key.Binding, key.Operations = binding, 1<<ledger.KindSettle|1<<ledger.KindGrantAllowance
		})
		for name, op := range map[string]ledger.Operation{
			"createAsset": &ledger.CreateAsset{Symbol: "USD", Name: "Dollar"},
			"createHold":  k.bobsHolds(1),
			"transfer":    &ledger.Settle{Legs: []ledger.Leg{k.leg(bob, alice, 1, "")}},
			"captureHold": &ledger.Settle{Captures: []ledger.Capture{{Hold: strangerAddress, By: bob, Amount: ledger.NewAmount(1)}}},
		} {
			k.refusesEverywhere(k.sign(k.body(bob, op)).Raw, "does not allow the operation "+name)
			k.fails("notPermitted", bob, "ledger_simulate", k.body(bob, op))
		}
		for name, args := range map[string][]any{"transfer": {alice, 1}, "approve": {alice, 1}, "transferFrom": {alice, bob, 1}} {
			k.refusesEverywhere(k.bobsTokenCall(name, args...), "does not allow the operation "+name)
		}
		grant := &ledger.GrantAllowance{
			Spender: alice, Purpose: ledger.PurposePay, Asset: k.node.net.Settlement, Amount: ledger.NewAmount(1), AnyPayee: true, Expiry: genesisTime + 99,
		}
		askFor[crypto.Hash](k, bob, "ledger_sendRawTransaction", wire.Bytes(k.sign(k.body(bob, grant)).Raw))
	}
}

func TestAPIKeyRateLimitCountsTransferLegsAndHolds(t *testing.T) {
	var clock atomic.Int64 // milliseconds
	k := restrictedBank(t, jsonrpc.Options{Now: func() time.Time { return time.UnixMilli(clock.Load()) }}, func(key *apikey.Key) {
		key.LegRate = 10
		key.Operations, _ = apikey.ParseOperations(apikey.CustomerOperations)
	})
	large := wire.Bytes(k.sign(k.body(bob, k.bobsHolds(100))).Raw)
	for range 2 { // resending does not count towards the rate limit
		askFor[crypto.Hash](k, bob, "ledger_sendRawTransaction", large)
	}
	k.SetAccess(k.options.Access) // a reload does not reset the limit
	k.nonces[bob]++
	next := wire.Bytes(k.sign(k.body(bob, transferOfLegs(k.leg(bob, alice, 1, "")))).Raw)
	k.refusesEverywhere(next, "10 legs and holds per second")
	k.refusesEverywhere(k.bobsTokenCall("transfer", alice, 1), "10 legs and holds per second")
	if w := k.as(k.secrets[bob], request("eth_sendRawTransaction", next)); w.Code != http.StatusTooManyRequests ||
		!strings.Contains(w.Body.String(), "-32005") {
		t.Errorf("a wallet gets %d %s", w.Code, w.Body)
	}
	// The error must not reveal that another customer's transaction exists.
	k.fails("rateLimited", bob, "ledger_sendRawTransaction", wire.Bytes(k.do(k.shop, transferOfLegs(k.leg(k.shop, alice, 1, ""))).Raw))
	if wait := k.fails("rateLimited", bob, "ledger_sendRawTransaction", next).Data.RetryAfterMs; wait != 9100 {
		t.Errorf("retry after %d ms", wait)
	}
	clock.Add(9100)
	askFor[crypto.Hash](k, bob, "ledger_sendRawTransaction", next)
}

// eachQuota runs test twice with a quota of three for Bob. In the first run, his API key sets the quota. In the second,
// it results from a server-wide limit of four. `other` is an account that must still be served.
func eachQuota(t *testing.T, server jsonrpc.Options, own apikey.Limits, test func(k *bank, other crypto.Address)) {
	k := restrictedBank(t, jsonrpc.Options{WaitTimeout: server.WaitTimeout}, func(key *apikey.Key) { key.Limits = own })
	test(k, k.shop)
	test(restrictedBank(t, server, func(*apikey.Key) {}), alice)
}

func TestOneAPIKeyCannotUseAllConnections(t *testing.T) {
	eachQuota(t, jsonrpc.Options{MaxConnections: 4}, apikey.Limits{MaxConnections: 3}, func(k *bank, other crypto.Address) {
		sockets := []*websocket.Conn{k.socket(bob), k.socket(bob), k.socket(bob)}
		k.SetAccess(k.options.Access) // a reload does not reset the usage
		if slices.Contains(sockets, nil) || k.socket(bob) != nil || k.socket(other) == nil {
			t.Fatal("want three WebSockets for bob, and one for another key")
		}
		k.fails("busy", bob, "ledger_status")
		sockets[0].Close()
		eventually(t, "a free connection", func() bool { return k.ask(bob, "ledger_status").Error == nil })
	})
}

func TestOneAPIKeyCannotUseAllSubscriptions(t *testing.T) {
	eachQuota(t, jsonrpc.Options{MaxSubscriptions: 4}, apikey.Limits{MaxSubscriptions: 3}, func(k *bank, other crypto.Address) {
		call := func(c *websocket.Conn, want, method string, param any) answer {
			say(t, c, request(method, param))
			got := hear(t, c)
			if !strings.Contains(string(got), want) {
				t.Fatalf("want %s, got %s", want, got)
			}
			return readAnswer(t, got)
		}
		first := k.socket(bob)
		id := call(first, "result", "eth_subscribe", "newHeads").Result
		call(k.socket(bob), "result", "eth_subscribe", "newHeads")
		call(k.socket(bob), "result", "ledger_subscribe", "newBlocks")
		call(first, "tooManySubscriptions", "ledger_subscribe", "newBlocks")
		call(k.socket(other), "result", "eth_subscribe", "newHeads")
		call(first, "true", "eth_unsubscribe", id)
		call(first, "result", "eth_subscribe", "newHeads")
	})
}

func TestOneAPIKeyCannotUseAllLongPollSlots(t *testing.T) {
	eachQuota(t, jsonrpc.Options{MaxWaiting: 4, WaitTimeout: time.Hour}, apikey.Limits{MaxWaiting: 3}, func(k *bank, other crypto.Address) {
		socket, missing := k.socket(bob), crypto.Hash{1}
		for _, form := range []string{"%s", "%s", "[%s]"} {
			say(t, socket, fmt.Sprintf(form, request("ledger_waitReceipt", missing, time.Hour.Milliseconds())))
		}
		eventually(t, "three waiting calls", func() bool { return k.WaitingCalls.InUse() == 3 })
		k.fails("busy", bob, "ledger_waitReceipt", missing, 1)
		k.fails("timeout", other, "ledger_waitReceipt", missing, 1)
		socket.Close()
		eventually(t, "a free slot", func() bool { return k.ask(bob, "ledger_waitReceipt", missing, 1).Error.Data.Name == "timeout" })
	})
}

func TestTimedOutWebSocketCallsReleaseTheirQuota(t *testing.T) {
	socket := restrictedBank(t, jsonrpc.Options{}, func(key *apikey.Key) { key.Binding, key.MaxWaiting = nil, 1 }).socket(bob)
	for range 2 {
		say(t, socket, request("ledger_waitReceipt", crypto.Hash{1}, 1))
		if e := readAnswer(t, hear(t, socket)).Error; e.Data.Name != "timeout" {
			t.Fatal(e.Message)
		}
	}
}
