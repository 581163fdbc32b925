//go:build long && !race

package rpc

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/internal/alloctest"
	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// overlongTransactions returns raw transactions near the maximum size. Each fills one list field with minimal items.
func overlongTransactions(net *ledger.Network) map[string][]byte {
	raws := map[string][]byte{
		"signatures": ledger.EncodeNative(net, &ledger.Body{Op: new(ledger.Transfer)}, make([]ledger.Signature, 7000)),
	}
	add := func(name string, operation func(n int) ledger.Operation) {
		with := func(n int) []byte { return ledger.EncodeNative(net, &ledger.Body{Op: operation(n)}, nil) }
		raws[name] = with((ledger.MaxTxBytes - 200) / (len(with(101)) - len(with(100))))
	}
	add("legs", func(n int) ledger.Operation { return &ledger.Transfer{Legs: make([]ledger.Leg, n)} })
	add("debits", func(n int) ledger.Operation { return &ledger.TransferFrom{Legs: make([]ledger.Leg, n)} })
	add("captures", func(n int) ledger.Operation { return &ledger.Settle{Captures: make([]ledger.Capture, n)} })
	add("holds", func(n int) ledger.Operation { return &ledger.Settle{Holds: make([]ledger.Hold, n)} })
	add("keys", func(n int) ledger.Operation { return &ledger.SetKeys{Keys: make([]ledger.Key, n)} })
	add("nodes", func(n int) ledger.Operation { return &ledger.SetNodes{NodeIDs: make(ledger.NodeIDs, n)} })
	for _, kind := range ledger.ActionKinds() {
		add(kind.String(), func(n int) ledger.Operation {
			return &ledger.Propose{Actions: slices.Repeat(ledger.ActionList{ledger.NewAction(kind)}, n)}
		})
	}
	return raws
}

func TestOversizedRawTransactionsAreRejectedWithLittleAllocation(t *testing.T) {
	k := restrictedBank(t, jsonrpc.Options{}, func(key *apikey.Key) { key.LegRate = 1000 })
	next := newSuccessor(t, newMemory(t))
	onSuccessor := newHarnessOver(t, k.options, next.memory, next)
	keys := map[string]string{"unbound": k.secrets[alice], "bound": k.secrets[bob]}
	check := func(h *harness, method, key, name string, raw []byte, want ledger.Code) {
		r := httptest.NewRequest(http.MethodPost, "/key/"+keys[key], strings.NewReader(request(method, wire.Bytes(raw))))
		r.Header.Set("Content-Type", "application/json")
		got := alloctest.Serve(h, r)
		if got.Excess > 0 || !strings.Contains(got.Start, `"`+want.String()+`"`) {
			t.Errorf("%s, %s key, %s: want %s, got an excess of %d bytes and %s", method, key, name, want, got.Excess, got.Start)
		}
	}
	raws := overlongTransactions(k.node.net)
	for name, raw := range raws {
		check(k.harness, "eth_sendRawTransaction", "bound", name, raw, ledger.CodeLimitExceeded)
	}
	const name = "scheduleUpgrade" // decoding this action allocates the most memory per input byte
	for _, m := range k.Methods() {
		if m.Scope != apikey.Submit || m.Name == "ledger_sendTransaction" {
			continue
		}
		for key := range keys {
			check(k.harness, m.Name, key, name, raws[name], ledger.CodeLimitExceeded)
			check(k.harness, m.Name, key, name, append(raws[name], 0), ledger.CodeMalformed)
		}
		check(onSuccessor, m.Name, "bound", name, raws[name], ledger.CodeWrongNetwork)
	}
}

// corruptions returns an item, and copies in which one token is replaced or one field is missing or repeated.
func corruptions(item string) []string {
	out := []string{item, "1", "null", "{}", "[]", `""`, `{"cancelUpgrade":{},"pauseAsset":{"asset":"` + alice.String() + `"}}`}
	replace := func(pattern string, texts ...string) {
		for _, at := range regexp.MustCompile(pattern).FindAllStringIndex(item, -1) {
			for _, text := range texts {
				out = append(out, item[:at[0]]+strings.ReplaceAll(text, slot, item[at[0]:at[1]])+item[at[1]:])
			}
		}
	}
	const token = `("\w*"|\d+|\[\]|\{\})`
	replace(token, "null", "-1", `"x"`, `"\ud800"`, `{"x":1}`, "[null]")
	replace(`,?"\w+":`+token, "", slot+slot)
	return slices.DeleteFunc(out, func(text string) bool { return !json.Valid([]byte(text)) })
}

// If the ledger's decoder finds a malformed field, the server must report that field. Otherwise, it must report that the
// list is too long.
func TestOversizedListErrorDoesNotHideAMalformedField(t *testing.T) {
	h, address := newHarness(t, jsonrpc.Options{}), `"`+alice.String()+`"`
	check := func(operation, value string) {
		t.Helper()
		body := `{"sender":` + address + `,"nonce":0,` + strings.Replace(operation, slot, value, 1) + `}`
		got := h.refusedCheaply(t, `{"jsonrpc":"2.0","id":1,"method":"ledger_typedData","params":[`+slot+`]}`, body)
		want := "its length limit"
		if e, malformed := errors.AsType[*jsonfile.Error](new(ledger.Body).UnmarshalJSON([]byte(body))); malformed {
			want = "is invalid: " + e.Path
		}
		if !strings.Contains(got, want) {
			t.Errorf("…%s: want %q, got %s", body[len(body)-200:], want, got)
		}
	}
	try := func(operation, filler, item string) {
		t.Helper()
		check(operation, overlongList(item))
		for _, last := range corruptions(item) {
			check(operation, listOf(filler, 70, last))
		}
	}
	text := func(v any) string {
		out, err := json.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		return string(out)
	}
	const shortest = `{"cancelUpgrade":{}}`
	key, node := text(ledger.Key{}), text(ledger.NodeID{1})
	try(`"setKeys":{"threshold":1,"keys":`+slot+`}`, key, key)
	try(`"setNodes":{"nodeIds":`+slot+`}`, node, node)
	propose := `"propose":` + strings.Replace(text(ledger.Propose{}), "[]", slot, 1)
	for _, kind := range ledger.AllActionKinds() {
		action := text(map[string]any{kind.String(): ledger.NewAction(kind)})
		try(propose, shortest, action)
		for name, item := range map[string]string{`"nodeIds":`: node, `"roles":`: `"issuer"`} {
			if nested := strings.Replace(action, name+"[]", name+slot, 1); nested != action {
				for _, list := range []string{overlongList(item), overlongList("1"), listOf(item, 70, `"x"`)} {
					check(strings.Replace(propose, slot, listOf(shortest, 1, nested), 1), list)
					check(strings.Replace(propose, slot, listOf(shortest, 70, nested), 1), list)
				}
			}
		}
	}
	check(`"setNodes":{"nodeIds":[]},"memo":`+slot, `"`+strings.Repeat("a", 20_000)+`\ud800"`)
}
