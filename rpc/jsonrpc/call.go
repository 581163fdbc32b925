package jsonrpc

import (
	"context"
	"encoding/json"
	"errors"
	"runtime/debug"
	"slices"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/budget"
	"github.com/tallystick/tallystick/rpc/wire"
)

// answer runs the calls of a message in order and returns the response, which
// is empty if all calls are notifications, the call is suspended, or m.stream is the response. Call release after
// sending a response.
func (s *Server) answer(ctx context.Context, m *message) []byte {
	m.began, m.bytesLeft, m.memory = time.Now(), MaxBatchResponse, s.options.Memory.For(m.grant.key)
	if len(m.calls) == 0 {
		s.logCall(m, new(call), m.began, m.refused)
		return m.response
	}
	if !m.batch {
		c := &m.calls[0]
		result, e := s.call(ctx, m, c)
		if c.id == nil || m.suspended != nil {
			return nil
		}
		if m.stream != nil {
			m.stream = m.stream.Between(response{id: c.id}.appendStart(nil), []byte("}"))
			return nil
		}
		return c.response(result, e).encode()
	}
	responses := make([]response, 0, len(m.calls))
	for i := range m.calls {
		c := &m.calls[i]
		// The caller has disconnected or lost access. A caller that only
		// half-closed its connection is still reading, so it gets a response.
		if ctx.Err() != nil && c.refused == nil {
			c.refuse(KindCancelled.Plain())
		}
		if result, e := s.call(ctx, m, c); c.id != nil {
			responses = append(responses, c.response(result, e))
		}
	}
	return joinResponses(slices.Values(responses))
}

// call runs a call, and returns its result or an *Error. If the handler suspends the call, Server.resume finishes it.
func (s *Server) call(ctx context.Context, m *message, c *call) (json.RawMessage, *Error) {
	if c.refused != nil {
		s.metrics.observe("invalid", 0, c.refused)
		s.logCall(m, c, time.Now(), c.refused)
		return nil, c.refused
	}
	started := time.Now()
	if m.bytesLeft < 0 && c.method.onlyReads() { // the result would be discarded
		return nil, s.observe(m, c, started, KindResponse.Plain())
	}
	if !s.calls.begin() {
		return nil, s.observe(m, c, started, KindShuttingDown.Plain())
	}
	var result json.RawMessage
	var e *Error
	_ = s.retry(ctx, m, func() error { // e has the error
		if result, e = s.attempt(ctx, m, c); e != nil && e.full != nil && c.method.onlyReads() && !m.starved {
			return e.full
		}
		return nil
	})
	if m.suspended != nil {
		return nil, nil
	}
	m.memory.EndWork()
	s.calls.end()
	return result, s.observe(m, c, started, e)
}

// attempt runs a call's handler in a concurrency slot. A suspended call keeps the slot.
func (s *Server) attempt(ctx context.Context, m *message, c *call) (json.RawMessage, *Error) {
	leave, e := s.acquire(ctx, m, c.method)
	if e != nil {
		return nil, e
	}
	result, e := s.produce(ctx, m, c.method, func() (any, error) { return s.handle(ctx, m, c) })
	if m.suspended != nil {
		m.leave = leave
	} else {
		leave()
	}
	return result, e
}

// observe records a finished call in the metrics and the access log, and returns its error in the method's format.
func (s *Server) observe(m *message, c *call, started time.Time, e *Error) *Error {
	s.logCall(m, c, started, e)
	if e != nil {
		own := *e // copy, because the backend shares error values between calls
		own.bare, e = c.method.NoErrorData, &own
	}
	s.metrics.observe(c.method.Name, time.Since(started), e)
	return e
}

// produce encodes the result of run, or sets m.suspended or m.stream. Internal failures are logged here; the
// client learns only that the call failed.
func (s *Server) produce(ctx context.Context, m *message, method *Method, run func() (any, error)) (result json.RawMessage, e *Error) {
	defer func() {
		if crash := recover(); crash != nil {
			s.options.Logger.Error("rpc method crashed", "method", method.Name, "panic", crash, "stack", string(debug.Stack()))
			result, e = nil, KindInternal.Plain()
		}
	}()
	value, err := run()
	if m.suspended, _ = value.(*suspendedCall); m.suspended != nil {
		return nil, nil
	}
	if err == nil {
		err = s.fitReceipt(ctx, m, value)
	}
	if err != nil {
		return nil, s.explain(method.Name, err)
	}
	if accepted, ok := value.(acceptedResult); ok {
		m.stream = accepted.stream
		return accepted.text, nil
	}
	if stream, ok := value.(Stream); ok {
		if m.calls[0].id != nil { // a notification gets no response
			m.stream = stream
		}
		return nil, nil
	}
	if result, err = render(value); err != nil {
		return nil, s.explain(method.Name, err)
	}
	m.trail.null = string(result) == "null"
	if e := s.accept(m, method, len(result)); e != nil {
		return nil, e
	}
	return result, nil
}

