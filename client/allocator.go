package client

import (
	"fmt"
	"sync"
	"time"

	"github.com/tallystick/tallystick/client/nonces"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// NonceAllocator reserves nonces for transactions that are not committed yet. Every Client has an in-memory
// allocator; PayOptions.Nonces can replace it with one that several processes share.
type NonceAllocator interface {
	// Reserve reserves a nonce of sender until validUntil. next is the account's next
	// nonce, and the search for a free one should start at next+skip.
	Reserve(sender crypto.Address, next, skip ledger.Nonce, validUntil ledger.UnixTime) ledger.Nonce
	// Release frees a reserved nonce that no submitted transaction uses.
	Release(sender crypto.Address, nonce ledger.Nonce)
}

// memoryAllocator is the NonceAllocator of a Client.
type memoryAllocator struct {
	mu        sync.Mutex // guards the fields below
	accounts  map[crypto.Address]nonces.Reservations
	sweepSize int // sweep runs when this many accounts are tracked
}

func (a *memoryAllocator) Reserve(sender crypto.Address, next, skip ledger.Nonce, validUntil ledger.UnixTime) ledger.Nonce {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.account(sender, next).Reserve(next, skip, validUntil)
}

func (a *memoryAllocator) reserveDraft(sender crypto.Address, next ledger.Nonce, validUntil ledger.UnixTime) (ledger.Nonce, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	nonce, ok := a.account(sender, next).ReserveDraft(next, validUntil)
	if !ok {
		return 0, &Error{Name: NameTooManyDrafts, Message: fmt.Sprintf("account %s already has %d uncommitted drafts", sender, nonces.MaxDrafts),
			Hint: "submit some of them first, or set BuildOptions.Nonce"}
	}
	return nonce, nil
}

// account returns the current reservations of an account. The caller holds mu.
func (a *memoryAllocator) account(sender crypto.Address, next ledger.Nonce) nonces.Reservations {
	now := ledger.UnixTime(time.Now().Unix())
	if len(a.accounts) >= a.sweepSize {
		a.sweep(now)
	}
	if a.accounts[sender] == nil {
		a.accounts[sender] = nonces.Reservations{}
	}
	a.accounts[sender].Prune(next, now)
	return a.accounts[sender]
}

func (a *memoryAllocator) Release(sender crypto.Address, nonce ledger.Nonce) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.accounts[sender], nonce)
}

// sweep removes the accounts whose reservations have all expired.
func (a *memoryAllocator) sweep(now ledger.UnixTime) {
	active := map[crypto.Address]nonces.Reservations{}
	for sender, reserved := range a.accounts {
		if reserved.Prune(0, now); len(reserved) > 0 {
			active[sender] = reserved
		}
	}
	a.accounts, a.sweepSize = active, 2*len(active)+64
}
