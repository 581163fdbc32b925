package rpc

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/accesslog"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// logged is a server with an access log, and with a key named after each set of scopes.
type logged struct {
	*harness
	secrets map[string]string
	log     *accesslog.Log
	text    bytes.Buffer
}

var everyScope = apikey.All.String()

func newLogged(t *testing.T, edit func(*jsonrpc.Options)) *logged {
	l := new(logged)
	l.log = accesslog.New(accesslog.Options{Stream: &l.text})
	o := jsonrpc.Options{AccessLog: l.log}
	if o.Access, l.secrets = keyed(); edit != nil {
		edit(&o)
	}
	l.harness = newHarness(t, o)
	return l
}

type loggedCall struct {
	Msg, Key, Client, Method, Transaction, Result string
	About                                         []string
}

// calls closes the log, and returns its calls.
func (l *logged) calls(t *testing.T) (calls []loggedCall) {
	l.log.Close()
	for line := range bytes.Lines(l.text.Bytes()) {
		var c loggedCall
		if err := json.Unmarshal(line, &c); err != nil {
			t.Fatal(err)
		}
		if c.Msg == "call" {
			calls = append(calls, c)
		}
	}
	return calls
}

func (l *logged) expect(t *testing.T, want ...string) {
	t.Helper()
	var got []string
	for _, c := range l.calls(t) {
		got = append(got, strings.Join(strings.Fields(fmt.Sprint(c.Key, " ", c.Method, " ", c.About, " ", c.Transaction, " ", c.Result)), " "))
	}
	if !slices.Equal(got, want) {
		t.Errorf("the log has\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func inLowerCase(a crypto.Address) string { return strings.ToLower(a.String()) }

func TestAccessLogRecordsAnsweredAndRefusedCalls(t *testing.T) {
	l := newLogged(t, func(o *jsonrpc.Options) {
		o.MaxBatch = 3
		o.Access.Keys = append(o.Access.Keys,
			apikey.Key{Name: "old", Scopes: apikey.Read, Hash: apikey.HashOf("old"), Expires: time.Unix(1, 0)},
			apikey.Key{Name: "bob", Scopes: apikey.Read, Hash: apikey.HashOf("bob"), Binding: apikey.Bind(bob)})
	})
	tx, raw := l.rawTx(t, 0, 1)
	late, lateRaw := l.rawTx(t, 1<<40, 1)
	status, reader, staff := request("ledger_status"), l.secrets["read"], l.secrets[everyScope]
	l.as(reader, "["+request("ledger_getAccount", "https://explorer.example/address/"+alice.String())+","+status+","+request("nothing")+"]")
	l.as(reader, request("ledger_sendRawTransaction", raw))
	l.as(staff, `{"jsonrpc":"2.0","method":"ledger_sendRawTransaction","params":["`+raw+`"]}`)
	l.as(staff, request("eth_sendRawTransaction", raw))
	l.as(staff, request("ledger_sendRawTransaction", lateRaw))
	l.as("bob", request("ledger_getAccount", alice))
	l.as(reader, "["+strings.Repeat(status+",", 3)+status+"]")
	l.as(reader, "{")
	l.send("/other", status, map[string]string{"Authorization": "Bearer " + reader}, "192.0.2.1:1")
	for _, secret := range []string{"", "unknown", "old"} {
		l.as(secret, status)
	}
	parties := fmt.Sprintf(" [%s %s] ", inLowerCase(alice), inLowerCase(bob))
	l.expect(t,
		"read ledger_getAccount ["+inLowerCase(alice)+"] ok", "read ledger_status [] ok", "read [] methodNotFound",
		"read ledger_sendRawTransaction [] scopeMissing",
		everyScope+" ledger_sendRawTransaction"+parties+tx.Hash.String()+" ok",
		everyScope+" eth_sendRawTransaction [] "+tx.Hash.String()+" nonceSpent",
		everyScope+" ledger_sendRawTransaction"+parties+late.Hash.String()+" nonceTooHigh",
		"bob ledger_getAccount ["+inLowerCase(alice)+"] notPermitted",
		"read [] batchTooLarge", "read [] parseError", "read [] invalidRequest",
		"[] keyMissing", "[] keyUnknown", "old [] keyUnknown")
}

func TestAccessLogRecordsTheCallsOfAWebSocket(t *testing.T) {
	l := newLogged(t, func(o *jsonrpc.Options) { o.MaxBodyBytes = 4096 })
	url := "ws" + strings.TrimPrefix(listening(t, l.harness).URL, "http") + "/key/"
	if _, _, err := websocket.DefaultDialer.Dial(url+"unknown", nil); err == nil {
		t.Fatal("an unknown key has connected")
	}
	c, _, err := websocket.DefaultDialer.Dial(url+l.secrets["read"], nil)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, text := range []string{
		request("ledger_waitReceipt", crypto.Hash{1}, 1), // is suspended
		strings.Repeat(" ", 5000),
		request("ledger_subscribe", "receipts", map[string]any{"account": bob}),
	} {
		say(t, c, text)
		hear(t, c)
	}
	l.expect(t, "[] keyUnknown", "read ledger_waitReceipt [] timeout", "read [] requestTooLarge",
		"read ledger_subscribe ["+inLowerCase(bob)+"] ok")
}

func TestAccessLogHasTheFullAddressThatATrustedProxyNames(t *testing.T) {
	l := newLogged(t, func(o *jsonrpc.Options) {
		o.Access.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("192.0.2.1/32")}
	})
	for _, peer := range []string{"192.0.2.1:1", "192.0.2.2:1"} {
		l.send("/key/"+l.secrets["read"], request("ledger_status"), map[string]string{"X-Forwarded-For": "2001:db8::7"}, peer)
	}
	if calls := l.calls(t); len(calls) != 2 || calls[0].Client != "2001:db8::7" || calls[1].Client != "192.0.2.2" {
		t.Errorf("%+v", calls)
	}
}

func TestServerWithoutKeysWritesNoAccessLog(t *testing.T) {
	l := newLogged(t, func(o *jsonrpc.Options) { o.Access = jsonrpc.Access{} })
	l.post(request("ledger_status"))
	l.send("/other", "", nil, "192.0.2.1:1")
	if l.log.Close(); l.text.Len() > 0 {
		t.Error(&l.text)
	}
}

// A new method fails this test until the parser of its parameters notes its addresses.
func TestAccessLogNamesTheAccountInEveryMethodsParameters(t *testing.T) {
	l := newLogged(t, nil)
	account, padded := inLowerCase(alice), hexOf(append(make([]byte, 12), alice[:]...))
	requests := []string{
		request("eth_call", map[string]any{"to": bob, "data": "0x70a08231" + padded[2:]}), // balanceOf
		request("eth_getLogs", map[string]any{"TOPICS": []any{nil, padded}}),
		request("ledger_getStateProof", hexOf(ledger.KeyBalance(alice, bob))),
		request("ledger_getHistory", map[string]any{"account": alice}),
		request("ledger_simulate", ledger.Body{Sender: bob, Op: l.payment(0, 1).Op}),
	}
	for method, params := range validParams(t, l.harness) {
		if text := request(method, params...); strings.Contains(strings.ToLower(text), account[2:]) && !methodNamed(method).WebSocketOnly {
			requests = append(requests, text)
		}
	}
	for _, text := range requests {
		l.as(l.secrets[everyScope], text)
	}
	calls := l.calls(t)
	if len(calls) != len(requests) || len(calls) < 30 {
		t.Fatalf("%d lines for %d calls", len(calls), len(requests))
	}
	for i, c := range calls {
		if resent := c.Result == "nonceSpent" && c.Transaction != ""; !slices.Contains(c.About, account) && !resent {
			t.Errorf("%s is logged as %+v", requests[i], c)
		}
	}
}

func TestAccessLogContainsNothingThatWasPlanted(t *testing.T) {
	const memo, reference, unknown, amount = "planted memo", "planted-reference", "planted_method", 987_654_321_987
	l := newLogged(t, nil)
	secret, stranger := l.secrets[everyScope], apikey.NewSecret()
	body := l.payment(0, amount)
	body.Memo, body.Op.(*ledger.Transfer).Legs[0].Reference = memo, reference
	raw, amountInHex := hexOf(l.signed(t, body).Raw), fmt.Sprintf("%x", uint64(amount))
	requests := []string{
		request(unknown), request(secret), `{"jsonrpc":"2.0","id":"` + memo + `","method":"ledger_status"}`, memo,
		request("ledger_sendRawTransaction", raw), request("eth_sendRawTransaction", raw), request("ledger_simulate", body),
		request("ledger_getHistory", map[string]any{"reference": reference}),
		request("eth_call", map[string]any{"to": bob, "value": "0x" + amountInHex, "data": fmt.Sprintf("0xa9059cbb%064x%064x", 1, uint64(amount))}),
	}
	for _, m := range l.Methods() {
		for _, planted := range []any{secret, memo, uint64(amount), map[string]any{"account": secret}} {
			requests = append(requests, request(m.Name, slices.Repeat([]any{planted}, len(m.Params))...))
		}
	}
	header := map[string]string{"Cookie": memo, "User-Agent": memo, "X-Forwarded-For": memo}
	for _, text := range requests {
		l.send("/key/"+secret+"?reference="+reference, text, header, "192.0.2.1:1")
	}
	l.send("/key/"+stranger, requests[0], header, "192.0.2.1:1")
	l.send("/"+secret, requests[0], header, "192.0.2.1:1")
	l.send("/", requests[0], map[string]string{"Origin": "https://planted.example"}, "192.0.2.1:1")
	if calls := l.calls(t); len(calls) != len(requests)+3 {
		t.Errorf("%d lines for %d calls", len(calls), len(requests)+3)
	}
	for _, planted := range []string{
		"planted", secret, stranger, apikey.HashOf(secret).String()[2:], apikey.HashOf(stranger).String()[2:],
		fmt.Sprint(uint64(amount)), amountInHex, raw[len(raw)-32:], hexOf([]byte("planted"))[2:],
	} {
		if strings.Contains(strings.ToLower(l.text.String()), strings.ToLower(planted)) {
			t.Errorf("the log contains %s", planted)
		}
	}
}

// In a bubble, a call that waited for the log would deadlock or let time pass.
func TestBlockedAccessLogDelaysNoCall(t *testing.T) {
	theContract(t) // outside the bubble
	synctest.Test(t, func(t *testing.T) {
		unread, blocked := io.Pipe()
		log := accesslog.New(accesslog.Options{Stream: blocked})
		access, secrets := keyed()
		h := newHarness(t, jsonrpc.Options{Access: access, AccessLog: log})
		time.Sleep(time.Second) // the first line is now being written
		began := time.Now()
		_, raw := h.rawTx(t, 0, 1)
		for _, text := range []string{request("ledger_getAccount", alice), request("ledger_sendRawTransaction", raw)} {
			if problem := outcome(t, h.as(secrets[everyScope], text)); problem != "" || time.Since(began) != 0 {
				t.Errorf("%s: %q after %s", text, problem, time.Since(began))
			}
		}
		unread.Close()
		log.Close()
		if err := h.Shutdown(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func TestAccessLogLimitsResentTransactionsAndRefusedCalls(t *testing.T) {
	theContract(t) // outside the bubble, in which the limit does not refill
	synctest.Test(t, func(t *testing.T) {
		const burst = 300
		l := newLogged(t, func(o *jsonrpc.Options) {
			o.MaxBatch = 1000
			o.Access.Keys = append(o.Access.Keys,
				apikey.Key{Name: "alice", Scopes: apikey.Read | apikey.Submit, Hash: apikey.HashOf("alice"), Binding: apikey.Bind(alice)},
				apikey.Key{Name: "slow", Scopes: apikey.Read, Hash: apikey.HashOf("slow"), Rate: 1, Burst: 1},
				apikey.Key{Name: "legs", Scopes: apikey.Submit, Hash: apikey.HashOf("legs"), Limits: apikey.Limits{LegRate: 1}})
		})
		flood := func(secret, call string) { l.as(secret, "["+strings.Repeat(call+",", 2*burst)+call+"]") }
		_, first := l.rawTx(t, 0, 1)
		_, second := l.rawTx(t, 1, 1)
		flood("alice", request("ledger_sendRawTransaction", first))
		flood("alice", request("eth_sendRawTransaction", first))
		l.as("alice", request("ledger_sendRawTransaction", second))
		_, third := l.rawTx(t, 2, 1)
		_, overTheRate := l.rawTx(t, 3, 1)
		l.as("legs", request("ledger_sendRawTransaction", third))
		flood("legs", request("ledger_sendRawTransaction", overTheRate))
		flood(l.secrets["read"], "1")
		l.as(l.secrets["read"], request("ledger_status"))
		for range 2 * burst {
			l.as("slow", request("ledger_status"))
		}
		lines := map[string]int{}
		for _, c := range l.calls(t) {
			lines[c.Key]++
		}
		if lines["alice"] != burst+2 || lines["read"] != burst+1 || lines["slow"] != burst+1 || lines["legs"] != burst+1 {
			t.Errorf("lines by key: %v", lines)
		}
		if err := l.Shutdown(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func TestAccessLogOmitsBytesThatIdentifyNothing(t *testing.T) {
	l := newLogged(t, nil)
	tx, raw := l.rawTx(t, 0, 1)
	private := crypto.Keccak256([]byte("a private key"))
	for _, text := range []string{
		request("ledger_sendRawTransaction", raw), request("ledger_getTransaction", tx.Hash),
		request("ledger_getTransaction", private), request("ledger_getReceipt", private), request("eth_getTransactionByHash", private),
		request("eth_getBlockByHash", private, false), request("ledger_getStateProof", hexOf(append([]byte("other/"), private[:]...))),
	} {
		l.as(l.secrets[everyScope], text)
	}
	if calls := l.calls(t); !slices.Contains(calls[1].About, tx.Hash.String()) || strings.Contains(l.text.String(), private.String()[:20]) {
		t.Error(&l.text)
	}
}

func TestAccessLogOmitsTheHashOfBytesThatAreNoTransaction(t *testing.T) {
	l := newLogged(t, nil)
	l.as(l.secrets[everyScope], request("eth_sendRawTransaction", crypto.Keccak256([]byte("a private key"))))
	if calls := l.calls(t); len(calls) != 1 || calls[0].Transaction != "" {
		t.Errorf("%+v", calls)
	}
}
