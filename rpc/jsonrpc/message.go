package jsonrpc

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/budget"
	"github.com/tallystick/tallystick/rpc/ratelimit"
)

// message is a single call or a batch of calls. Server.parse has validated the message, and stored each error
// in the affected call.
type message struct {
	calls       []call
	batch       bool
	rateLimited bool // the whole message is an Ethereum request over the rate or memory limit; the HTTP status is 429

	received reservation        // its share of the memory for requests
	memory   budget.Reservation // for its work and its results
	starved  bool               // its calls must not wait for memory, as after a timeout
	response []byte             // replaces calls if refuseBatch has answered the message
	refused  *Error             // the error in that response
	trail    trail              // for the access log

	grant     grant      // the sender's permissions; unset if every call is refused
	conn      *webSocket // the connection that it arrived on; nil for HTTP
	began     time.Time  // when its first call started
	bytesLeft int64      // remaining bytes for the results of a batch
	admitting bool       // it holds an admission slot

	stream                   Stream         // the response, if the result of the message's only call is a stream
	leave                    func()         // releases the concurrency slot of the suspended call
	suspended                *suspendedCall // set while the message's only call is suspended
	subscribed, unsubscribed *Subscriber    // set if the message's only call started or ended a subscription
}

// call is one call of a message.
type call struct {
	id      json.RawMessage // as received; nil for a notification, which gets no response
	name    string
	method  *Method // nil if no method has this name
	params  json.RawMessage
	args    [][]byte // one per parameter of the method; nil if omitted or null
	refused *Error   // if not nil, the call is not run

	submitted *crypto.Hash // the transaction that the mempool accepted from this call, or nil
}

var null = json.RawMessage("null")

// parse parses a message's envelope and checks the caller's permissions and
// rate limit. The message takes over the reservation.
func (s *Server) parse(raw []byte, who caller, r *reservation) (m *message) {
	if r.refused != nil {
		m = s.refuseOutline(raw, who, r.refused)
	} else {
		m = s.parseText(raw, who, r)
	}
	m.received, m.trail = *r, who.trail()
	return m
}

func (s *Server) parseText(raw []byte, who caller, r *reservation) *message {
	raw = bytes.TrimSpace(raw)
	switch {
	case len(raw) == 0:
		return who.refuse(KindParse.With("the message is empty"))
	case !utf8.Valid(raw):
		return who.refuse(KindParse.With("the message is not valid UTF-8"))
	case !json.Valid(raw):
		return who.refuse(KindParse.With("the message is not valid JSON: %s", jsonfile.CheckSyntax(raw)))
	case raw[0] == '[':
		return s.parseBatch(raw, who, r)
	}
	m := &message{calls: []call{s.parseCall(raw)}, grant: who.grant}
	c := &m.calls[0]
	if rateErr := who.charge(1); rateErr != nil {
		c.refuse(rateErr.forMethod(c.name))
		if !who.socket {
			rateErr.bare = false // keep the data object; the HTTP status already identifies the error
		}
		m.rateLimited = IsEthereum(c.name)
	} else {
		c.check(who, nil)
	}
	return m
}

func (s *Server) parseBatch(raw []byte, who caller, r *reservation) *message {
	count := jsonfile.Count(raw)
	switch {
	case count == 0:
		return who.refuse(KindRequest.With("the batch is empty"))
	case count > s.options.MaxBatch:
		return s.refuseLargeBatch(raw, count, who, r)
	case !r.add(count * callBytes):
		return s.refuseOutline(outlineOf(raw).text, who, r.refused)
	}
	m := &message{calls: make([]call, 0, count), batch: true, grant: who.grant}
	for element := range jsonfile.Elements(raw) {
		m.calls = append(m.calls, s.parseCall(element))
	}
	if who.limit.Limited() && !slices.ContainsFunc(m.calls, func(c call) bool { return !IsEthereum(c.name) }) {
		// Ethereum libraries batch unrelated calls and retry the whole batch, so the rate limit accepts or
		// rejects the batch as a whole.
		if rateErr := who.charge(len(m.calls)); rateErr != nil {
			m.refuse(rateErr.forMethod(m.calls[0].name))
			m.rateLimited = true
			return m
		}
		who.limit = ratelimit.Choice{} // all calls are already charged
	}
	waits := 0
	for i := range m.calls {
		c := &m.calls[i]
		if rateErr := who.charge(1); rateErr != nil {
			c.refuse(rateErr.forMethod(c.name))
		} else {
			c.check(who, &waits)
		}
	}
	return m
}

// refusal returns a message whose only response is e, with id null.
func refusal(e *Error) *message { return &message{calls: []call{{id: null, refused: e}}} }

