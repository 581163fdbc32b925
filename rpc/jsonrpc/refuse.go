package jsonrpc

import (
	"bytes"
	"encoding/json"
	"unicode/utf8"

	"github.com/tallystick/tallystick/internal/jsonfile"
)

// Clients match responses to calls by id, so a message that is too large to process still gets an error for each call.

// refuseLargeBatch refuses a batch that has too many calls. It returns a single error if the array of responses would
// exceed the message size limit or the caller's share of memory.
func (s *Server) refuseLargeBatch(raw []byte, count int, who caller, r *reservation) *message {
	e := KindBatchTooLarge.With("the batch has %d calls; this node allows at most %d", count, s.options.MaxBatch)
	if each := len(e.json()); count > s.options.MaxBodyBytes/each || !r.add(count*(each+responseBytes)) {
		return who.refuse(e)
	}
	if rateErr := who.charge(1); rateErr != nil {
		return refusal(rateErr)
	}
	return s.refuseBatch(raw, e)
}

// refuseOutline refuses a message of which only the outline was kept. The message counts as one call.
func (s *Server) refuseOutline(text []byte, who caller, e *Error) *message {
	_ = who.charge(1) // both errors ask the caller to retry later
	ethereum := onlyEthereum(text)
	if ethereum {
		e = KindEthBusy.With("%s", e.Message)
	}
	m := s.refuseCalls(text, e)
	m.rateLimited = ethereum
	return m
}

// onlyEthereum reports whether an outline has calls, and all are of Ethereum methods. If a batch's outline was cut off,
// its complete calls decide.
func onlyEthereum(text []byte) bool {
	if end := bytes.LastIndex(text, []byte("},{")); len(text) == maxOutlineBytes && end >= 0 {
		text = append(text[:end:end], "}]"...)
	}
	if !utf8.Valid(text) || !json.Valid(text) {
		return false
	}
	if text[0] != '[' {
		return isEthereumCall(text)
	}
	for element := range jsonfile.Elements(text) {
		if !isEthereumCall(element) {
			return false
		}
	}
	return jsonfile.Count(text) > 0
}

func isEthereumCall(raw []byte) bool {
	if raw[0] != '{' {
		return false
	}
	c, _ := readEnvelope(raw)
	return IsEthereum(c.name)
}

// refuseCalls answers each call of an outline with e, or the whole message if its calls cannot be listed.
func (s *Server) refuseCalls(text []byte, e *Error) *message {
	if !utf8.Valid(text) || !json.Valid(text) {
		return refusal(e)
	}
	if text[0] != '[' {
		m := &message{calls: []call{s.parseCall(text)}}
		m.refuse(e)
		return m
	}
	if count := jsonfile.Count(text); count == 0 || count > s.options.MaxBatch {
		return refusal(e)
	}
	return s.refuseBatch(text, e)
}

// refuseBatch answers every call of a batch with e, without building a list of the calls.
func (s *Server) refuseBatch(raw []byte, e *Error) *message {
	s.metrics.observe("invalid", 0, e)
	withoutData := *e
	withoutData.bare = true
	full, bare := e.json(), withoutData.json()
	return &message{batch: true, refused: e, response: joinResponses(func(yield func(response) bool) {
		for element := range jsonfile.Elements(raw) {
			c := call{id: null}
			if element[0] == '{' {
				c, _ = readEnvelope(element)
			}
			r := response{id: c.id, value: full, failed: true}
			if method := s.methods[c.name]; method != nil && method.NoErrorData {
				r.value = bare
			}
			if c.id != nil && !yield(r) {
				return
			}
		}
	})}
}

// maxOutlineBytes is enough for the outline of a batch of 1,000 calls with UUIDs as ids.
const maxOutlineBytes = 128 << 10

// outline is a writer that keeps a message without white space, and with its calls' parameters emptied. The text is
// cut off at maxOutlineBytes.
type outline struct {
	text              []byte
	depth             int
	inString, escaped bool
}

func outlineOf(start []byte) *outline {
	o := new(outline)
	_, _ = o.Write(start) // never fails
	return o
}

func (o *outline) Write(part []byte) (int, error) {
	for _, c := range part {
		depth := o.depth // a bracket belongs to the enclosing level
		switch {
		case o.escaped:
			o.escaped = false
		case o.inString:
			o.inString, o.escaped = c != '"', c == '\\'
		case c == '"':
			o.inString = true
		case c == '{' || c == '[':
			o.depth++
		case c == '}' || c == ']':
			o.depth--
			depth--
		case c <= ' ':
			continue
		}
		if len(o.text) < maxOutlineBytes && (depth <= 1 || depth == 2 && bytes.HasPrefix(o.text, []byte("["))) {
			o.text = append(o.text, c)
		}
	}
	return len(part), nil
}
