// Package limit bounds concurrent requests, exports, streams or connections, in total and per
// client address.
package limit

import (
	"context"
	"sync"
)

// Limit is safe for concurrent use. It keeps state only for active addresses.
type Limit struct {
	all        chan struct{} // one element per slot in use
	perAddress int           // the limit per address

	mu        sync.Mutex // guards the fields below
	addresses map[string]*slots
}

// slots tracks one address.
type slots struct {
	taken chan struct{}
	users int // holders and waiters; guarded by Limit.mu
}

// New returns a Limit. `all` is the total number of slots, and `address` is the number per client address.
func New(all, address int) *Limit {
	return &Limit{all: make(chan struct{}, all), perAddress: address, addresses: map[string]*slots{}}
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
		<-s.taken
		l.leave(address, s)
		return nil, false
	}
	return func() { <-l.all; <-s.taken; l.leave(address, s) }, true
}

// TryAcquire is Acquire without waiting.
func (l *Limit) TryAcquire(address string) (release func(), ok bool) {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	return l.Acquire(ended, address)
}

// take acquires a slot. A free slot is acquired even if ctx has already ended.
func take(ctx context.Context, slots chan struct{}) bool {
	select {
	case slots <- struct{}{}:
		return true
	default:
	}
	select {
	case slots <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (l *Limit) join(address string) *slots {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.addresses[address]
	if s == nil {
		s = &slots{taken: make(chan struct{}, l.perAddress)}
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