// refuse rejects all calls with the same error.
func (m *message) refuse(e *Error) {
	for i := range m.calls {
		own := *e
		m.calls[i].refuse(&own)
	}
}

// refuse rejects the call with e, replacing any earlier error.
func (c *call) refuse(e *Error) {
	e.bare = c.method != nil && c.method.NoErrorData
	c.refused = e
}

// parseCall parses the envelope of a call. If the envelope is invalid, parseCall sets the call's refused field,
// and still fills in the fields that it could parse.
func (s *Server) parseCall(raw []byte) call {
	if raw[0] != '{' {
		return call{id: null, refused: KindRequest.With("a call must be a JSON object, not %s", TypeName(raw))}
	}
	c, problem := readEnvelope(raw)
	if problem != "" {
		c.refused = KindRequest.With("%s", problem)
	}
	c.method = s.methods[c.name]
	return c
}

// readEnvelope reads a JSON object. An invalid call always gets an id, because it cannot be assumed to be a notification.
func readEnvelope(raw []byte) (c call, problem string) {
	defer func() {
		if problem != "" && c.id == nil {
			c.id = null
		}
	}()
	var version, method json.RawMessage
	for key, value := range jsonfile.Members(raw) {
		var field *json.RawMessage
		switch string(jsonfile.Unquote(key)) {
		case "id":
			field = &c.id
		case "jsonrpc":
			field = &version
		case "method":
			field = &method
		case "params":
			field = &c.params
		default:
			continue
		}
		if *field != nil {
			return call{}, `the call has the field "` + string(jsonfile.Unquote(key)) + `" twice`
		}
		*field = value
	}
	switch {
	case c.id != nil && bytes.IndexByte([]byte("{[tf"), c.id[0]) >= 0:
		c.id = nil
		return c, "id must be a string, a number or null"
	case string(version) != `"2.0"`:
		return c, `the field "jsonrpc" must be "2.0"`
	case method == nil:
		return c, `the field "method" is missing`
	case method[0] != '"' || string(method) == `""`:
		return c, `the field "method" must be a method's name`
	}
	c.name = string(jsonfile.Unquote(method))
	return c, ""
}

// check validates the method, the caller's scope and the number of parameters.
// `waits` counts the batch's calls so far that wait for a receipt; it is nil outside a batch.
func (c *call) check(who caller, waits *int) {
	if c.refused != nil {
		return
	}
	if problem := c.problem(who, waits); problem != nil {
		c.refuse(problem)
	}
}

func (c *call) problem(who caller, waits *int) *Error {
	m := c.method
	if m == nil {
		return KindMethod.With("the method %s does not exist", Quote(c.name))
	}
	if problem := who.may(m); problem != nil {
		return problem
	}
	if m.WebSocketOnly && (waits != nil || c.id == nil) {
		return KindWebSocketOnly.With("%s must be sent over a WebSocket, with an id and outside a batch", m.Name)
	}
	if m.Waits && waits != nil {
		if *waits++; *waits > MaxBatchWaits {
			return KindBatchWaits.With(
				"the calls of a batch run one after another, so at most %d of them may wait; this is waiting call %d",
				MaxBatchWaits, *waits)
		}
	}
	return c.readArgs()
}

func (c *call) readArgs() *Error {
	m := c.method
	c.args = make([][]byte, len(m.Params))
	if c.params == nil || string(c.params) == "null" {
		return nil
	}
	if c.params[0] != '[' {
		return KindParams.With("%s: params must be an array, in the order %s; it is %s", m.Name, m.Signature(), TypeName(c.params))
	}
	given := 0
	for raw := range jsonfile.Elements(c.params) {
		if given < len(c.args) && string(raw) != "null" {
			c.args[given] = raw
		}
		given++
	}
	if given > len(m.Params) {
		return KindParams.With("%s: %d parameters given, at most %d expected: %s", m.Name, given, len(m.Params), m.Signature())
	}
	return nil
}

// submits reports whether the message is a single call that submits a
// transaction.
func (m *message) submits() bool {
	return !m.batch && m.calls[0].refused == nil && m.calls[0].method.Scope.Has(apikey.Submit)
}

// Quote quotes and truncates untrusted text for an error message.
func Quote(s string) string {
	const limit = 80
	if len(s) <= limit {
		return fmt.Sprintf("%q", s)
	}
	return fmt.Sprintf("%q… (%d bytes)", s[:limit], len(s))
}

// TypeName returns the name of a valid JSON value's type, for error messages.
func TypeName(raw []byte) string {
	switch raw[0] {
	case '{':
		return "an object"
	case '[':
		return "an array"
	case '"':
		return "a string"
	case 't', 'f':
		return "a boolean"
	case 'n':
		return "null"
	}
	return "a number"
}
