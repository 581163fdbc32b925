package rpc

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/eth"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// everyMethod and theDocument are built without a node, because building them calls no backend method.
var everyMethod, theDocument = func() ([]*jsonrpc.Method, []byte) {
	native := native.New(context.Background(), &memory{}, nil)
	methods := append(slices.Concat(native.Methods(), eth.New(&memory{}, native, "dev", 1, time.Now).Methods()), discoverMethod("dev"))
	document, err := json.Marshal(json.RawMessage(openRPCDocument))
	if err != nil {
		panic(err)
	}
	return methods, document
}()

func methodNamed(name string) *jsonrpc.Method { return jsonrpc.MethodIndex(everyMethod)[name] }

// wanted returns the description of the values that a method's parameter accepts.
func wanted(method string, i int) string { return methodNamed(method).Params[i].Expects }

// bareErrors reports whether a method's errors must omit the data object, which web3.py would mistake for a contract
// revert.
func bareErrors(method string) bool { return method == "eth_call" || method == "eth_estimateGas" }

// answer is a JSON-RPC response.
type answer struct {
	ID     json.RawMessage `json:"id"`
	Result json.RawMessage `json:"result"`
	Error  *answerError    `json:"error"`
}

type answerError struct {
	Code    int             `json:"code"`
	Message string          `json:"message"`
	RawData json.RawMessage `json:"data"`
	Data    wire.ErrorData  `json:"-"`
}

func readAnswer(t testing.TB, raw []byte) answer {
	t.Helper()
	var a answer
	if err := json.Unmarshal(raw, &a); err != nil {
		t.Fatalf("%v in the answer %q", err, raw)
	}
	if e := a.Error; e != nil && len(e.RawData) > 0 && e.RawData[0] == '"' {
		e.Data.Name = map[int]string{jsonrpc.CodeReverted: jsonrpc.KindReverted.Name, jsonrpc.CodeSyncTimeout: jsonrpc.KindSyncTimeout.Name}[e.Code]
	} else if e != nil && len(e.RawData) > 0 {
		if err := json.Unmarshal(e.RawData, &e.Data); err != nil {
			t.Fatalf("%v in the data of %s", err, raw)
		}
	}
	return a
}

// harness is a server backed by an in-memory node, with the OpenRPC contract that validates its responses.
type harness struct {
	*Server
	node     *memory
	contract *contract
	metrics  *prometheus.Registry
}

func newHarness(t testing.TB, o jsonrpc.Options) *harness {
	t.Helper()
	return newHarnessOf(t, o, newMemory(t))
}

// hang is the timeout for waits in tests. Only a failing test reaches it.
const hang = 5 * time.Minute

func newHarnessOf(t testing.TB, o jsonrpc.Options, node *memory) *harness {
	t.Helper()
	return newHarnessOver(t, o, node, node)
}

// newHarnessOver serves a backend that wraps a node. Its timeouts are long unless o or the test overrides them,
// because the machine may stall.
func newHarnessOver(t testing.TB, o jsonrpc.Options, node *memory, b Backend) *harness {
	t.Helper()
	o.WaitTimeout, o.ReadTimeout = cmp.Or(o.WaitTimeout, hang), cmp.Or(o.ReadTimeout, hang)
	for _, d := range []*time.Duration{
		&o.Timeouts.Queue, &o.Timeouts.Write, &o.Timeouts.Ping, &o.Timeouts.Silence, &o.Timeouts.Goodbye, &o.Timeouts.Notice,
	} {
		*d = cmp.Or(*d, hang)
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.NewTextHandler(io.Discard, nil))
	}
	registry := prometheus.NewRegistry()
	if o.Metrics == nil {
		o.Metrics = registry
	}
	s, err := NewServer(b, o)
	if err != nil {
		t.Fatal(err)
	}
	s.native.Progress = hang
	return &harness{s, node, theContract(t), registry}
}

// post sends a body without a network.
func (h *harness) post(body string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

func request(method string, params ...any) string {
	if params == nil {
		params = []any{}
	}
	raw, err := json.Marshal(map[string]any{"jsonrpc": "2.0", "id": 1, "method": method, "params": params})
	if err != nil {
		panic(err)
	}
	return string(raw)
}

// call calls a method, and validates the response against the OpenRPC document.
func (h *harness) call(t testing.TB, method string, params ...any) answer {
	t.Helper()
	w := h.post(request(method, params...))
	if w.Code != http.StatusOK {
		t.Fatalf("HTTP %d for %s", w.Code, method)
	}
	a := readAnswer(t, w.Body.Bytes())
	if string(a.ID) != "1" {
		t.Errorf("id %s in the answer to %s", a.ID, method)
	}
	h.contract.check(t, method, a)
	return a
}

// result calls a method that must succeed.
func (h *harness) result(t testing.TB, into any, method string, params ...any) {
	t.Helper()
	a := h.call(t, method, params...)
	if a.Error != nil {
		t.Fatalf("%s: %+v", method, *a.Error)
	}
	if err := json.Unmarshal(a.Result, into); err != nil {
		t.Fatalf("%s: %v in %s", method, err, a.Result)
	}
}

// refused calls a method, and checks that it fails with the given JSON-RPC error code and error name.
func (h *harness) refused(t testing.TB, code int, name, method string, params ...any) *answerError {
	t.Helper()
	a := h.call(t, method, params...)
	if a.Error == nil {
		t.Fatalf("%s%v: wanted the error %s, got %s", method, params, name, a.Result)
	}
	if bareErrors(method) && code != jsonrpc.CodeReverted {
		name = "" // these errors have no data object
	}
	if a.Error.Code != code || a.Error.Data.Name != name {
		t.Errorf("%s%v: wanted %d %s, got %d %s (%s)", method, params, code, name, a.Error.Code, a.Error.Data.Name, a.Error.Message)
	}
	return a.Error
}

// payment is a transfer of the settlement asset from alice to bob.
func (h *harness) payment(nonce uint64, amount uint64) ledger.Body {
	return ledger.Body{Sender: alice, Nonce: ledger.Nonce(nonce), Op: &ledger.Transfer{Legs: []ledger.Leg{
		{From: alice, To: bob, Asset: h.node.net.Settlement, Amount: ledger.NewAmount(amount), Reference: "inv-1"},
	}}}
}

// signed signs a transaction body with Alice's key.
func (h *harness) signed(t testing.TB, b ledger.Body) *ledger.Tx {
	t.Helper()
	tx, code := ledger.Sign(h.node.net, b, ledger.SchemeTypedData, aliceKey)
	if code != ledger.Applied {
		t.Fatal(code)
	}
	return tx
}

func hexOf(b []byte) string {
	text, err := wire.Bytes(b).MarshalText()
	if err != nil {
		panic(err)
	}
	return string(text)
}

// rawTx is a payment ready to be sent.
func (h *harness) rawTx(t testing.TB, nonce, amount uint64) (*ledger.Tx, string) {
	t.Helper()
	tx := h.signed(t, h.payment(nonce, amount))
	return tx, hexOf(tx.Raw)
}

func compactJSON(t testing.TB, raw []byte) string {
	t.Helper()
	var b bytes.Buffer
	if err := json.Compact(&b, raw); err != nil {
		t.Fatal(err)
	}
	return b.String()
}
