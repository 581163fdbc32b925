package api

import (
	"bytes"
	"cmp"
	"encoding/json"
	"log/slog"
	"maps"
	"mime"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/query"
)

// document has the parts of the OpenAPI document that the tests use.
type document struct {
	OpenAPI string
	Paths   map[string]struct {
		Get *struct {
			OperationID string
			Summary     string
			Tags        []string
			Parameters  []parameter
			Responses   map[string]struct {
				Content map[string]json.RawMessage
			}
		}
	}
}

type parameter struct {
	Name, In string
	Required bool
	Schema   struct {
		Type    string
		Pattern string
		Enum    []any
		Minimum *float64
		Maximum *float64
	}
}

// harness serves the API over a small ledger, and validates responses against the OpenAPI document.
type harness struct {
	*API
	mempool  explorertest.Mempool
	known    indextest.Known
	node     *prover
	document document
	compiler *jsonschema.Compiler
}

func newHarness(t *testing.T) (*harness, indextest.Hostile) {
	index := indextest.HostileIn(t, explorertest.SQLite(t))
	return harnessOf(t, index.Reader, index.Known), index
}

// eachHarness runs an API test on each database backend. The indexed chain contains malicious text and extreme amounts.
func eachHarness(t *testing.T, test func(*testing.T, *harness)) {
	indextest.Each(t, func(t *testing.T, index indextest.Hostile) { test(t, harnessOf(t, index.Reader, index.Known)) })
}

func harnessOf(t *testing.T, q *query.Reader, known indextest.Known) *harness {
	h := &harness{known: known, node: &prover{}}
	log := slog.New(slog.NewTextHandler(t.Output(), nil))
	h.API = New(Options{Queries: q, Proofs: h.node, Mempool: &h.mempool, Version: "test", Log: log})
	if err := json.Unmarshal(h.Document(), &h.document); err != nil {
		t.Fatal(err)
	}
	whole, err := jsonschema.UnmarshalJSON(bytes.NewReader(h.Document()))
	if err != nil {
		t.Fatal(err)
	}
	closeObjects(whole)
	h.compiler = jsonschema.NewCompiler() // defaults to JSON Schema 2020-12, which OpenAPI 3.1 uses
	if err := h.compiler.AddResource("https://document.test/", whole); err != nil {
		t.Fatal(err)
	}
	return h
}

func (h *harness) get(target string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodGet, "http://explorer.test/", nil)
	u, err := url.ParseRequestURI(target)
	if err != nil {
		panic(target + ": " + err.Error())
	}
	r.URL, r.RequestURI = u, target
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

// check validates a response against the OpenAPI document.
func (h *harness) check(t *testing.T, path, target string, w *httptest.ResponseRecorder) {
	t.Helper()
	operation := h.document.Paths[path].Get
	kind, _, err := mime.ParseMediaType(w.Header().Get("Content-Type"))
	if err != nil {
		t.Errorf("%s: content type: %v", target, err)
		return
	}
	status := http.StatusText(w.Code)
	response, ok := operation.Responses[jsonPointer(w.Code)]
	if !ok {
		t.Errorf("%s: %s (%d) is not in the document", target, status, w.Code)
		return
	}
	if _, ok := response.Content[kind]; !ok {
		t.Errorf("%s: %s is not in the document for %d", target, kind, w.Code)
		return
	}
	if !strings.HasSuffix(kind, "json") {
		return
	}
	escape := strings.NewReplacer("~", "~0", "/", "~1", "{", "%7B", "}", "%7D")
	schema, err := h.compiler.Compile(
		"https://document.test/#/paths/" + escape.Replace(path) + "/get/responses/" + jsonPointer(w.Code) +
			"/content/" + escape.Replace(kind) + "/schema")
	if err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	body, err := jsonschema.UnmarshalJSON(bytes.NewReader(w.Body.Bytes()))
	if err != nil {
		t.Errorf("%s: %v: %s", target, err, w.Body)
		return
	}
	if err := schema.Validate(body); err != nil {
		t.Errorf("%s: %v", target, err)
	}
}

func jsonPointer(code int) string {
	return strings.TrimSpace(strings.Trim(string(mustJSON(code)), `"`))
}

func mustJSON(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return b
}

// good returns a valid value for each API parameter. The caller may modify the map.
func (h *harness) good() map[string]string { return maps.Clone(h.known) }

// fill substitutes values into a path and appends the required query parameters.
func (h *harness) fill(path string, values map[string]string) string {
	query := url.Values{}
	for _, p := range h.document.Paths[path].Get.Parameters {
		switch {
		case p.In == "path":
			path = strings.ReplaceAll(path, "{"+p.Name+"}", url.PathEscape(values[p.Name]))
		case p.Required && p.In == "query":
			query.Set(p.Name, values[p.Name])
		case p.Name == "currency": // needed because no test asset has an ISO 4217 code as its symbol
			query.Set(p.Name, cmp.Or(values[p.Name], "XXX"))
		}
	}
	if len(query) > 0 {
		path += "?" + query.Encode()
	}
	return path
}

