package rpc

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

const executionAPIs = "eth/testdata/execution-apis.json"

// ethereumResults has the result schemas from Ethereum's specification. This package's tests validate every response
// against them.
func ethereumResults(t testing.TB) map[string]*jsonschema.Schema {
	t.Helper()
	raw, err := os.ReadFile(executionAPIs)
	if err != nil {
		t.Fatal(err)
	}
	var shape struct{ Methods map[string]json.RawMessage }
	if err := json.Unmarshal(raw, &shape); err != nil {
		t.Fatal(err)
	}
	c := jsonschema.NewCompiler()
	c.DefaultDraft(jsonschema.Draft7)
	if err := c.AddResource("ethereum.json", parse(t, raw)); err != nil {
		t.Fatal(err)
	}
	out := map[string]*jsonschema.Schema{}
	for name := range shape.Methods {
		if out[name], err = c.Compile("ethereum.json#/methods/" + name); err != nil {
			t.Fatal(err)
		}
	}
	return out
}

// Each schema must also reject some value, or validation would prove nothing.
func TestEveryEthereumMethodHasAResultSchema(t *testing.T) {
	shapes := ethereumResults(t)
	for _, m := range everyMethod {
		if !jsonrpc.IsEthereum(m.Name) {
			continue
		}
		shape := shapes[m.Name]
		if shape == nil {
			t.Errorf("%s has no shape in %s", m.Name, executionAPIs)
			continue
		}
		for _, bad := range []string{`{"a":1}`, `7`, `"0x01z"`} {
			if shape.Validate(parse(t, []byte(bad))) == nil && !(m.Name == "web3_clientVersion" && strings.HasPrefix(bad, `"`)) {
				t.Errorf("%s may be %s", m.Name, bad)
			}
		}
		delete(shapes, m.Name)
	}
	for name := range shapes {
		if !strings.Contains(name, "Filter") && !strings.Contains(name, "ubscribe") {
			t.Errorf("%s has a shape and is not served", name)
		}
	}
}

func TestEthSchemasRejectMissingAndMalformedFields(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	h.sendEth(t, 0, 5)
	shapes := ethereumResults(t)
	for method, params := range map[string][]any{
		"eth_getBlockByNumber":                    {"0x1", true},
		"eth_getTransactionByBlockNumberAndIndex": {"0x1", "0x0"},
		"eth_getBlockReceipts":                    {"0x1"},
		"eth_getLogs":                             {map[string]any{"fromBlock": "0x1"}},
	} {
		answer := h.call(t, method, params...)
		text := string(answer.Result)
		if shapes[method].Validate(parse(t, []byte(text))) != nil {
			t.Fatalf("%s: %s", method, text)
		}
		for from, to := range map[string]string{
			`"blockNumber":"0x1"`: `"blockNumber":"0x01"`,
			`"number":"0x1"`:      `"number":1`,
			`"hash":"0x`:          `"hash":"`,
			`"logIndex":`:         `"index":`,
			`"status":"0x1"`:      `"status":"0x2"`,
		} {
			if bad := strings.Replace(text, from, to, 1); bad != text && shapes[method].Validate(parse(t, []byte(bad))) == nil {
				t.Errorf("%s may have %s", method, to)
			}
		}
	}
}
