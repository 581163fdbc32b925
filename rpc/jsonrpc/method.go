package jsonrpc

import (
	"cmp"
	"context"
	"reflect"
	"strings"

	"github.com/tallystick/tallystick/rpc/apikey"
)

// Method is an entry of the method table, which is used both to dispatch calls
// and to generate the OpenRPC document.
type Method struct {
	Name          string
	Summary       string // one line
	Description   string // further details that a caller needs
	Params        []Param
	Result        Result
	Errors        []int         // error codes beyond those common to all methods
	Waits         bool          // waits for a receipt
	Heavy         bool          // may read thousands of blocks or receipts
	Scope         apikey.Scopes // the scope that a key needs; zero means Read
	WebSocketOnly bool          // not available over HTTP or in a batch
	NoErrorData   bool          // errors omit the data object
	Handle        Handler
	Bound         Bound // what a key that is bound to accounts gets
}

// Handler handles a call. Its result is encoded as JSON. An error that is not
// an *Error is treated as an internal failure.
type Handler func(ctx context.Context, req *Request) (any, error)

// With1 returns the handler for a method with one parameter. The handler parses the parameter with `take`, and
// calls `answer` only if the parameter is valid.
func With1[A, R any](take func(*Request) A, answer func(context.Context, *Request, A) (R, error)) Handler {
	return func(ctx context.Context, req *Request) (any, error) {
		a := take(req)
		if req.Err != nil {
			return nil, req.Err
		}
		return answer(ctx, req, a)
	}
}

// pair holds two parameters.
type pair[A, B any] struct {
	a A
	b B
}

func takePair[A, B any](takeA func(*Request) A, takeB func(*Request) B) func(*Request) pair[A, B] {
	return func(req *Request) pair[A, B] { return pair[A, B]{takeA(req), takeB(req)} }
}

// With2 is With1 for two parameters.
func With2[A, B, R any](takeA func(*Request) A, takeB func(*Request) B, answer func(context.Context, *Request, A, B) (R, error)) Handler {
	return With1(takePair(takeA, takeB), func(ctx context.Context, req *Request, p pair[A, B]) (R, error) { return answer(ctx, req, p.a, p.b) })
}

// Answer1 is like With1, for a function that needs only the parameter.
func Answer1[A, R any](take func(*Request) A, answer func(A) (R, error)) Handler {
	return With1(take, func(_ context.Context, _ *Request, a A) (R, error) { return answer(a) })
}

// Answer2 is Answer1 for two parameters.
func Answer2[A, B, R any](takeA func(*Request) A, takeB func(*Request) B, answer func(A, B) (R, error)) Handler {
	return Answer1(takePair(takeA, takeB), func(p pair[A, B]) (R, error) { return answer(p.a, p.b) })
}

// Answer3 is Answer1 for three parameters.
func Answer3[A, B, C, R any](takeA func(*Request) A, takeB func(*Request) B, takeC func(*Request) C, answer func(A, B, C) (R, error)) Handler {
	return Answer2(takePair(takeA, takeB), takeC, func(p pair[A, B], c C) (R, error) { return answer(p.a, p.b, c) })
}

// Param is one positional parameter.
type Param struct {
	Name        string
	Required    bool // optional parameters come last
	Form        Form
	Description string
}

// Required returns a required parameter.
func Required(name string, f Form, description string) Param {
	return Param{name, true, f, description}
}

// Optional returns a parameter that may be omitted or null.
func Optional(name string, f Form, description string) Param {
	return Param{name, false, f, description}
}

// Form describes the values that a parameter accepts.
type Form struct {
	Expects string // a description for error messages
	Schema  Schema
}

// NewForm returns a Form with a description and a JSON schema.
func NewForm(expects string, s Schema) Form { return Form{expects, s} }

// Schema identifies a value's JSON schema in the OpenRPC document, either by
// the Go type that encoding/json encodes or by a schema name.
type Schema struct {
	Type reflect.Type
	Name string
}

// SchemaOf returns the schema of T's JSON encoding.
func SchemaOf[T any]() Schema { return Schema{Type: reflect.TypeFor[T]()} }

// SchemaNamed returns a schema that package openrpc defines by name.
func SchemaNamed(name string) Schema { return Schema{Name: name} }

// Result describes what a method returns.
type Result struct {
	Name   string
	Null   string // the condition under which it is null; empty if never
	Schema Schema
}

// Returns describes a result that is never null.
func Returns(name string, s Schema) Result { return Result{name, "", s} }

// ReturnsOrNull describes a result that can be null. The nullable argument explains when it is null.
func ReturnsOrNull(name, nullable string, s Schema) Result { return Result{name, nullable, s} }

// MethodIndex returns a map from name to method.
func MethodIndex(table []*Method) map[string]*Method {
	index := make(map[string]*Method, len(table)+1)
	for _, m := range table {
		index[m.Name] = m
	}
	index["rpc.discover"] = index["rpc_discover"] // the name in the OpenRPC specification
	return index
}

// NeededScope returns the scope that a key needs to call the method.
func (m *Method) NeededScope() apikey.Scopes { return cmp.Or(m.Scope, apikey.Read) }

// Signature formats the parameter names for error messages.
func (m *Method) Signature() string {
	names := make([]string, len(m.Params))
	for i, p := range m.Params {
		names[i] = p.Name
		if !p.Required {
			names[i] += "?"
		}
	}
	return "[" + strings.Join(names, ", ") + "]"
}

// IsEthereum reports whether a method name is in an Ethereum namespace, whether
// or not it is served.
func IsEthereum(name string) bool {
	namespace, _, _ := strings.Cut(name, "_")
	return namespace == "eth" || namespace == "net" || namespace == "web3"
}