func TestEveryOperationMatchesTheOpenAPIDocument(t *testing.T) {
	eachHarness(t, everyOperationAnswers)
}

func everyOperationAnswers(t *testing.T, h *harness) {
	if h.document.OpenAPI[:3] != "3.1" || len(h.document.Paths) < 35 {
		t.Fatalf("OpenAPI %s with %d paths", h.document.OpenAPI, len(h.document.Paths))
	}
	for path, item := range h.document.Paths {
		if item.Get == nil || item.Get.Summary == "" || len(item.Get.Tags) != 1 {
			t.Errorf("%s is not described", path)
			continue
		}
		if strings.HasSuffix(path, "/events") && path == Prefix+"/events" {
			continue // the event stream is tested in package explorer/live
		}
		target := h.fill(path, h.good())
		w := h.get(target)
		if w.Code != http.StatusOK || w.Header().Get("Cache-Control") == "" {
			t.Errorf("%s: %d %s", target, w.Code, w.Body)
			continue
		}
		h.check(t, path, target, w)
	}
}

// nothing is a transaction hash that does not exist in the index.
var nothing = crypto.Hash{1}.String()

func TestUnknownQueryParameterIsRejected(t *testing.T) {
	h, _ := newHarness(t)
	w := h.get(Prefix + "/blocks?hieght=5")
	if w.Code != http.StatusUnprocessableEntity || !strings.Contains(w.Body.String(), "hieght") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

func TestMissingResourcesReturnNotFound(t *testing.T) {
	h, _ := newHarness(t)
	for _, target := range []string{
		"/blocks/999999", "/blocks/" + nothing, "/blocks/999999/transactions", "/transactions/" + nothing,
		"/transactions/" + nothing + "/receipt", "/accounts/" + crypto.Address{19: 0xff}.String(),
		"/assets/NONE", "/holds/0x0000000000000000000000000000000000000001", "/members/0x0000000000000000000000000000000000000001",
		"/validators/0x0000000000000000000000000000000000000001/votes", "/proposals/99", "/nothing", "/blocks/1/nothing",
	} {
		w := h.get(Prefix + target)
		if w.Code != http.StatusNotFound || w.Header().Get("Content-Type") != "application/problem+json" {
			t.Errorf("%s: %d %s", target, w.Code, w.Body)
		}
	}
	r := httptest.NewRequest(http.MethodPost, Prefix+"/blocks", strings.NewReader("{}"))
	w := httptest.NewRecorder()
	if h.ServeHTTP(w, r); w.Code != http.StatusMethodNotAllowed || w.Header().Get("Allow") == "" {
		t.Errorf("POST: %d %s", w.Code, w.Body)
	}
}

func TestDatabaseErrorIsA500WithoutDetails(t *testing.T) {
	h, index := newHarness(t)
	if err := index.DB.Close(); err != nil {
		t.Fatal(err)
	}
	for path := range h.document.Paths {
		if path == Prefix+"/events" {
			continue
		}
		w := h.get(h.fill(path, h.good()))
		if w.Code != http.StatusInternalServerError || strings.Contains(w.Body.String(), "sql") || strings.Contains(w.Body.String(), "closed") {
			t.Errorf("%s: %d %s", path, w.Code, w.Body)
		}
	}
}

func TestOnlyImmutableResponsesAreCachedIndefinitely(t *testing.T) {
	h, index := newHarness(t)
	tx := h.known["hash"]
	for target, want := range map[string]string{
		"/blocks/5": cacheOneHour, "/blocks/latest": cacheRevalidate, "/blocks/" + index.Chain.At(5).Hash.String(): cacheImmutable,
		"/transactions/" + tx: cacheImmutable, "/transactions/" + tx + "/receipt": cacheImmutable, "/transactions": cacheRevalidate, "/status": cacheRevalidate,
		"/accounts/" + h.known["account"]: cacheRevalidate,
	} {
		if w := h.get(Prefix + target); w.Header().Get("Cache-Control") != want {
			t.Errorf("%s: %q", target, w.Header().Get("Cache-Control"))
		}
	}
}

func TestPaginationListsEveryBlockOnceForAnyPageSize(t *testing.T) {
	h, index := newHarness(t)
	for _, limit := range []string{"1", "7", "1000"} {
		seen, target := 1, Prefix+"/blocks?order=asc&limit="+limit
		for cursor := ""; ; {
			var page struct {
				Items []struct{ Height uint64 }
				Next  *string
			}
			w := h.get(target + cursor)
			if err := json.Unmarshal(w.Body.Bytes(), &page); err != nil {
				t.Fatal(err)
			}
			for _, b := range page.Items {
				if b.Height != uint64(seen) {
					t.Fatalf("limit %s: block %d where %d should be", limit, b.Height, seen)
				}
				seen++
			}
			if page.Next == nil {
				break
			}
			cursor = "&cursor=" + url.QueryEscape(*page.Next)
		}
		if seen != 1+int(index.Chain.Top()) {
			t.Errorf("limit %s: %d blocks", limit, seen)
		}
	}
}
