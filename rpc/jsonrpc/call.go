package jsonrpc

import (
	"context"
	"encoding/json"
	"errors"
	"runtime"
	"runtime/debug"
	"slices"
	"time"

	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/wire"
)

// answer runs the calls of a message in order and returns the response, which
// is empty if all calls are notifications or the call is suspended. Call release after sending a response.
func (s *Server) answer(ctx context.Context, m *message) []byte {
	m.began, m.bytesLeft = time.Now(), MaxBatchResponse
	if !m.batch {
		return s.appendAnswer(ctx, nil, m, &m.calls[0])
	}
	out := []byte{'['}
	for i := range m.calls {
		// The caller has disconnected or lost access. A caller that only
		// half-closed its connection is still reading, so it gets a response.
		if c := &m.calls[i]; ctx.Err() != nil && c.refused == nil {
			c.refuse(KindCancelled.Plain())
		}
		before := len(out)
		if before > 1 {
			out = append(out, ',')
		}
		after := len(out)
		if out = s.appendAnswer(ctx, out, m, &m.calls[i]); len(out) == after {
			out = out[:before] // a notification
		}
	}
	if len(out) == 1 {
		return nil
	}
	return append(out, ']')
}

// appendAnswer runs a call and appends its response, unless it is a notification or is suspended.
func (s *Server) appendAnswer(ctx context.Context, out []byte, m *message, c *call) []byte {
	result, e := s.call(ctx, m, c)
	if c.id == nil || m.suspended != nil {
		return out
	}
	return appendResponse(out, c.id, result, e)
}

// appendResponse appends a response that contains e or, if e is nil, the result.
func appendResponse(out []byte, id, result json.RawMessage, e *Error) []byte {
	member := `,"result":`
	if e != nil {
		member, result = `,"error":`, e.json()
	}
	out = slices.Grow(out, len(`{"jsonrpc":"2.0","id":}]`)+len(id)+len(member)+len(result))
	out = append(append(out, `{"jsonrpc":"2.0","id":`...), id...)
	return append(append(append(out, member...), result...), '}')
}

// call acquires a concurrency slot, runs the method's handler, and returns its result or an *Error. If the
// handler suspends the call, Server.resume finishes it.
func (s *Server) call(ctx context.Context, m *message, c *call) (json.RawMessage, *Error) {
	if c.refused != nil {
		s.metrics.observe("invalid", 0, c.refused)
		return nil, c.refused
	}
	started := time.Now()
	if !s.calls.begin() {
		return nil, s.observe(c.method, started, KindShuttingDown.Plain())
	}
	var result json.RawMessage
	leave, e := s.acquire(ctx, m, c.method)
	if e == nil {
		result, e = s.produce(m, c.method, func() (any, error) { return s.handle(ctx, m, c) })
		if m.suspended != nil {
			m.leave = leave
			return nil, nil
		}
		leave()
	}
	s.calls.end()
	return result, s.observe(c.method, started, e)
}

// observe records a finished call in the metrics, and returns its error in the method's format.
func (s *Server) observe(method *Method, started time.Time, e *Error) *Error {
	if e != nil {
		own := *e // copy, because the backend shares error values between calls
		own.bare, e = method.NoErrorData, &own
	}
	s.metrics.observe(method.Name, time.Since(started), e)
	return e
}

// produce encodes the result of run, or sets m.suspended. Internal failures are logged here; the client learns
// only that the call failed.
func (s *Server) produce(m *message, method *Method, run func() (any, error)) (result json.RawMessage, e *Error) {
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
		result, err = render(value)
	}
	if err != nil {
		return nil, s.explain(method.Name, err)
	}
	if m.bytesLeft -= int64(len(result)); m.batch && m.bytesLeft < 0 {
		return nil, KindResponse.Plain()
	}
	if e := s.countUnsent(m, len(result)); e != nil {
		return nil, e
	}
	return result, nil
}

// handle runs a call's handler, provided that the sender's grant is still valid. It checks the grant after
// the handler, which may have waited for a receipt. In a batch, whose earlier calls can take long, it also checks first.
func (s *Server) handle(ctx context.Context, m *message, c *call) (any, error) {
	if m.batch && s.ended(&m.grant) {
		return nil, grantEnded()
	}
	key := m.grant.key
	value, err := c.method.handlerFor(key.Binding)(ctx, &Request{server: s, message: m, method: c.method, caller: key, args: c.args})
	// The result of a plain submission is kept, because a wallet would report an error as a failed payment.
	submitted := c.method.Scope == apikey.Submit && !c.method.Waits
	_, suspended := value.(*suspendedCall) // Server.resume checks its grant
	if !submitted && !suspended && s.ended(&m.grant) {
		return nil, grantEnded()
	}
	return value, err
}

