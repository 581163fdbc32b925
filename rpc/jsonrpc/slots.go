package jsonrpc

import (
	"context"
	"runtime"
	"time"

	"github.com/tallystick/tallystick/rpc/apikey"
)

// AcquireSearch acquires a heavy-call slot for a call that turns out to be
// expensive. Call leave when the work is done.
func (req *Request) AcquireSearch(ctx context.Context) (leave func(), err error) {
	leave, e := req.server.acquireSearch(ctx, &req.message.grant)
	if e != nil {
		return nil, e
	}
	return leave, nil
}

// acquireSearch acquires a heavy-call slot. One WebSocket can carry enough searches to fill the queue, so a key
// with a connection limit can have only as many running or queued as there are slots. They first wait for that key's
// few slots, so that other keys' searches need not wait for them.
func (s *Server) acquireSearch(ctx context.Context, g *grant) (leave func(), e *Error) {
	release, err := s.searchQuota.Acquire(g.key, min(g.key.MaxConnections, cap(s.Searches.slots)))
	if err != nil {
		return nil, KindBusy.With("%s", err)
	}
	if own := g.running; own != nil {
		if !own.searching.Acquire(ctx) {
			release()
			return nil, KindCancelled.Plain()
		}
		releaseQuota := release
		release = func() {
			own.searching.Release()
			releaseQuota()
		}
	}
	return enter(ctx, s.Searches, s.options.Timeouts.Queue, release, "the node is running too many history searches")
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
		return s.acquireSearch(ctx, &m.grant)
	default:
		return s.acquireRunning(ctx, &m.grant)
	}
}

// acquireRunning acquires a slot for an ordinary call. One WebSocket can carry many calls, so the calls of a key
// with a connection limit first wait for that key's slots.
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
	return enter(ctx, pool, wait, release, full)
}

// enter acquires a slot of a pool. It calls release when that slot is left, or if the pool stays full.
func enter(ctx context.Context, pool Semaphore, wait time.Duration, release func(), full string) (leave func(), e *Error) {
	if !pool.AcquireWithin(ctx, wait) {
		release()
		return nil, KindBusy.With("%s", full)
	}
	return func() {
		pool.Release()
		release()
	}, nil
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
