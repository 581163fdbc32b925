package jsonrpc

import (
	"context"
	"sync"
	"time"

	"github.com/tallystick/tallystick/rpc/budget"
)

// A busy WebSocket has thousands of calls that wait for receipts, and one block completes hundreds of them. A
// handler can suspend such a call, which then keeps its slots but not its goroutine. One goroutine resumes calls for
// as long as some are ready, and then writes their responses together.

// Watch starts to wait for a result. It passes the result to deliver, which never blocks and can be called from
// any goroutine, even before Watch returns. Only the first delivery counts. If Watch succeeds, the server calls
// stop once, when the call has ended.
type Watch func(deliver func(result any)) (stop func(), err error)

// CanSuspend reports whether the handler may call Suspend. It is true for a waiting method that is called over a
// WebSocket, with an id and outside a batch.
func (req *Request) CanSuspend() bool {
	m := req.message
	return req.method.Waits && m.conn != nil && !m.batch && m.calls[0].id != nil
}

// Suspend ends the call with the result that watch delivers. The handler must immediately return what Suspend
// returns. If no result arrives, explain converts the cause to the call's error. The cause is
// the error of watch, context.DeadlineExceeded after the timeout, or context.Canceled if the client disconnects or
// the server stops.
func (req *Request) Suspend(timeout time.Duration, watch Watch, explain func(cause error) error) (any, error) {
	conn, call := req.message.conn, &suspendedCall{message: req.message, explain: explain}
	stop, err := watch(func(result any) { conn.resolve(call, result, nil) })
	if err != nil {
		return nil, explain(err)
	}
	call.stop = stop
	call.timer = time.AfterFunc(timeout, func() { conn.resolve(call, nil, context.DeadlineExceeded) })
	return call, nil
}

// suspendedCall is the only call of a message, between the return of its handler and its response.
type suspendedCall struct {
	message *message
	explain func(cause error) error
	stop    func()
	timer   *time.Timer

	// These fields are set once, under suspendedCalls.mu. Server.resume then clears result.
	resolved bool
	result   any
	cause    error // why there is no result
}

// suspendedCalls holds the suspended calls of a WebSocket. A call becomes ready when it has been both parked and
// resolved, in either order.
type suspendedCalls struct {
	mu        sync.Mutex                  // guards the fields below
	parked    map[*suspendedCall]struct{} // the calls that are not resolved yet
	ready     []*suspendedCall            // the calls to resume
	resuming  bool                        // a worker will take the calls that are added to ready
	cancelled bool                        // the connection or the server has ended
}

// park takes over a call from the goroutine that ran its handler.
func (c *webSocket) park(call *suspendedCall) {
	s := &c.suspended
	s.mu.Lock()
	defer s.mu.Unlock()
	s.parked[call] = struct{}{}
	if call.resolved || s.cancelled {
		c.resolveLocked(call, nil, context.Canceled)
	}
}

// resolve records a call's result or the cause of its failure, unless the call is already resolved.
func (c *webSocket) resolve(call *suspendedCall, result any, cause error) {
	c.suspended.mu.Lock()
	defer c.suspended.mu.Unlock()
	c.resolveLocked(call, result, cause)
}

// cancelSuspended cancels the suspended calls, including any that are parked later.
func (c *webSocket) cancelSuspended() {
	s := &c.suspended
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cancelled = true
	for call := range s.parked {
		c.resolveLocked(call, nil, context.Canceled)
	}
}

func (c *webSocket) resolveLocked(call *suspendedCall, result any, cause error) {
	if !call.resolved {
		call.resolved = true
		call.result = result
		call.cause = cause
	}
	s := &c.suspended
	if _, parked := s.parked[call]; !parked {
		return
	}
	delete(s.parked, call)
	s.ready = append(s.ready, call)
	if !s.resuming {
		s.resuming = true
		c.server.workers.run(c.resumeReady)
	}
}

// takeReady removes and returns the calls that are ready. If there are none, the caller must stop resuming.
func (s *suspendedCalls) takeReady() []*suspendedCall {
	s.mu.Lock()
	defer s.mu.Unlock()
	calls := s.ready
	s.ready, s.resuming = nil, len(calls) > 0
	return calls
}

// resumeReady responds to the calls that are ready. It ends all of them before it writes, so that a client that
// does not read its responses holds no slots of the server. The connection's limit on unanswered messages bounds
// their number.
func (c *webSocket) resumeReady() {
	var messages []*message
	var answers [][]byte
	// A call does not wait for memory that the answers so far could hold, or after another call's wait has timed out.
	held, starved := 0, false
	for calls := c.suspended.takeReady(); len(calls) > 0; calls = c.suspended.takeReady() {
		for _, call := range calls {
			call.message.starved = starved || held > budget.SmallBytes
			answer := c.server.resume(call)
			held, starved = held+len(answer), call.message.starved
			c.outbox.add(len(answer))
			messages, answers = append(messages, call.message), append(answers, answer)
		}
	}
	for i, m := range messages {
		c.respond(m, answers[i], i < len(messages)-1)
		answers[i] = nil // it no longer counts as unsent
	}
}

// resume ends a suspended call, and returns its response.
func (s *Server) resume(call *suspendedCall) []byte {
	call.timer.Stop()
	call.stop()
	m := call.message
	c := &m.calls[0]
	result, e := s.produce(m.conn.ctx, m, c.method, func() (any, error) {
		switch {
		case s.ended(&m.grant):
			return nil, grantEnded()
		case call.cause != nil:
			return nil, call.explain(call.cause)
		}
		return call.result, nil
	})
	call.result = nil // only the encoded result stays reserved
	m.memory.EndWork()
	m.leave()
	s.calls.end()
	return c.response(result, s.observe(m, c, m.began, e)).encode()
}
