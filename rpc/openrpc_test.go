package rpc

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/openrpc"
)

var update = flag.Bool("update", false, "rewrite the generated files")

// golden compares got with a file, or rewrites the file.
func golden(t *testing.T, path string, got []byte) {
	t.Helper()
	if *update {
		if err := os.WriteFile(path, got, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got, want) {
		t.Errorf("%s is not what the code generates: look at the difference, then run go test ./rpc -update", path)
	}
}

func testDocument(t testing.TB) []byte {
	t.Helper()
	document, err := openrpc.Document(everyMethod, "dev")
	if err != nil {
		t.Fatal(err)
	}
	return document
}

func TestOpenRPCDocumentMatchesGoldenFile(t *testing.T) {
	golden(t, "openrpc.json", append(testDocument(t), '\n'))
}

func TestRPCDiscoverReturnsTheGeneratedOpenRPCDocument(t *testing.T) {
	if *update {
		t.Skip("this binary embeds the previous document")
	}
	for _, version := range []string{"dev", "v1.2.3", `"<\é`} {
		generated, err := openrpc.Document(everyMethod, version)
		if err == nil {
			generated, err = json.Marshal(json.RawMessage(generated))
		}
		if err != nil {
			t.Fatal(err)
		}
		if got, err := discoverMethod(version).Handle(t.Context(), nil); err != nil || !bytes.Equal(got.(jsonrpc.RawResult), generated) {
			t.Errorf("version %s: rpc.discover differs from the generated document (error: %v)", version, err)
		}
	}
}

// parse decodes JSON into the form that the schema library expects.
func parse(t testing.TB, raw []byte) any {
	t.Helper()
	v, err := jsonschema.UnmarshalJSON(bytes.NewReader(raw))
	if err != nil {
		t.Fatalf("%v in %s", err, raw)
	}
	return v
}

func metaSchema(t testing.TB) *jsonschema.Schema {
	t.Helper()
	c := jsonschema.NewCompiler()
	c.DefaultDraft(jsonschema.Draft7)
	add := func(path string, urls ...string) {
		raw, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, url := range urls {
			schema := parse(t, raw).(map[string]any)
			delete(schema, "$schema") // the meta-schema refers to itself
			delete(schema, "$id")
			if err := c.AddResource(url, schema); err != nil {
				t.Fatal(err)
			}
		}
	}
	add("testdata/json-schema-meta-schema.json", "https://meta.json-schema.tools", "https://meta.json-schema.tools/")
	add("testdata/openrpc-meta-schema.json", "https://meta.open-rpc.org/")
	s, err := c.Compile("https://meta.open-rpc.org/")
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestOpenRPCDocumentFollowsTheSpecification(t *testing.T) {
	meta := metaSchema(t)
	document := testDocument(t)
	if err := meta.Validate(parse(t, document)); err != nil {
		t.Fatalf("%#v", err)
	}
	for _, corruption := range []struct{ name, from, to string }{
		{"no name of a method", `"name": "ledger_status"`, `"title": "ledger_status"`},
		{"a version that is none", `"openrpc": "1.3.2"`, `"openrpc": "9.9"`},
		{"an unknown type", `"type": "integer"`, `"type": "whole"`},
		{"a code that is no number", `"code": -32602`, `"code": "-32602"`},
		{"a strange member", `"paramStructure"`, `"paramOrder"`},
	} {
		bad := bytes.Replace(document, []byte(corruption.from), []byte(corruption.to), 1)
		if bytes.Equal(bad, document) {
			t.Fatalf("%s: nothing to corrupt", corruption.name)
		}
		if meta.Validate(parse(t, bad)) == nil {
			t.Errorf("%s: the schema accepts it, so it proves nothing", corruption.name)
		}
	}
}

func TestEveryMethodIsServedUnderAUniqueName(t *testing.T) {
	names := map[string]bool{}
	for _, m := range everyMethod {
		if m.Handle == nil || names[m.Name] {
			t.Errorf("%s has no handler, or two", m.Name)
		}
		names[m.Name] = true
	}
}

// Parameters are positional, so only trailing ones can be omitted.
func TestOptionalParametersComeLast(t *testing.T) {
	for _, m := range everyMethod {
		if !slices.IsSortedFunc(m.Params, func(a, b jsonrpc.Param) int {
			switch {
			case a.Required == b.Required:
				return 0
			case a.Required:
				return -1
			}
			return 1
		}) {
			t.Errorf("%s: %s", m.Name, m.Signature())
		}
	}
}

// Each error name has one code. The exception is rateLimited, for which Ethereum methods use the code that their
// libraries retry.
func TestErrorNamesAreUnique(t *testing.T) {
	names := openrpc.ErrorNames()
	slices.Sort(names)
	if len(slices.Compact(slices.Clone(names))) != len(names) {
		t.Errorf("a name twice in %q", names)
	}
	for _, k := range jsonrpc.ErrorKinds {
		if bad := []int{-1, -32603, -32005, -32007}; slices.Contains(bad, k.Code) && k != jsonrpc.KindEthRate && k != jsonrpc.KindEthBusy {
			t.Errorf("%s has the code %d, which clients retry", k.Name, k.Code)
		}
	}
}

// contract validates responses against the OpenRPC document, and also rejects undocumented fields.
type contract struct {
	results map[string]*jsonschema.Schema
	params  map[string][]*jsonschema.Schema
	data    *jsonschema.Schema
	// ethereum has the result schemas from Ethereum's specification.
	ethereum map[string]*jsonschema.Schema
	bytes    *jsonschema.Schema // the schema of hex error data, which some Ethereum methods return
	codes    map[string][]int
	names    map[int][]string
}

// closeObjects adds additionalProperties false to every object with properties.
func closeObjects(v any) {
	switch v := v.(type) {
	case map[string]any:
		if v["type"] == "object" && v["properties"] != nil {
			v["additionalProperties"] = false
		}
		for _, inner := range v {
			closeObjects(inner)
		}
	case []any:
		for _, inner := range v {
			closeObjects(inner)
		}
	}
}

// compiled caches the contract, which is slow to compile.
var compiled struct {
	sync.Once
	*contract
}

func theContract(t testing.TB) *contract {
	t.Helper()
	compiled.Do(func() { compiled.contract = newContract(t) })
	return compiled.contract
}

func newContract(t testing.TB) *contract {
	t.Helper()
	raw := testDocument(t)
	var shape struct {
		Methods []struct {
			Name   string
			Params []struct{ Name string }
			Errors []map[string]string
		}
		Components struct {
			Errors map[string]struct {
				Code int
				Data struct{ Names []string }
			}
		}
	}
	if err := json.Unmarshal(raw, &shape); err != nil {
		t.Fatal(err)
	}
	document := parse(t, raw)
	closeObjects(document)
	c := jsonschema.NewCompiler()
	c.DefaultDraft(jsonschema.Draft7)
	if err := c.AddResource("doc.json", document); err != nil {
		t.Fatal(err)
	}
	compile := func(path string) *jsonschema.Schema {
		s, err := c.Compile("doc.json#" + path)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	out := &contract{
		results: map[string]*jsonschema.Schema{}, params: map[string][]*jsonschema.Schema{},
		data: compile("/components/schemas/ErrorData"), bytes: compile("/components/schemas/Bytes"), codes: map[string][]int{}, names: map[int][]string{},
	}
	out.ethereum = ethereumResults(t)
	for _, e := range shape.Components.Errors {
		out.names[e.Code] = e.Data.Names
	}
	for i, m := range shape.Methods {
		at := "/methods/" + strconv.Itoa(i)
		out.results[m.Name] = compile(at + "/result/schema")
		for j := range m.Params {
			out.params[m.Name] = append(out.params[m.Name], compile(at+"/params/"+strconv.Itoa(j)+"/schema"))
		}
		for _, e := range m.Errors {
			out.codes[m.Name] = append(out.codes[m.Name], shape.Components.Errors[strings.TrimPrefix(e["$ref"], "#/components/errors/")].Code)
		}
	}
	return out
}

// check validates one response of a method.
func (c *contract) check(t testing.TB, method string, a answer) {
	t.Helper()
	if a.Error == nil {
		if s := c.ethereum[method]; s != nil {
			if err := s.Validate(parse(t, a.Result)); err != nil {
				t.Errorf("%s: the result is not what execution-apis says: %v\n%s", method, err, a.Result)
			}
		}
		if err := c.results[method].Validate(parse(t, a.Result)); err != nil {
			t.Errorf("%s: the result is not what the document says: %v\n%s", method, err, a.Result)
		}
		return
	}
	c.checkError(t, method, a)
}

func (c *contract) checkError(t testing.TB, method string, a answer) {
	t.Helper()
	e := a.Error
	if bareErrors(method) && e.Code != jsonrpc.CodeReverted {
		if len(e.RawData) > 0 || !slices.Contains(c.codes[method], e.Code) {
			t.Errorf("%s: the error %d has the data %s", method, e.Code, e.RawData)
		}
		return
	}
	schema := c.data
	if e.Code == jsonrpc.CodeReverted || e.Code == jsonrpc.CodeSyncTimeout {
		schema = c.bytes
	}
	if err := schema.Validate(parse(t, e.RawData)); err != nil {
		t.Errorf("%s: the error's data is not what the document says: %v\n%s", method, err, e.RawData)
	}
	if c.results[method] == nil { // the request did not name a known method
		return
	}
	if !slices.Contains(c.codes[method], e.Code) {
		t.Errorf("%s: the document does not have the code %d (%s)", method, e.Code, e.Message)
	}
	if !slices.Contains(c.names[e.Code], e.Data.Name) {
		t.Errorf("%s: the document does not have the name %q for %d", method, e.Data.Name, e.Code)
	}
}