// accept counts a result against the limits on responses. It never refuses the small result of a call that has
// changed something, such as a transaction's hash or a filter's id.
func (s *Server) accept(m *message, method *Method, bytes int) *Error {
	m.bytesLeft -= int64(bytes)
	if m.batch && m.bytesLeft < 0 && (method.onlyReads() || bytes > alwaysSentBytes) {
		return KindResponse.Plain()
	}
	return m.keepResult(bytes)
}

// acceptedResult is a result that will be sent. One field is set.
type acceptedResult struct {
	text   json.RawMessage
	stream Stream
}

// Accept accepts a result for sending, or returns the error that the client gets instead. It is for a handler that
// consumes its result, and may do so only if Accept succeeds. The handler must return what Accept returns.
func (req *Request) Accept(ctx context.Context, value any) (_ any, err error) {
	var accepted acceptedResult
	switch stream, isStream := value.(Stream); {
	case !isStream:
		accepted.text, err = render(value)
	case req.message.batch:
		var text RawResult
		text, err = req.collect(ctx, stream)
		accepted.text = json.RawMessage(text)
	default:
		accepted.stream = stream
	}
	switch {
	case err != nil:
		return nil, err
	case req.server.ended(&req.message.grant):
		return nil, grantEnded()
	case ctx.Err() != nil || req.call.id == nil: // nobody would receive the result
		return nil, KindCancelled.Plain()
	}
	if e := req.server.accept(req.message, req.method, len(accepted.text)); e != nil {
		return nil, e
	}
	return accepted, nil
}

// Submitted records that the node has accepted the call's transaction.
func (req *Request) Submitted(hash crypto.Hash) { req.call.submitted = &hash }

// handle runs a call's handler, provided that the sender's grant is still valid. It checks the grant after
// the handler, which may have waited for a receipt. In a batch, whose earlier calls can take long, it also checks first.
func (s *Server) handle(ctx context.Context, m *message, c *call) (any, error) {
	if m.batch && s.ended(&m.grant) {
		return nil, grantEnded()
	}
	if c.method.onlyReads() {
		if err := m.memory.Fit(paramFactor * min(len(c.params), maxParamBytes)); err != nil {
			return nil, err
		}
	}
	key := m.grant.key
	req := &Request{server: s, message: m, call: c, method: c.method, caller: key, args: c.args}
	value, err := c.method.handlerFor(key.Binding)(ctx, req)
	if stream, ok := value.(Stream); ok && err == nil && m.batch {
		value, err = req.collect(ctx, stream)
	}
	// The result of a plain submission is kept, because a wallet would report an error as a failed payment.
	submitted := c.method.Scope == apikey.Submit && !c.method.Waits
	_, suspended := value.(*suspendedCall) // Server.resume checks its grant
	_, accepted := value.(acceptedResult)  // Accept has checked its grant
	if !submitted && !accepted && !suspended && s.ended(&m.grant) {
		return nil, grantEnded()
	}
	return value, err
}

// Began returns the time at which this call started or, in a batch, the time at which the first call started.
func (req *Request) Began() time.Time { return req.message.began }

func render(value any) (json.RawMessage, error) {
	if receipt, ok := value.(*wire.Receipt); ok && receipt != nil {
		return receipt.AppendJSON(make([]byte, 0, receiptBytes))
	}
	if own, ok := value.(RawResult); ok {
		return json.RawMessage(own), nil
	}
	return json.Marshal(value)
}

// RawResult is a result that the method has already encoded as compact, valid
// JSON.
type RawResult []byte

// receiptBytes is a buffer size that fits most receipts.
const receiptBytes = 1024

// explain converts an error to the one that the client receives.
func (s *Server) explain(method string, err error) *Error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	if full, ok := errors.AsType[*budget.FullError](err); ok {
		e := KindBusy.With("%s", full)
		e.full = full
		return e
	}
	if errors.Is(err, context.Canceled) {
		return KindCancelled.Plain()
	}
	s.options.Logger.Error("rpc method failed", "method", method, "err", err)
	return KindInternal.Plain()
}
