package jsonrpc

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Request is a call as its handler sees it. Its parsing methods consume the
// parameters in order. The first error is stored in Err, and later parameters
// parse as zero values. The methods that are given a raw value return false if it is
// nil, as it is for an omitted parameter.
type Request struct {
	server  *Server
	message *message
	call    *call
	method  *Method
	caller  *apikey.Key
	args    [][]byte // one per parameter of the method; nil if omitted
	next    int
	Err     *Error
}

// Take returns the next parameter. It returns nil if that parameter is omitted or an earlier one was invalid.
func (req *Request) Take() []byte {
	i := req.next
	req.next++
	if req.Err != nil {
		return nil
	}
	if req.args[i] == nil && req.method.Params[i].Required {
		req.Fail("is missing")
	}
	return req.args[i]
}

// Fail records an error for the most recently taken parameter.
func (req *Request) Fail(format string, args ...any) {
	if req.Err != nil {
		return
	}
	param := req.method.Params[req.next-1]
	req.Err = KindParams.With("parameter %q (%d of %d) of %s %s; expected %s",
		param.Name, req.next, len(req.method.Params), req.method.Name, fmt.Sprintf(format, args...), param.Expects)
}

// Request.is reports whether raw has the type that TypeName calls `want`. It records an error for any other type.
func (req *Request) is(want string, raw []byte) bool {
	if raw != nil && TypeName(raw) != want {
		req.Fail("is %s", TypeName(raw))
		return false
	}
	return raw != nil
}

// Text takes a string parameter. ok is false if it is omitted or invalid.
func (req *Request) Text() (s string, ok bool) { return req.TextOf(req.Take()) }

// TextOf parses a JSON string.
func (req *Request) TextOf(raw []byte) (s string, ok bool) {
	text, ok := req.contentOf(raw)
	return string(text), ok
}

// contentOf is like TextOf, but its result may be a subslice of raw.
func (req *Request) contentOf(raw []byte) (text []byte, ok bool) {
	if !req.is("a string", raw) {
		return nil, false
	}
	return jsonfile.Unquote(raw), true
}

// maxInteger is the largest integer that all JSON parsers read exactly.
const maxInteger = 1<<53 - 1

// NumberOf parses a non-negative integer up to 2^53 - 1.
func (req *Request) NumberOf(raw []byte) (n uint64, ok bool) {
	if !req.is("a number", raw) {
		return 0, false
	}
	for _, c := range raw {
		if c < '0' || c > '9' {
			req.Fail("is %s, which is negative or written with a fraction or an exponent", Clip(raw))
			return 0, false
		}
		n = n*10 + uint64(c-'0')
		if n > maxInteger {
			req.Fail("is above 2^53 - 1")
			return 0, false
		}
	}
	return n, true
}

// Clip truncates untrusted JSON for an error message.
func Clip(raw []byte) string {
	const limit = 40
	if len(raw) > limit {
		return string(raw[:limit]) + "…"
	}
	return string(raw)
}

// Address takes an address parameter, tolerating copy-and-paste artefacts.
func (req *Request) Address() (a crypto.Address) {
	s, ok := req.Text()
	if !ok {
		return a
	}
	return req.AddressOf(s)
}

// AddressOf parses an address.
func (req *Request) AddressOf(s string) crypto.Address {
	a, err := pasted.Address(s)
	if err != nil {
		req.Fail("is not an address: %v", err)
		return a
	}
	req.About(a)
	return a
}

// Hash takes a hash parameter, tolerating copy-and-paste artefacts.
func (req *Request) Hash() crypto.Hash {
	s, ok := req.Text()
	if !ok {
		return crypto.Hash{}
	}
	return req.HashOf(s)
}

// HashOf parses a hash.
func (req *Request) HashOf(s string) crypto.Hash {
	h, err := pasted.Hash(s)
	if err != nil {
		req.Fail("is not a hash: %v", err)
		return h
	}
	req.AboutHash(h)
	return h
}

// Bytes takes a byte string parameter: 0x followed by hex digits.
func (req *Request) Bytes() (b wire.Bytes) {
	text, ok := req.contentOf(req.Take())
	if !ok {
		return nil
	}
	if err := b.UnmarshalText(text); err != nil {
		req.Fail("is not raw bytes: %v", err)
	}
	return b
}

// Wait returns the requested timeout, capped at the server's WaitTimeout.
func (req *Request) Wait(asked time.Duration) time.Duration {
	return min(asked, req.server.options.WaitTimeout)
}

// OneOf takes a string parameter that must equal one of the given words.
func (req *Request) OneOf(words ...string) string {
	s, ok := req.Text()
	if ok && !slices.Contains(words, s) {
		req.Fail("is %s", Quote(s))
	}
	return s
}

// Object decodes a JSON object into a struct. It rejects unknown and duplicate fields, and field names are
// case-sensitive. jsonfile.SchemaOf defines which fields are required. If the struct has lists, the caller must
// bound their length first.
func (req *Request) Object(raw []byte, into any) bool {
	if !req.is("an object", raw) {
		return false
	}
	err := jsonfile.Check(raw, jsonfile.SchemaOf(into))
	if err == nil {
		err = jsonfile.UnmarshalChecked(raw, into)
	}
	if e, ok := errors.AsType[*jsonfile.Error](err); ok {
		e.Line = 0 // the line is relative to the parameter, not the request
	}
	if err != nil {
		req.Fail("is invalid: %s", err)
	}
	return err == nil
}
