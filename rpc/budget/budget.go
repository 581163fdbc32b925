// Package budget bounds the memory of a process's answers, however many clients read at once.
//
// Each request or subscription has a Reservation, which goes through these steps:
//
//  1. Before it decodes a stored block or receipt, it calls Fit with an estimate from the stored size.
//  2. If Fit fails, the reader drops what it has built, waits, and starts again (Do). It therefore holds no memory,
//     lock or iterator while it waits.
//  3. Keep ends the work, and keeps only the memory of the result.
//  4. Release frees that memory, once the result has been sent.
//
// There are three limits: the total, the part that bound keys share, and the share of each key that has a connection
// limit. One rule applies to all three: a reservation can grow while the other reservations hold less than the limit. So
// a lone reader always gets its answer, the reader that grew last can always finish, and a limit is exceeded by at most
// one reservation. Unbound keys ignore that excess of the bound keys, and so always have their quarter.
//
// A few large results that are read slowly can fill a shared limit for long. A key that needs little therefore gets a
// higher limit. Small work is not counted, and is bounded by the servers' limits on concurrency.
package budget

import (
	"container/list"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/tallystick/tallystick/rpc/apikey"
)

const (
	// DefaultBytes is the total of a node or a standalone explorer. The garbage collector needs as much again.
	DefaultBytes = 256 << 20
	// SmallBytes is the size up to which work is neither counted nor refused.
	SmallBytes = 128 << 10
	// Patience is how long a request should wait for memory before it is refused as busy.
	Patience = 5 * time.Second

	// modestParts divides the total to give the amount up to which a key gets the higher limits. That is 4 MiB, which is
	// enough for a block of a thousand payments.
	modestParts = 64
)

// Budget is safe for concurrent use.
type Budget struct {
	mu             sync.Mutex // guards the fields below, and the pools
	all, customers pool
	keys           map[apikey.Hash]*pool // has no empty pools
	waiting        list.List             // of *waiter, in order of arrival
}

// pool is one limit, and the bytes that count against it.
type pool struct {
	limit int
	usage
}

// usage separates the two kinds of memory, so that work in progress never causes a finished result to be refused.
type usage struct{ work, results int }

// New returns a budget with the given total. Bound keys together get three quarters of it, and each key with a
// connection limit an eighth.
func New(bytes int) *Budget {
	return &Budget{all: pool{limit: bytes}, customers: pool{limit: bytes / 4 * 3}, keys: map[apikey.Hash]*pool{}}
}

// Reserved returns the bytes that are reserved now.
func (b *Budget) Reserved() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.all.work + b.all.results
}

// FullError means that other readers hold the memory. Its text is a message for the client.
type FullError struct {
	message string
	bytes   int // of the work that was refused
}

func (e *FullError) Error() string { return e.message }

// Reservation is the memory of one request or subscription. It is not safe for concurrent use. A nil or zero
// Reservation accepts everything, for the few readers that must never wait.
type Reservation struct {
	budget *Budget
	key    *apikey.Key
	usage  // as counted in the pools

	largest, added int // the estimates of the current work
}

// For returns an empty reservation. key is nil if the server requires none.
func (b *Budget) For(key *apikey.Key) Reservation { return Reservation{budget: b, key: key} }

func (r *Reservation) counts() bool { return r != nil && r.budget != nil }

// Fit reserves memory for one step of the work, such as decoding and encoding a receipt. Steps run in turn, so only the
// largest counts. Fit never waits. Its error is a *FullError.
func (r *Reservation) Fit(bytes int) error {
	if !r.counts() {
		return nil
	}
	r.largest = max(r.largest, bytes)
	need := r.largest + r.added
	if need <= max(r.work, SmallBytes) {
		return nil
	}
	need = max(need, r.work+r.work/8) // so that a long scan seldom takes the lock
	r.budget.mu.Lock()
	defer r.budget.mu.Unlock()
	if message := r.refusal(usage.total, need); message != "" {
		return &FullError{message, need}
	}
	r.set(usage{need, r.results})
	return nil
}

// Add records memory that stays until the work ends, such as the items found so far. The next Fit reserves it.
func (r *Reservation) Add(bytes int) {
	if r.counts() {
		r.added += bytes
	}
}

// Keep ends the work, and reserves the bytes of its result until Release. It never waits, and can fail only if the result
// is larger than the work. Its error is a *FullError.
func (r *Reservation) Keep(bytes int) error {
	if !r.counts() {
		return nil
	}
	r.largest, r.added = 0, 0
	if bytes == 0 && r.work == 0 {
		return nil
	}
	r.budget.mu.Lock()
	defer r.budget.mu.Unlock()
	defer r.budget.admitWaiters()
	if bytes > r.work {
		if message := r.refusal(usage.unsent, bytes); message != "" {
			r.set(usage{0, r.results})
			return &FullError{message, bytes}
		}
	}
	r.set(usage{0, r.results + bytes})
	return nil
}

