package openrpc

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// openRPCVersion is the version of the specification that the document follows.
const openRPCVersion = "1.3.2"

// errorComponent is an error's entry in the document. OpenRPC allows one entry per error code.
type errorComponent struct {
	key     string
	code    int
	message string
}

var (
	errorInvalidParams = errorComponent{"InvalidParams", jsonrpc.CodeInvalidParams, "a parameter is missing, unexpected or in the wrong format"}
	errorInvalidInput  = errorComponent{
		"InvalidInput",
		wire.CodeInvalidInput,
		"the request is too large or not allowed with this API key; for eth_* methods, also: the ledger rejected the transaction",
	}
	errorNotFound    = errorComponent{"NotFound", wire.CodeNotFound, "the height or asset does not exist, or has been pruned"}
	errorUnavailable = errorComponent{"Unavailable", wire.CodeUnavailable, "temporarily unavailable: retry later or on another node"}
	errorRejected    = errorComponent{"Rejected", wire.CodeRejected, "the ledger rejected the transaction"}

	// Only for Ethereum methods.
	errorReverted    = errorComponent{"Reverted", jsonrpc.CodeReverted, "execution reverted: the transaction would be refused; data is the ABI's Error(string)"}
	errorSyncTimeout = errorComponent{"SyncTimeout", jsonrpc.CodeSyncTimeout, "timed out waiting for the receipt; data is the transaction's hash"}

	errorLimitExceeded = errorComponent{"LimitExceeded", jsonrpc.CodeLimitExceeded, "rate limit exceeded: retry later"}

	errorsOfAll = []errorComponent{errorInvalidParams, errorInvalidInput, errorUnavailable}
)

// Document generates the OpenRPC document from the method table, the methods' documentation and the Go
// types of their parameters and results. It fails if the table and the documentation disagree.
func Document(methodTable []*jsonrpc.Method, version string) ([]byte, error) {
	if err := checkDocs(methodTable); err != nil {
		return nil, fmt.Errorf("rpc: build the OpenRPC document: %w", err)
	}
	g := &schemas{defined: map[string]schema{}}
	methods := make([]schema, len(methodTable))
	for i, m := range methodTable {
		methods[i] = describe(m, methodDocs[m.Name], g)
	}
	refTo[wire.Notice](g) // include it although no method returns it
	data := g.of(reflect.TypeFor[wire.ErrorData]())
	errors := schema{}
	for _, e := range append(slices.Clone(errorsOfAll), errorNotFound, errorRejected, errorLimitExceeded) {
		errors = append(errors, member{e.key, schema{{"code", e.code}, {"message", e.message},
			{"data", schema{{"schema", data}, {"names", namesOf(e.code)}}}}})
	}
	for _, e := range []errorComponent{errorReverted, errorSyncTimeout} {
		errors = append(errors, member{e.key, schema{{"code", e.code}, {"message", e.message},
			{"data", schema{{"schema", named("Bytes")(g)}, {"names", namesOf(e.code)}}}}})
	}
	addTitles(methods, g.defined)
	components := schema{}
	for _, name := range slices.Sorted(maps.Keys(g.defined)) {
		components = append(components, member{name, g.defined[name]})
	}
	out, err := json.MarshalIndent(schema{
		{"openrpc", openRPCVersion},
		{"info", schema{
			{"title", "Tallystick"}, {"version", version},
			{
				"description",
				"The JSON-RPC API of a Tallystick node, with native and Ethereum methods. Parameters are positional. " +
					"Ethereum methods use Ethereum's formats. " +
					"In native methods, hashes, addresses and raw bytes are 0x hex; " +
					"amounts are decimal strings in the asset's smallest unit; heights and times (Unix seconds) are numbers.",
			},
			{"license", schema{{"name", "Apache-2.0"}}},
		}},
		{"methods", methods},
		{"components", schema{{"schemas", components}, {"errors", errors}}},
	}, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("rpc: build the OpenRPC document: %w", err)
	}
	return out, nil
}

func componentOf(code int) errorComponent {
	all := []errorComponent{errorNotFound, errorRejected, errorReverted, errorSyncTimeout}
	return all[slices.IndexFunc(all, func(e errorComponent) bool { return e.code == code })]
}

// schema returns the schema of a parameter or result.
func (g *schemas) schema(s schemaID) schema {
	if s.goType != nil {
		return g.of(s.goType)
	}
	return named(s.name)(g)
}

func describe(m *jsonrpc.Method, doc methodDoc, g *schemas) schema {
	params := make([]schema, len(m.Params))
	for i, p := range m.Params {
		params[i] = schema{{"name", p.Name}, {"description", doc.params[i].description}, {"required", p.Required}, {"schema", g.schema(doc.params[i].schema)}}
	}
	of := g.schema(doc.result.schema)
	result := schema{{"name", doc.result.name}}
	if doc.result.null != "" {
		of = nullable(of)
		result = append(result, member{"description", "null when " + doc.result.null})
	}
	result = append(result, member{"schema", of})
	errors := []schema{}
	all := slices.Clone(errorsOfAll)
	if jsonrpc.IsEthereum(m.Name) {
		all = append(all, errorLimitExceeded)
	}
	for _, code := range doc.errors {
		all = append(all, componentOf(code))
	}
	for _, e := range all {
		errors = append(errors, schema{{"$ref", "#/components/errors/" + e.key}})
	}
	out := schema{{"name", m.Name}, {"summary", doc.summary}}
	if doc.description != "" {
		out = append(out, member{"description", doc.description})
	}
	return append(out, member{"paramStructure", "by-position"}, member{"params", params},
		member{"result", result}, member{"errors", errors}, member{"x-scope", m.NeededScope().String()},
		member{"x-bound-key", m.Bound.Policy().String()})
}

// namesOf lists the names that an error with this code may have.
func namesOf(code int) []string {
	var names []string
	for _, k := range jsonrpc.ErrorKinds {
		if k.Code == code {
			names = append(names, k.Name)
		}
	}
	if code == wire.CodeRejected || code == wire.CodeInvalidInput { // eth_* methods report ledger rejections with the latter code
		for _, info := range ledger.Codes() {
			if info.Code != ledger.Applied {
				names = append(names, info.Name)
			}
		}
	}
	return names
}

// ErrorNames lists every name that an error may have.
func ErrorNames() []string {
	var names []string
	for _, k := range jsonrpc.ErrorKinds {
		// The kinds with CodeLimitExceeded share other kinds' names, and namesOf adds the rejections.
		if k.Code != jsonrpc.CodeLimitExceeded && k.Code != wire.CodeRejected {
			names = append(names, k.Name)
		}
	}
	return append(names, namesOf(wire.CodeRejected)...)
}

func itoa(n int) string { return strconv.Itoa(n) }

func jsonKey(f reflect.StructField) string {
	key, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	return key
}
