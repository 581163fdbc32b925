package surface

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/test/compat/released"
)

// strictly lists the schema components in which released clients reject unknown fields, as client/proof does. OpenRPC
// objects with additionalProperties: false are treated the same way.
var strictly = []string{"ReceiptProof", "FullReceiptProof"}

// The current API is compatible with the latest release's OpenRPC document.
func TestJSONRPCSchemaStaysCompatibleWithTheLatestRelease(t *testing.T) {
	// The tests of package rpc check that this file matches the node's responses.
	now, err := os.ReadFile("../../../rpc/openrpc.json")
	if err != nil {
		t.Fatal(err)
	}
	old := Source(t, released.Latest(), "rpc/openrpc.json")
	Check(t, JSONRPC, compareOpenRPC(decode(t, string(old)), decode(t, string(now))))
}

func compareOpenRPC(old, now object) []string {
	c := &comparison{old: old, now: now, strict: strictly, closed: true, found: map[string][]string{}}
	var changes []string
	before, after := named(old["methods"]), named(now["methods"])
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if after[name] == nil {
			changes = append(changes, name+": the method is gone")
			continue
		}
		changes = append(changes, c.method(name, before[name], after[name])...)
	}
	// Notice is the schema of subscription notifications. No method returns it, so it needs a separate comparison.
	changes = append(changes, c.compare("Notice", in(old, "components", "schemas", "Notice"), in(now, "components", "schemas", "Notice"), received, false)...)
	errors, today := in(old, "components", "errors"), in(now, "components", "errors")
	for _, key := range slices.Sorted(maps.Keys(errors)) {
		was, is := in(errors, key), in(today, key)
		if was["code"] != is["code"] {
			changes = append(changes, fmt.Sprintf("error %s: its code was %v, and is %v", key, was["code"], is["code"]))
		}
		for _, name := range texts(in(was, "data")["names"]) {
			if !slices.Contains(texts(in(is, "data")["names"]), name) {
				changes = append(changes, fmt.Sprintf("error %s: its name %s is gone", key, name))
			}
		}
		changes = append(changes, c.compare("error "+key, in(was, "data")["schema"], in(is, "data")["schema"], received, false)...)
	}
	return unique(changes)
}

// method compares a method: parameters by their positions, the result, and the scope
// that an API key needs.
func (c *comparison) method(name string, old, now object) []string {
	var changes []string
	before, _ := old["params"].([]any)
	after, _ := now["params"].([]any)
	for i := range max(len(before), len(after)) {
		is := object{}
		if i < len(after) {
			is = after[i].(object)
		}
		place := fmt.Sprintf("%s(%v)", name, is["name"])
		if i >= len(before) {
			if is["required"] == true {
				changes = append(changes, place+": the parameter is new, and required")
			}
			continue
		}
		was := before[i].(object)
		if was["name"] != is["name"] {
			changes = append(changes, fmt.Sprintf("%s: parameter %d was %v, and is %v", name, i+1, was["name"], written(is["name"])))
			continue
		}
		if is["required"] == true && was["required"] != true {
			changes = append(changes, place+": the parameter was optional, and is required")
		}
		changes = append(changes, c.compare(place, was["schema"], is["schema"], sent, false)...)
	}
	changes = append(changes, c.compare(name+" answers", in(old, "result")["schema"], in(now, "result")["schema"], received, false)...)
	if scope := now["x-scope"]; scope != old["x-scope"] {
		changes = append(changes, fmt.Sprintf("%s: the scope that a key needs was %v, and is %v", name, old["x-scope"], scope))
	}
	return changes
}

// named indexes the items of a list by name.
func named(list any) map[string]object {
	found := map[string]object{}
	values, _ := list.([]any)
	for _, v := range values {
		o := v.(object)
		name, _ := o["name"].(string)
		if where, has := o["in"].(string); has { // an OpenAPI parameter
			name = where + " " + name
		}
		found[name] = o
	}
	return found
}

// unique removes duplicates, which arise because a component is compared at each use.
func unique(changes []string) []string {
	slices.Sort(changes)
	return slices.Compact(changes)
}

// The current API is compatible with the latest release's OpenAPI document.
func TestRESTSchemaStaysCompatibleWithTheLatestRelease(t *testing.T) {
	now := api.New(api.Options{Version: "dev"}).Document()
	old := baseline(t, released.Latest(), "openapi.json")
	Check(t, REST, compareOpenAPI(decode(t, string(old)), decode(t, string(now))))
}

func compareOpenAPI(old, now object) []string {
	c := &comparison{old: old, now: now, strict: strictly, found: map[string][]string{}}
	var changes []string
	for _, path := range slices.Sorted(maps.Keys(in(old, "paths"))) {
		for method := range in(old, "paths", path) {
			was, is := in(old, "paths", path, method), in(now, "paths", path, method)
			name := strings.ToUpper(method) + " " + path
			if is == nil {
				changes = append(changes, name+": the route is gone")
				continue
			}
			changes = append(changes, c.operation(name, was, is)...)
		}
	}
	return unique(changes)
}

