package jsonrpc

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// Semaphore limits concurrency to a fixed number of slots.
type Semaphore struct {
	slots   chan struct{}
	waiting *atomic.Int64
}

// NewSemaphore returns a semaphore with size slots.
func NewSemaphore(size int) Semaphore {
	return Semaphore{make(chan struct{}, size), new(atomic.Int64)}
}

// TryAcquire acquires a slot if one is free.
func (g Semaphore) TryAcquire() bool {
	select {
	case g.slots <- struct{}{}:
		return true
	default:
		return false
	}
}

// queueFactor is the number of callers per slot that can wait in AcquireWithin.
const queueFactor = 4

// AcquireWithin waits up to d for a slot. It returns false if it got no slot or ctx ended.
func (g Semaphore) AcquireWithin(ctx context.Context, d time.Duration) bool {
	if g.TryAcquire() {
		return true
	}
	if g.waiting.Add(1) > int64(queueFactor*cap(g.slots)) {
		g.waiting.Add(-1)
		return false
	}
	defer g.waiting.Add(-1)
	select {
	case g.slots <- struct{}{}:
		return true
	case <-time.After(d):
	case <-ctx.Done():
	}
	return false
}

// Acquire waits for a slot, with no limit on the time or the number of waiters.
// It returns false if ctx ends first.
func (g Semaphore) Acquire(ctx context.Context) bool {
	if g.TryAcquire() {
		return true
	}
	g.waiting.Add(1)
	defer g.waiting.Add(-1)
	select {
	case g.slots <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// Release releases a slot.
func (g Semaphore) Release() { <-g.slots }

// Waiting returns the number of callers waiting for a slot.
func (g Semaphore) Waiting() int { return int(g.waiting.Load()) }

// InUse returns the number of slots in use.
func (g Semaphore) InUse() int { return len(g.slots) }

// tracker counts operations in progress, so that shutdown can wait for them.
type tracker struct {
	mu      sync.Mutex // guards closed, and is held while running is incremented
	closed  bool
	running sync.WaitGroup
}

// begin registers an operation. It returns false if the tracker is closed.
func (t *tracker) begin() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.closed {
		t.running.Add(1)
	}
	return !t.closed
}

// end unregisters an operation.
func (t *tracker) end() { t.running.Done() }

// close prevents new operations, and returns a channel that is closed when the
// last one has ended.
func (t *tracker) close() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closed = true
	idle := make(chan struct{})
	go func() {
		t.running.Wait()
		close(idle)
	}()
	return idle
}

// workers is a pool of reusable goroutines for calls. A new goroutine per call
// would have to grow its stack each time.
type workers struct {
	jobs chan func()
}

// workerIdleTimeout is how long an idle worker waits for a job before it exits.
const workerIdleTimeout = 5 * time.Second

func newWorkers() workers { return workers{make(chan func())} }

// run runs job on another goroutine. It never blocks.
func (w workers) run(job func()) {
	select {
	case w.jobs <- job:
	default:
		go w.work(job)
	}
}

func (w workers) work(job func()) {
	timer := time.NewTimer(workerIdleTimeout)
	defer timer.Stop()
	for {
		job()
		timer.Reset(workerIdleTimeout)
		select {
		case job = <-w.jobs:
		case <-timer.C:
			return
		}
	}
}
