package jsonrpc

import (
	"cmp"
	"context"
	"strings"

	"github.com/tallystick/tallystick/rpc/apikey"
)

// Method is an entry of the method table. Package openrpc generates the OpenRPC document from the table and from its
// own description of each method.
type Method struct {
	Name          string
	Params        []Param
	Waits         bool          // waits for a receipt
	Heavy         bool          // may read thousands of blocks or receipts
	Writes        bool          // creates or removes a filter; implied by the scope Submit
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
	Name     string
	Required bool   // optional parameters come last
	Expects  string // describes the accepted values, for error messages
}

// Required returns a required parameter.
func Required(name, expects string) Param { return Param{name, true, expects} }

// Optional returns a parameter that may be omitted or null.
func Optional(name, expects string) Param { return Param{name, false, expects} }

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

// onlyReads reports whether a call has no effect unless its result is accepted for sending.
func (m *Method) onlyReads() bool { return !m.Writes && !m.Scope.Has(apikey.Submit) }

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
