package jsonrpc

import (
	"context"
	"encoding/json"
	"errors"
	"runtime"
	"runtime/debug"
	"slices"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/wire"
)

// answer runs the calls of a message in order and returns the response, which
// is empty if all calls are notifications, the call is suspended, or m.stream is the response. Call release after
// sending a response.
func (s *Server) answer(ctx context.Context, m *message) []byte {
	m.began, m.bytesLeft = time.Now(), MaxBatchResponse
	if len(m.calls) == 0 {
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

// call acquires a concurrency slot, runs the method's handler, and returns its result or an *Error. If the
// handler suspends the call, Server.resume finishes it.
func (s *Server) call(ctx context.Context, m *message, c *call) (json.RawMessage, *Error) {
	if c.refused != nil {
		s.metrics.observe("invalid", 0, c.refused)
		return nil, c.refused
	}
	started := time.Now()
	if m.bytesLeft < 0 && c.method.onlyReads() { // the result would be discarded
		return nil, s.observe(c.method, started, KindResponse.Plain())
	}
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

// produce encodes the result of run, or sets m.suspended or m.stream. Internal failures are logged here; the
// client learns only that the call failed.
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
	if err != nil {
		return nil, s.explain(method.Name, err)
	}
	if result, ok := value.(acceptedResult); ok {
		return json.RawMessage(result), nil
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
	return s.countUnsent(m, bytes)
}

// acceptedResult is an encoded result that has passed Server.accept.
type acceptedResult []byte

// Accept accepts a result for sending, or returns the error that the client gets instead. It is for a handler that
// consumes its result, and may do so only if Accept succeeds. The handler must return what Accept returns.
func (req *Request) Accept(ctx context.Context, value any) (any, error) {
	result, err := render(value)
	switch {
	case err != nil:
		return nil, err
	case req.server.ended(&req.message.grant):
		return nil, grantEnded()
	case ctx.Err() != nil || req.call.id == nil: // nobody would receive the result
		return nil, KindCancelled.Plain()
	}
	// A retry cannot have a smaller result, so the result must not count for more than the buffer can ever hold.
	if e := req.server.accept(req.message, req.method, min(len(result), maxUnsentBytes/2)); e != nil {
		return nil, e
	}
	return acceptedResult(result), nil
}

// Submitted records that the node has accepted the call's transaction.
func (req *Request) Submitted(hash crypto.Hash) { req.call.submitted = &hash }

// handle runs a call's handler, provided that the sender's grant is still valid. It checks the grant after
// the handler, which may have waited for a receipt. In a batch, whose earlier calls can take long, it also checks first.
func (s *Server) handle(ctx context.Context, m *message, c *call) (any, error) {
	if m.batch && s.ended(&m.grant) {
		return nil, grantEnded()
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
		return s.acquireRunning(ctx, &m.grant)
	}
}

// acquireRunning acquires a slot for an ordinary call. A result uses memory before it counts as unsent, and one
// WebSocket can carry many calls, so the calls of a key with a connection limit first wait for that key's slots.
func (s *Server) acquireRunning(ctx context.Context, g *grant) (leave func(), e *Error) {
	own := g.running
	if own != nil && !own.started.Acquire(ctx) {
		return nil, KindCancelled.Plain()
	}
	release, e := acquireSlot(ctx, s.RunningCalls, s.options.Timeouts.Queue, s.runningQuota, g.key, 0, KindBusy.Meaning)
	switch {
	case own == nil:
		return release, e
	case e != nil:
		own.started.Release()
		return nil, e
	case !own.active.Acquire(ctx): // last, because Idle reacquires it while holding the other slots
		release()
		own.started.Release()
		return nil, KindCancelled.Plain()
	}
	return func() {
		own.active.Release()
		release()
		own.started.Release()
	}, nil
}

// Idle runs wait, and lets the key run another call meanwhile. Use it for a wait that needs no processor. The method must
// be an ordinary read: it must not be heavy, submit transactions or be marked as waiting.
func (req *Request) Idle(wait func()) {
	if own := req.message.grant.running; own != nil {
		own.active.Release()
		defer own.active.Acquire(context.Background()) // the call must have a slot to release, even if it was cancelled
	}
	wait()
}

// acquireSlot acquires a slot of a pool within the key's quota. `full` is the error message if the pool stays full.
func acquireSlot(
	ctx context.Context, pool Semaphore, wait time.Duration, quota *apikey.Quota, key *apikey.Key, limit int, full string,
) (leave func(), e *Error) {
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
