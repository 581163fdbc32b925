//go:build long && !race

package rpc

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/internal/alloctest"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

var oversizedBytes = flag.Int("oversized-bytes", 128<<10, "the size of the overlong values in TestOversized…")

// paramSchema is the part of a JSON schema from which requests are derived.
type paramSchema struct {
	Ref          string `json:"$ref"`
	Type         any
	Pattern      string
	Enum         []json.RawMessage
	MaxItems     int
	Items        *paramSchema
	Properties   map[string]*paramSchema
	Required     []string
	OneOf, AnyOf []*paramSchema
}

// requestSource derives requests from the OpenRPC document.
type requestSource struct {
	Methods []struct {
		Name   string
		Params []struct{ Schema *paramSchema }
	}
	Components struct{ Schemas map[string]*paramSchema }

	varied map[*paramSchema]bool
}

func (d *requestSource) resolve(s *paramSchema) *paramSchema {
	return cmp.Or(d.Components.Schemas[path.Base(s.Ref)], s)
}

// example returns a small value that matches s.
func (d *requestSource) example(s *paramSchema) string {
	s = d.resolve(s)
	switch choices := slices.Concat(s.OneOf, s.AnyOf); {
	case s.Enum != nil:
		return string(s.Enum[0])
	case s.Type == "object":
		return d.object(s, "", "")
	case choices != nil:
		return d.example(choices[0])
	case s.Type == "array":
		return "[" + d.example(s.Items) + "]"
	case s.Type == "string":
		hex := strings.Repeat("1", 130)
		texts := []string{"1", "latest", "0x1", hex[:40], "0x" + hex[:40], "0x" + hex[:64], "0x" + hex}
		return `"` + texts[max(0, slices.IndexFunc(texts, regexp.MustCompile(s.Pattern).MatchString))] + `"`
	}
	return cmp.Or(map[any]string{"boolean": "true", "null": "null"}[s.Type], "1")
}

// object returns an example in which the named field, if any, has the given value.
func (d *requestSource) object(s *paramSchema, name, value string) string {
	var fields []string
	required := s.Required
	if len(s.OneOf) > 0 && !slices.ContainsFunc(s.OneOf, func(c *paramSchema) bool { return slices.Contains(c.Required, name) }) {
		required = slices.Concat(required, s.OneOf[0].Required)
	}
	for _, other := range required {
		if other != name {
			fields = append(fields, `"`+other+`":`+d.example(s.Properties[other]))
		}
	}
	if name != "" {
		fields = append(fields, `"`+name+`":`+value)
	}
	return "{" + strings.Join(fields, ",") + "}"
}

func listOf(item string, n int, last string) string {
	return "[" + strings.Repeat(item+",", n-1) + last + "]"
}

func overlongList(item string) string { return listOf(item, *oversizedBytes/(len(item)+1), item) }

// overlongValues returns one or two overlong values of each JSON type.
func overlongValues() []string {
	var object strings.Builder
	for i := 0; object.Len() < *oversizedBytes; i++ {
		fmt.Fprintf(&object, `"%x":1,`, i)
	}
	digits := strings.Repeat("1", *oversizedBytes)
	return []string{
		overlongList("1"), "{" + object.String() + `"":1}`, digits, `"0x` + digits + `"`, `"\n` + strings.Repeat("<", *oversizedBytes) + `"`,
	}
}

// slot marks the position of the varied value in a request.
const slot = "\x00"

// vary calls try for each position in a value of the schema s. It descends into each schema only once.
func (d *requestSource) vary(s *paramSchema, request string, try func(request string, s *paramSchema)) {
	s = d.resolve(s)
	try(request, s)
	descend := func(inner *paramSchema, text string) {
		if inner = d.resolve(inner); !d.varied[inner] && inner.Type != "integer" {
			d.varied[inner] = true
			d.vary(inner, strings.Replace(request, slot, text, 1), try)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		descend(s.Properties[name], d.object(s, name, slot))
	}
	if s.Items != nil {
		descend(s.Items, "["+slot+"]")
	}
	if s.Properties == nil {
		for _, choice := range slices.Concat(s.OneOf, s.AnyOf) {
			descend(choice, slot)
		}
	}
}

// refusedCheaply substitutes value for the placeholder in request, and sends the request. If the server rejects it,
// refusedCheaply checks that the server did not allocate too much memory.
func (h *harness) refusedCheaply(t *testing.T, request, value string) (response string) {
	t.Helper()
	r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(strings.Replace(request, slot, value, 1)))
	r.Header.Set("Content-Type", "application/json")
	got := alloctest.Serve(h, r)
	if !strings.Contains(got.Start, `"result"`) && got.Excess > 0 || strings.Contains(got.Start, jsonrpc.KindInternal.Meaning) {
		t.Errorf("%d bytes too many for %.20s (%d bytes) in %q: %s", got.Excess, value, len(value), request, got.Start)
	}
	return got.Start
}

