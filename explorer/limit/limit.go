// Package limit bounds concurrent requests, exports, streams or connections, in total and per
// client. A client is an address, an API key or both. The package also carries a request's part of the
// process's memory budget (memory.go).
package limit

import (
	"context"
	"sync"

	"golang.org/x/sync/semaphore"
)

// Limit is safe for concurrent use. It keeps state only for active clients.
type Limit struct {
	all       *semaphore.Weighted // the slots of all clients together
	perClient int64               // the limit per client

	mu      sync.Mutex // guards the fields below
	clients map[string]*slots
}

// slots tracks one client.
type slots struct {
	taken *semaphore.Weighted
	users int // holders and waiters; guarded by Limit.mu
}

// New returns a Limit. `all` is the total number of slots, and `client` is the number per client.
func New(all, client int) *Limit {
	return &Limit{all: semaphore.NewWeighted(int64(all)), perClient: int64(client), clients: map[string]*slots{}}
}

// Acquire waits for a slot of the client and then a global slot, or until ctx ends. If ok is true,
// the caller must call release.
func (l *Limit) Acquire(ctx context.Context, client string) (release func(), ok bool) {
	return l.AcquireWithin(ctx, client, nil)
}

// AcquireWithin is like Acquire, but also waits for the share of the key in ctx, between the two slots. A request that
// waits for its client thus uses no share, and one that waits for its share uses no global slot.
func (l *Limit) AcquireWithin(ctx context.Context, client string, shares *Shares) (release func(), ok bool) {
	s := l.join(client)
	if !take(ctx, s.taken) {
		l.leave(client, s)
		return nil, false
	}
	releaseClient := func() { s.taken.Release(1); l.leave(client, s) }
	releaseShare, ok := shares.Acquire(ctx)
	if !ok {
		releaseClient()
		return nil, false
	}
	if !take(ctx, l.all) {
		releaseShare()
		releaseClient()
		return nil, false
	}
	return func() { l.all.Release(1); releaseShare(); releaseClient() }, true
}

// TryAcquire is Acquire without waiting.
func (l *Limit) TryAcquire(client string) (release func(), ok bool) {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	return l.Acquire(ended, client)
}

// take acquires a slot. A free slot is acquired even if ctx has already ended.
func take(ctx context.Context, slots *semaphore.Weighted) bool {
	return slots.TryAcquire(1) || slots.Acquire(ctx, 1) == nil
}

func (l *Limit) join(client string) *slots {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.clients[client]
	if s == nil {
		s = &slots{taken: semaphore.NewWeighted(l.perClient)}
		l.clients[client] = s
	}
	s.users++
	return s
}

func (l *Limit) leave(client string, s *slots) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s.users--; s.users == 0 {
		delete(l.clients, client)
	}
}
