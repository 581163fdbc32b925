package app

import (
	"context"
	"sync"

	"github.com/tallystick/tallystick/crypto"
)

// keptAdmissions is the number of recently admitted transaction hashes that are retained.
const keptAdmissions = 16 << 10

// admissions is a ring buffer of the hashes of the transactions most recently added to
// the mempool, numbered from 1 in arrival order. Each subscriber reads from its own
// position at its own pace. Only the last keptAdmissions entries are retained.
type admissions struct {
	mu     sync.Mutex // guards the fields below
	last   uint64     // number of the newest entry
	kept   []crypto.Hash
	notify chan struct{} // closed by the next add; nil if there are no waiters
}

// add appends a hash and wakes any waiters.
func (a *admissions) add(hash crypto.Hash) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.last++; len(a.kept) < keptAdmissions {
		a.kept = append(a.kept, hash)
	} else {
		a.kept[(a.last-1)%keptAdmissions] = hash
	}
	if a.notify != nil {
		close(a.notify)
		a.notify = nil
	}
}

// after returns up to `limit` hashes that follow the entry with the given number. The result upTo is the number
// from which to resume. Entries that are no longer retained are skipped.
func (a *admissions) after(number uint64, limit int) (hashes []crypto.Hash, upTo uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	oldest := a.last - uint64(len(a.kept))
	number = max(oldest, min(number, a.last))
	for ; number < a.last && len(hashes) < limit; number++ {
		hashes = append(hashes, a.kept[number%keptAdmissions])
	}
	return hashes, number
}

// wait blocks until there is an entry after the one with the given number, or ctx is done.
func (a *admissions) wait(ctx context.Context, number uint64) error {
	for {
		a.mu.Lock()
		if a.last > number {
			a.mu.Unlock()
			return nil
		}
		if a.notify == nil {
			a.notify = make(chan struct{})
		}
		again := a.notify
		a.mu.Unlock()
		select {
		case <-again:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Admitted returns up to limit hashes of the transactions admitted after the given sequence number. These are
// the transactions from clients or peers that this node added to its mempool. It also returns the sequence
// number from which to resume. The transactions may no longer be pending. Only the last 16,384 hashes are
// retained, and older ones are skipped. Numbering restarts with the process.
func (a *Application) Admitted(behind uint64, limit int) (hashes []crypto.Hash, upTo uint64) {
	return a.pending.admissions.after(behind, limit)
}

// AwaitAdmission blocks until a transaction is admitted after the given sequence
// number, or ctx is done.
func (a *Application) AwaitAdmission(ctx context.Context, behind uint64) error {
	return a.pending.admissions.wait(ctx, behind)
}