func (c *comparison) operation(name string, old, now object) []string {
	var changes []string
	before, after := named(old["parameters"]), named(now["parameters"])
	for _, key := range slices.Sorted(maps.Keys(before)) {
		was, is := before[key], after[key]
		if is == nil {
			changes = append(changes, fmt.Sprintf("%s: the parameter %s is gone", name, key))
			continue
		}
		if is["required"] == true && was["required"] != true {
			changes = append(changes, fmt.Sprintf("%s: the parameter %s was optional, and is required", name, key))
		}
		if written([]any{was["style"], was["explode"], in(was, "schema")["default"]}) !=
			written([]any{is["style"], is["explode"], in(is, "schema")["default"]}) {
			changes = append(changes, fmt.Sprintf("%s: the parameter %s has another form or default", name, key))
		}
		changes = append(changes, c.compare(fmt.Sprintf("%s: %s", name, key), was["schema"], is["schema"], sent, false)...)
	}
	for _, key := range slices.Sorted(maps.Keys(after)) {
		if before[key] == nil && after[key]["required"] == true {
			changes = append(changes, fmt.Sprintf("%s: the parameter %s is new, and required", name, key))
		}
	}
	for _, status := range slices.Sorted(maps.Keys(in(old, "responses"))) {
		was, is := in(old, "responses", status), in(now, "responses", status)
		for _, kind := range slices.Sorted(maps.Keys(in(was, "content"))) {
			place := fmt.Sprintf("%s answers %s %s", name, status, kind)
			if in(is, "content", kind) == nil {
				changes = append(changes, place+": it is gone")
				continue
			}
			changes = append(changes, c.compare(place, in(was, "content", kind)["schema"], in(is, "content", kind)["schema"], received, false)...)
		}
		for _, header := range slices.Sorted(maps.Keys(in(was, "headers"))) {
			if in(is, "headers", header) == nil {
				changes = append(changes, fmt.Sprintf("%s answers %s: the header %s is gone", name, status, header))
			}
		}
	}
	return changes
}

func TestBreakingAPIDocumentChangesAreDetected(t *testing.T) {
	const rpc = `{"methods":[{"name":"a","params":[{"name":"x","required":true,"schema":{}},{"name":"y","schema":{}}],` +
		`"result":{"schema":{"type":"string"}},"x-scope":"read"}],
		"components":{"schemas":{"Notice":{"type":"string"}},"errors":{"E":{"code":-1,"data":{"schema":{},"names":["n","m"]}}}}}`
	const rest = `{"paths":{"/a":{"get":{"parameters":[{"name":"q","in":"query","schema":{"type":"string"}}],
		"responses":{"200":{"headers":{"H":{}},"content":{"application/json":{"schema":{"type":"string"}}}}}}}}}`
	for _, c := range []struct{ document, from, to, want string }{
		{rpc, `"name":"a"`, `"name":"b"`, "a: the method is gone"},
		{rpc, `{"name":"y","schema":{}}`, `{"name":"y","schema":{}},{"name":"z","schema":{}}`, ""},
		{rpc, `{"name":"y","schema":{}}`, `{"name":"y","schema":{}},{"name":"z","required":true,"schema":{}}`, "a(z): the parameter is new, and required"},
		{rpc, `{"name":"y","schema":{}}`, `{"name":"y","required":true,"schema":{}}`, "a(y): the parameter was optional, and is required"},
		{rpc, `,{"name":"y","schema":{}}`, ``, "a: parameter 2 was y, and is anything"},
		{rpc, `"name":"x"`, `"name":"y"`, `a: parameter 1 was x, and is "y"`},
		{
			rpc,
			`{"name":"x","required":true,"schema":{}}`,
			`{"name":"x","required":true,"schema":{"type":"string"}}`,
			`a(x): type was anything, and is "string"`,
		},
		{rpc, `"result":{"schema":{"type":"string"}}`, `"result":{"schema":{"type":"integer"}}`, `a answers: type was "string", and is "integer"`},
		{rpc, `"x-scope":"read"`, `"x-scope":"admin"`, "a: the scope that a key needs was read, and is admin"},
		{rpc, `"Notice":{"type":"string"}`, `"Notice":{"type":"integer"}`, `Notice: type was "string", and is "integer"`},
		{rpc, `"code":-1`, `"code":-2`, "error E: its code was -1, and is -2"},
		{rpc, `["n","m"]`, `["m","o"]`, "error E: its name n is gone"},
		{rest, `"/a"`, `"/b"`, "GET /a: the route is gone"},
		{rest, `"name":"q"`, `"name":"r"`, "GET /a: the parameter query q is gone"},
		{rest, `{"name":"q"`, `{"name":"r","in":"query"},{"name":"q"`, ""},
		{rest, `{"name":"q"`, `{"name":"r","in":"query","required":true},{"name":"q"`, "GET /a: the parameter query r is new, and required"},
		{rest, `"in":"query",`, `"in":"query","required":true,`, "GET /a: the parameter query q was optional, and is required"},
		{rest, `"schema":{"type":"string"}}],`, `"schema":{"type":"string","default":"z"}}],`, "GET /a: the parameter query q has another form or default"},
		{rest, `"schema":{"type":"string"}}],`, `"schema":{"type":"string","maxLength":2}}],`, "GET /a: query q: maxLength was anything, and is 2"},
		{rest, `application/json`, `text/html`, "GET /a answers 200 application/json: it is gone"},
		{rest, `"H"`, `"I"`, "GET /a answers 200: the header H is gone"},
		{
			rest,
			`{"schema":{"type":"string"}}}}}}}}}`,
			`{"schema":{"type":"integer"}}}}}}}}}`,
			`GET /a answers 200 application/json: type was "string", and is "integer"`,
		},
	} {
		changed := strings.Replace(c.document, c.from, c.to, 1)
		if changed == c.document {
			t.Fatalf("%s: nothing to change", c.from)
		}
		compare := compareOpenRPC
		if c.document == rest {
			compare = compareOpenAPI
		}
		if got := strings.Join(compare(decode(t, c.document), decode(t, changed)), "\n"); got != c.want {
			t.Errorf("%s in place of %s: got %q, want %q", c.to, c.from, got, c.want)
		}
	}
}
