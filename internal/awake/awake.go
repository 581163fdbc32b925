// Package awake provides timeouts that count only the time during which the
// machine is running. With an ordinary timeout, a computer that sleeps or a
// virtual machine that is paused during a call would wake up past its deadline
// and blame the server, even though the response has arrived.
package awake

import (
	"context"
	"sync/atomic"
	"time"
)

// steps is the number of ticks into which a timeout is divided.
const steps = 10

// WithTimeout is like context.WithTimeout, but divides the limit into ticks and counts them, so that a
// suspension of any length uses up only one tick. The returned context does not report the timeout as a
// deadline.
func WithTimeout(parent context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	go func() {
		step := time.NewTicker(max(limit/steps, 1))
		defer step.Stop()
		for left := steps; left > 0; {
			select {
			case <-step.C: // the ticker drops ticks missed during a suspension
				if pauses(parent).Load() == 0 {
					left--
				}
			case <-ctx.Done():
				return
			}
		}
		cancel(context.DeadlineExceeded)
	}()
	return limited{ctx}, func() { cancel(context.Canceled) }
}

type pausesKey struct{}

// Pausable returns a context under which Pause stops the timeouts of WithTimeout.
func Pausable(parent context.Context) context.Context {
	return context.WithValue(parent, pausesKey{}, new(atomic.Int32))
}

// Pause stops every timeout that has the same Pausable ancestor as ctx, until resume is called. It has no effect if
// there is no such ancestor.
func Pause(ctx context.Context) (resume func()) {
	count := pauses(ctx)
	count.Add(1)
	return func() { count.Add(-1) }
}

// pauses returns the number of pauses that are in effect.
func pauses(ctx context.Context) *atomic.Int32 {
	if count, ok := ctx.Value(pausesKey{}).(*atomic.Int32); ok {
		return count
	}
	return new(atomic.Int32)
}

// The limited type is a context whose Err distinguishes a timeout from a cancellation. context.Cause still
// returns the error that was given as the cause of a cancellation.
type limited struct{ context.Context }

func (c limited) Err() error {
	err := c.Context.Err()
	if err != nil && context.Cause(c.Context) == context.DeadlineExceeded {
		return context.DeadlineExceeded
	}
	return err
}

// Sleep waits for d, and returns false if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