// Began returns the time at which this call started or, in a batch, the time at which the first call started.
func (req *Request) Began() time.Time { return req.message.began }

// AcquireSearch acquires a heavy-call slot for a call that turns out to be
// expensive. Call leave when the work is done.
func (req *Request) AcquireSearch(ctx context.Context) (leave func(), err error) {
	leave, e := req.server.acquireSearch(ctx, req.caller)
	if e != nil {
		return nil, e
	}
	return leave, nil
}

// acquireSearch acquires a heavy-call slot. One WebSocket can carry enough searches to fill the queue, so a key
// with a connection limit can have only as many running or queued as there are slots.
func (s *Server) acquireSearch(ctx context.Context, key *apikey.Key) (leave func(), e *Error) {
	limit := min(key.MaxConnections, cap(s.Searches.slots))
	return acquireSlot(ctx, s.Searches, s.options.Timeouts.Queue, s.searchQuota, key, limit, "the node is running too many history searches")
}

// acquire acquires a concurrency slot for a call. Call the returned function when the call is done. History
// searches have a separate, small pool of slots, because under the ordinary limit they could use all the CPU. A
// call that holds a transaction admission slot (see Admit) needs no other slot, unless it waits for a receipt.
// The few admission slots already limit such calls. Requiring an ordinary slot too could deadlock, because all
// ordinary slots may be held by calls that are waiting for admission slots.
func (s *Server) acquire(ctx context.Context, m *message, method *Method) (leave func(), e *Error) {
	switch key := m.grant.key; {
	case method.Waits:
		return acquireSlot(ctx, s.WaitingCalls, 0, s.waitingQuota, key, key.MaxWaiting, "the node has too many calls waiting for receipts")
	case m.admitting:
		return func() {}, nil
	case method.Heavy:
		return s.acquireSearch(ctx, key)
	default:
		return acquireSlot(ctx, s.RunningCalls, s.options.Timeouts.Queue, s.runningQuota, key, 0, KindBusy.Meaning)
	}
}

// acquireSlot acquires a slot of a pool within the key's quota. `full` is the error message if the pool stays full.
func acquireSlot(ctx context.Context, pool Semaphore, wait time.Duration, quota *apikey.Quota, key *apikey.Key, limit int, full string) (leave func(), e *Error) {
	release, err := quota.Acquire(key, limit)
	if err != nil {
		return nil, KindBusy.With("%s", err)
	}
	if !pool.AcquireWithin(ctx, wait) {
		release()
		return nil, KindBusy.With("%s", full)
	}
	return func() {
		pool.Release()
		release()
	}, nil
}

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
	if errors.Is(err, context.Canceled) {
		return KindCancelled.Plain()
	}
	s.options.Logger.Error("rpc method failed", "method", method, "err", err)
	return KindInternal.Plain()
}

// Admitting a transaction takes tens of microseconds of CPU, and a client can send any number of
// transactions. So that it cannot starve consensus, admission has few slots, and regularly yields to other
// runnable goroutines. A WebSocket is not read while its message waits for an admission slot, so connections
// take turns, and a client that sends too much experiences backpressure.

// admissionSlots returns half of the processors, but at least two if there are two. Admission is more than half
// of a busy node's work, so a single slot would leave part of the second processor idle.
func admissionSlots(processors int) int { return max(processors/2, min(processors, 2)) }

// admissionsPerYield is the number of admissions after which one yields the processor. Goroutines that pass a slot
// to each other share a time slice, and would otherwise keep the processor for 10 ms. Yielding every time would
// keep the mempool short under load, and so produce more and smaller blocks.
const admissionsPerYield = 16

// Admit waits for an admission slot and then runs submit, which passes a
// transaction to the node.
func (req *Request) Admit(ctx context.Context, submit func() error) error {
	places := req.server.Admissions
	if !req.message.admitting && !places.Acquire(ctx) {
		return KindCancelled.Plain()
	}
	req.message.admitting = false
	defer places.Release() // even if submit panics
	if req.server.admitted.Add(1)%admissionsPerYield == 0 {
		runtime.Gosched()
	}
	return submit()
}
