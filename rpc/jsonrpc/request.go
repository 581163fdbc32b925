package jsonrpc

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tallystick/tallystick/config/jsonfile"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Request is a call as its method sees it. Its readers take the parameters, in order. The
// first that is wrong is remembered in Err; what is read after it is zero.
type Request struct {
	server  *Server
	message *message
	method  *Method
	args    [][]byte // one for each parameter of the method; nil is left out
	next    int
	Err     *Error
}

// Take returns the next parameter; nil when it is left out, or an earlier one
// was wrong.
func (req *Request) Take() []byte {
	i := req.next
	req.next++
	if req.Err != nil {
		return nil
	}
	if req.args[i] == nil {
		if req.method.Params[i].Required {
			req.Fail("is missing")
		}
		return nil
	}
	return req.args[i]
}

// Fail says what is wrong with the parameter taken last.
func (req *Request) Fail(format string, args ...any) {
	if req.Err != nil {
		return
	}
	param := req.method.Params[req.next-1]
	req.Err = KindParams.With("parameter %q (%d of %d) of %s %s; expected %s",
		param.Name, req.next, len(req.method.Params), req.method.Name, fmt.Sprintf(format, args...), param.Form.Expects)
}

// Text takes a string. ok is false when it is left out or wrong.
func (req *Request) Text() (s string, ok bool) {
	raw := req.Take()
	if raw == nil {
		return "", false
	}
	return req.TextOf(raw)
}

// TextOf reads a string.
func (req *Request) TextOf(raw []byte) (s string, ok bool) {
	if raw[0] != '"' {
		req.Fail("is %s", TypeName(raw))
		return "", false
	}
	if bytes.IndexByte(raw, '\\') < 0 { // nothing is escaped
		return string(raw[1 : len(raw)-1]), true
	}
	if err := json.Unmarshal(raw, &s); err != nil {
		req.Fail("cannot be read: %s", err)
		return "", false
	}
	return s, true
}

// maxInteger is the greatest whole number that every program reads exactly from JSON.
const maxInteger = 1<<53 - 1

// NumberOf reads a whole number up to 2^53 - 1.
func (req *Request) NumberOf(raw []byte) (n uint64, ok bool) {
	if raw[0] != '-' && (raw[0] < '0' || raw[0] > '9') {
		req.Fail("is %s", TypeName(raw))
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

// Clip shortens JSON from outside for a message.
func Clip(raw []byte) string {
	const most = 40
	if len(raw) > most {
		return string(raw[:most]) + "…"
	}
	return string(raw)
}

// Address takes an address, as people paste it too.
func (req *Request) Address() (a crypto.Address) {
	s, ok := req.Text()
	if !ok {
		return a
	}
	return req.AddressOf(s)
}

// AddressOf reads an address.
func (req *Request) AddressOf(s string) crypto.Address {
	a, err := pasted.Address(s)
	if err != nil {
		req.Fail("is not an address: %v", err)
	}
	return a
}

// Hash takes a hash, as people paste it too.
func (req *Request) Hash() crypto.Hash {
	s, ok := req.Text()
	if !ok {
		return crypto.Hash{}
	}
	return req.HashOf(s)
}

// HashOf reads a hash.
func (req *Request) HashOf(s string) crypto.Hash {
	h, err := pasted.Hash(s)
	if err != nil {
		req.Fail("is not a hash: %v", err)
	}
	return h
}

// Bytes takes raw bytes: 0x and hex digits.
func (req *Request) Bytes() (b wire.Bytes) {
	s, ok := req.Text()
	if !ok {
		return nil
	}
	if err := b.UnmarshalText([]byte(s)); err != nil {
		req.Fail("is not raw bytes: %v", err)
	}
	return b
}

// Wait is how long a call may wait that asks for so long.
func (req *Request) Wait(asked time.Duration) time.Duration {
	return min(asked, req.server.options.WaitTimeout)
}

// OneOf takes one of some words.
func (req *Request) OneOf(words ...string) string {
	s, ok := req.Text()
	if ok && !slices.Contains(words, s) {
		req.Fail("is %s", Quote(s))
	}
	return s
}

// Object decodes a JSON object strictly: it may have only the fields of into, each once and in
// the same letter case. See jsonfile.SchemaOf for which are required.
func (req *Request) Object(raw []byte, into any) bool {
	if raw[0] != '{' {
		req.Fail("is %s", TypeName(raw))
		return false
	}
	err := jsonfile.UnmarshalStrict(raw, jsonfile.SchemaOf(into), into)
	if e, ok := errors.AsType[*jsonfile.Error](err); ok {
		e.Line = 0 // it counts from the parameter, not from the request
	}
	if err != nil {
		req.Fail("cannot be read: %s", err)
	}
	return err == nil
}
