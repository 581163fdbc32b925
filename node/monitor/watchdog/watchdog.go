// Package watchdog lets health checks and metrics observe code that may block indefinitely,
// without blocking themselves.
package watchdog

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// Watchdog measures how long a task has made no progress. The zero value is ready to use.
type Watchdog struct {
	due atomic.Pointer[time.Time] // when progress was expected; nil unless Run is running
}

// Run monitors a task until ctx ends, by calling the `progressed` callback at the given interval. The task
// counts as blocked while that callback returns false or hangs. If the task stays blocked for the duration
// `limit`, Run calls the `stuck` callback, and does not call it again until the task has made progress.
func (w *Watchdog) Run(ctx context.Context, interval, limit time.Duration, progressed func() bool, stuck func()) {
	alarm := time.AfterFunc(interval+limit, stuck)
	defer alarm.Stop()
	defer w.due.Store(nil)
	for ok := true; ; ok = progressed() {
		if ok {
			w.due.Store(new(time.Now().Add(interval)))
			alarm.Reset(interval + limit)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(interval):
		}
	}
}

// Blocked returns how long the task has been blocked, or 0.
func (w *Watchdog) Blocked() time.Duration {
	if due := w.due.Load(); due != nil {
		return max(0, time.Since(*due))
	}
	return 0
}

// Sampler reads a value with a function that may block. It is safe for concurrent use.
type Sampler[T any] struct {
	read  func() T
	limit time.Duration

	mu      sync.Mutex
	last    T               // guarded by mu
	reading context.Context // ends when the running read returns or is overdue; nil if none runs; guarded by mu
}

// NewSampler returns a sampler that holds the value `initial` until the first call of `read` returns.
func NewSampler[T any](initial T, limit time.Duration, read func() T) *Sampler[T] {
	return &Sampler[T]{read: read, limit: limit, last: initial}
}

// Get returns a fresh value, or the previous one if the read function has been running for longer than the
// limit. Concurrent calls share one read, so a blocked read occupies only one goroutine.
func (s *Sampler[T]) Get() T {
	<-s.start().Done()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.last
}

// start starts a read unless one is running, and returns its context.
func (s *Sampler[T]) start() context.Context {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.reading != nil {
		return s.reading
	}
	reading, done := context.WithTimeout(context.Background(), s.limit)
	s.reading = reading
	go func() {
		defer done()
		value := s.read()
		s.mu.Lock()
		defer s.mu.Unlock()
		s.last, s.reading = value, nil
	}()
	return reading
}
