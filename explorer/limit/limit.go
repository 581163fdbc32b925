// Package limit bounds concurrent requests, exports, streams or connections, in total and per
// client address.
package limit

import (
	"context"
	"sync"

	"golang.org/x/sync/semaphore"
)

// Limit is safe for concurrent use. It keeps state only for active addresses.
type Limit struct {
	all        *semaphore.Weighted // the slots of all addresses together
	perAddress int64               // the limit per address

	mu        sync.Mutex // guards the fields below
	addresses map[string]*slots
}

// slots tracks one address.
type slots struct {
	taken *semaphore.Weighted
	users int // holders and waiters; guarded by Limit.mu
}

// New returns a Limit. `all` is the total number of slots, and `address` is the number per client address.
func New(all, address int) *Limit {
	return &Limit{all: semaphore.NewWeighted(int64(all)), perAddress: int64(address), addresses: map[string]*slots{}}
}

// Acquire waits for a per-address slot and then a global slot, or until ctx ends. If ok is true,
// the caller must call release.
func (l *Limit) Acquire(ctx context.Context, address string) (release func(), ok bool) {
	s := l.join(address)
	if !take(ctx, s.taken) {
		l.leave(address, s)
		return nil, false
	}
	if !take(ctx, l.all) {
		s.taken.Release(1)
		l.leave(address, s)
		return nil, false
	}
	return func() { l.all.Release(1); s.taken.Release(1); l.leave(address, s) }, true
}

// TryAcquire is Acquire without waiting.
func (l *Limit) TryAcquire(address string) (release func(), ok bool) {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	return l.Acquire(ended, address)
}

// take acquires a slot. A free slot is acquired even if ctx has already ended.
func take(ctx context.Context, slots *semaphore.Weighted) bool {
	return slots.TryAcquire(1) || slots.Acquire(ctx, 1) == nil
}

func (l *Limit) join(address string) *slots {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.addresses[address]
	if s == nil {
		s = &slots{taken: semaphore.NewWeighted(l.perAddress)}
		l.addresses[address] = s
	}
	s.users++
	return s
}

func (l *Limit) leave(address string, s *slots) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s.users--; s.users == 0 {
		delete(l.addresses, address)
	}
}