func TestOversizedParametersAreRejectedWithLittleAllocation(t *testing.T) {
	g := memoryGenesis()
	g.Protocol = 3 // this version supports every operation that has a length-limited list
	h, d := newHarnessOf(t, jsonrpc.Options{}, newMemoryOf(t, g)), requestSource{varied: map[*paramSchema]bool{}}
	if err := json.Unmarshal(theDocument, &d); err != nil {
		t.Fatal(err)
	}
	overlong, lists := overlongValues(), 0
	overLimit := regexp.MustCompile(`its length limit|more than \d|too long`)
	tried := map[*paramSchema]bool{}
	try := func(request string, s *paramSchema) {
		if tried[s] { // this schema was already tested with another method
			if s.Items != nil || strings.Count(request, "{") == 1 {
				h.refusedCheaply(t, request, overlong[0])
			}
			return
		}
		tried[s] = true
		for _, value := range overlong {
			h.refusedCheaply(t, request, value)
		}
		if s.Items == nil {
			return
		}
		item := d.example(s.Items)
		for _, item := range []string{item, "{}", "[]", `""`, "null"} {
			h.refusedCheaply(t, request, overlongList(item))
		}
		if s.MaxItems == 0 {
			return
		}
		lists++
		h.refusedCheaply(t, request, listOf(item, s.MaxItems, "true"))
		for extra := range 3 {
			if got := h.refusedCheaply(t, request, listOf(item, s.MaxItems+extra, item)); overLimit.MatchString(got) != (extra > 0) {
				t.Errorf("%d items in %q: %s", s.MaxItems+extra, request, got)
			}
		}
	}
	for _, m := range d.Methods {
		clear(d.varied)
		for i, p := range m.Params {
			var params []string
			for _, other := range m.Params {
				params = append(params, d.example(other.Schema))
			}
			params[i] = slot
			d.vary(p.Schema, `{"jsonrpc":"2.0","id":1,"method":"`+m.Name+`","params":[`+strings.Join(params, ",")+`]}`, try)
		}
	}
	if lists < 12 {
		t.Errorf("only %d lists were varied", lists)
	}
}

// This test puts oversized values in fields that the OpenRPC document does not describe, such as id and method.
func TestOversizedJSONRPCFieldsAreRejectedWithLittleAllocation(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	values := append(overlongValues(), overlongList("1")+"x")
	for _, item := range []string{"1", "{}", request("unknown")} {
		values = append(values, listOf(item, 1000, item), listOf(item, 1001, item), listOf(item, 30_000, item))
	}
	const call = `{"jsonrpc":"2.0","id":1,"method":`
	for _, request := range []string{
		slot, `{"id":` + slot + `}`, call + slot + `}`, call + `"eth_chainId","params":` + slot + `}`,
		call + `"eth_call","params":[{"blobVersionedHashes":` + slot + `}]}`, call + `"eth_call","params":[{"authorizationList":` + slot + `}]}`,
	} {
		for _, value := range values {
			if got := h.refusedCheaply(t, request, value); strings.Contains(got, `"result"`) {
				t.Errorf("%.20s in %q: %s", value, request, got)
			}
		}
	}
}

// If a list is too long and also has a malformed item, the error reports the malformed item.
func TestOversizedListsReportMalformedItems(t *testing.T) {
	h, address := newHarness(t, jsonrpc.Options{}), `"`+alice.String()+`"`
	leg := `{"from":` + address + `,"to":` + address + `,"asset":` + address + `,"amount":"1"}`
	request := `{"jsonrpc":"2.0","id":1,"method":"ledger_typedData","params":[{"sender":` + address +
		`,"nonce":0,"transfer":{"legs":` + slot + `}}]}`
	n := max(5000, *oversizedBytes/(len(leg)+1))
	malformed := fmt.Sprintf("legs[%d]", n-1)
	for last, want := range map[string]string{leg: "its length limit", "1": malformed, strings.Replace(leg, `"1"`, `"x"`, 1): malformed} {
		if got := h.refusedCheaply(t, request, listOf(leg, n, last)); !strings.Contains(got, want) {
			t.Errorf("with %s last: %s", last, got)
		}
	}
	h.refusedCheaply(t, request, overlongList(address))
}
