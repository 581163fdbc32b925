package client

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/tallystick/tallystick/internal/awake"
)

// The limits for repeating a payment's call that a node has rate limited. Beyond them, the call fails over to the next node.
const (
	maxPacedWait    = time.Second // of the delay that the node requests
	maxPacedRetries = 10
	maxSpacing      = 100 * time.Millisecond // between retries; a longer delay is a debt that all calls wait for together
)

// paymentStartKey is the context key for the time at which a call of Pay began.
type paymentStartKey struct{}

// pacer lets rate-limited calls retry one at a time, so that they do not all compete for the node's next free call. The
// oldest payment goes first, so payments finish one after another instead of all timing out. The zero value is ready to use.
type pacer struct {
	mu      sync.Mutex // guards the fields below
	waiting []*turn    // oldest payment first
	running bool       // release is running
}

type turn struct {
	start   time.Time
	spacing time.Duration // until the next turn
	ready   chan struct{}
}

// wait waits for a turn. It returns false if ctx ends first.
func (p *pacer) wait(ctx context.Context, start time.Time, spacing time.Duration) bool {
	t := &turn{start, spacing, make(chan struct{})}
	p.mu.Lock()
	at, _ := slices.BinarySearchFunc(p.waiting, start, func(t *turn, start time.Time) int { return t.start.Compare(start) })
	p.waiting = slices.Insert(p.waiting, at, t)
	if !p.running {
		p.running = true
		go p.release()
	}
	p.mu.Unlock()
	select {
	case <-t.ready:
		return true
	case <-ctx.Done():
		p.mu.Lock()
		defer p.mu.Unlock()
		p.waiting = slices.DeleteFunc(p.waiting, func(other *turn) bool { return other == t })
		return false
	}
}

// release grants turns until no call is waiting.
func (p *pacer) release() {
	for {
		p.mu.Lock()
		if len(p.waiting) == 0 {
			p.running = false
			p.mu.Unlock()
			return
		}
		t := p.waiting[0]
		p.waiting = p.waiting[1:]
		p.mu.Unlock()
		close(t.ready)
		time.Sleep(t.spacing)
	}
}

// pacedAttempt is like attempt, but repeats a payment's call if it is rate limited. The payment then keeps the progress
// that its earlier calls have made.
func (n *node) pacedAttempt(ctx context.Context, limit time.Duration, result any, method string, args ...any) error {
	start, paying := ctx.Value(paymentStartKey{}).(time.Time)
	for retries := 0; ; retries++ {
		err := n.attempt(ctx, limit, result, method, args...)
		e, failed := errors.AsType[*Error](err)
		if !failed {
			return err
		}
		e.unsent = e.unsent && retries == 0
		brieflyLimited := e.Name == "rateLimited" && 0 < e.RetryAfter && e.RetryAfter <= maxPacedWait
		paced := paying && brieflyLimited && retries < maxPacedRetries
		if !paced || !awake.Sleep(ctx, e.RetryAfter) || !n.pacer.wait(ctx, start, min(e.RetryAfter, maxSpacing)) {
			return err
		}
	}
}