// EndWork frees the memory of work that has no result to keep.
func (r *Reservation) EndWork() { _ = r.Keep(0) }

// Release frees all of the reservation's memory. The reservation can then be used again.
func (r *Reservation) Release() {
	if !r.counts() {
		return
	}
	if r.largest, r.added = 0, 0; r.usage == (usage{}) {
		return
	}
	r.budget.mu.Lock()
	defer r.budget.mu.Unlock()
	r.set(usage{})
	r.budget.admitWaiters()
}

// Do runs work, which must be safe to repeat. If that returns a *FullError, Do waits until the memory is reserved, and
// runs it again. It returns that error if ctx ends first, or after a total wait of `patience`, unless that is 0.
func (r *Reservation) Do(ctx context.Context, patience time.Duration, work func() error) error {
	err := work()
	if err == nil {
		return nil
	}
	if patience > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, patience)
		defer cancel()
	}
	for {
		full, is := errors.AsType[*FullError](err)
		if !is || !r.wait(ctx, full.bytes) {
			return err
		}
		err = work()
	}
}

// waiter is a reservation that waits for the memory of its work.
type waiter struct {
	*Reservation
	bytes    int
	admitted chan struct{} // closed when the bytes are reserved
}

// wait frees the work so far, and reserves the given amount for another attempt. It returns false if ctx ends first.
func (r *Reservation) wait(ctx context.Context, bytes int) bool {
	if r.EndWork(); !r.counts() || ctx.Err() != nil {
		return false
	}
	b, w := r.budget, &waiter{r, bytes, make(chan struct{})}
	b.mu.Lock()
	place := b.waiting.PushBack(w)
	b.admit(place)
	b.mu.Unlock()
	select {
	case <-w.admitted:
		return true
	case <-ctx.Done():
	}
	b.mu.Lock()
	b.waiting.Remove(place)
	b.mu.Unlock()
	r.EndWork() // it may have been admitted meanwhile
	return false
}

// admitWaiters admits the waiters that now fit, oldest first. The caller of this and the following methods holds Budget.mu.
func (b *Budget) admitWaiters() {
	for place := b.waiting.Front(); place != nil; {
		next := place.Next()
		b.admit(place)
		place = next
	}
}

func (b *Budget) admit(place *list.Element) {
	if w := place.Value.(*waiter); w.refusal(usage.total, w.bytes) == "" {
		w.set(usage{w.bytes, w.results})
		b.waiting.Remove(place)
		close(w.admitted)
	}
}

func (u usage) total() int  { return u.work + u.results }
func (u usage) unsent() int { return u.results }

func (r *Reservation) bound() bool    { return r.key != nil && r.key.Binding != nil }
func (r *Reservation) hasShare() bool { return r.key != nil && r.key.MaxConnections > 0 }

// refusal returns why the reservation's work cannot grow to the given bytes, or "". size selects the memory that counts.
func (r *Reservation) refusal(size func(usage) int, bytes int) string {
	b := r.budget
	others := func(p *pool) int { return size(p.usage) - size(r.usage) }
	ofKey := r.results + bytes
	if r.hasShare() && b.keys[r.key.Hash] != nil {
		own := b.keys[r.key.Hash]
		if others(own) >= own.limit {
			return "this API key has reached its limit of memory for large or unread results"
		}
		ofKey += others(own)
	}
	limit := func(p *pool) int {
		if ofKey <= b.all.limit/modestParts {
			return p.limit / 4 * 7
		}
		return p.limit
	}
	all := others(&b.all)
	if !r.bound() {
		all -= max(size(b.customers.usage)-b.customers.limit, 0)
	}
	switch {
	case r.bound() && others(&b.customers) >= limit(&b.customers):
		return "the server has reached its limit of memory for customers' large or unread results"
	case all >= limit(&b.all):
		return "the server has reached its limit of memory for large or unread results"
	}
	return ""
}

// set changes the reservation and its pools.
func (r *Reservation) set(u usage) {
	b := r.budget
	change := func(p *pool) {
		p.work += u.work - r.work
		p.results += u.results - r.results
	}
	change(&b.all)
	if r.bound() {
		change(&b.customers)
	}
	if r.hasShare() {
		own := b.keys[r.key.Hash]
		if own == nil {
			own = &pool{limit: b.all.limit / 8}
			b.keys[r.key.Hash] = own
		}
		if change(own); own.total() == 0 {
			delete(b.keys, r.key.Hash)
		}
	}
	r.usage = u
}
