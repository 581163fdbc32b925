package jsonrpc

import (
	"encoding/json"
	"iter"
)

// response is the answer to one call.
type response struct {
	id     json.RawMessage
	value  json.RawMessage // the result or the error
	failed bool
}

// responseBytes is the most that a response adds to its id and value, including a separator.
const responseBytes = len(`{"jsonrpc":"2.0","id":,"result":},`)

// response returns a response that contains e or, if e is nil, the result. Any error after a successful submission
// names the transaction, so that the client can follow it.
func (c *call) response(result json.RawMessage, e *Error) response {
	if e == nil {
		return response{id: c.id, value: result}
	}
	if c.submitted != nil && e.Data.Hash == nil && e.PlainData == "" {
		e = new(*e).About(*c.submitted)
		e.Message += "; the node accepted the transaction " + c.submitted.String()
		e.Data.Hint = "do not pay again: ask for the receipt of data.hash"
	}
	return response{id: c.id, value: e.json(), failed: true}
}

func (r response) size() int { return responseBytes + len(r.id) + len(r.value) }

func (r response) encode() []byte { return r.appendTo(make([]byte, 0, r.size())) }

func (r response) appendTo(out []byte) []byte {
	return append(append(r.appendStart(out), r.value...), '}')
}

// appendStart appends everything that precedes the value.
func (r response) appendStart(out []byte) []byte {
	member := `,"result":`
	if r.failed {
		member = `,"error":`
	}
	out = append(append(out, `{"jsonrpc":"2.0","id":`...), r.id...)
	return append(out, member...)
}

// joinResponses returns an array of responses, or nil if there are none. It iterates twice, to allocate only once.
func joinResponses(responses iter.Seq[response]) []byte {
	size := 0
	for r := range responses {
		size += r.size()
	}
	if size == 0 {
		return nil
	}
	out := append(make([]byte, 0, 1+size), '[')
	for r := range responses {
		out = append(r.appendTo(out), ',')
	}
	out[len(out)-1] = ']'
	return out
}
