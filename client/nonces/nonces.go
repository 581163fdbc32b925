// Package nonces allocates the nonces of one account among senders on one machine.
//
// A node reports only the nonces that blocks have spent. It does not count drafts (transactions that are
// built but not sent) or transactions in flight, so their nonces are reserved here. Senders on other machines
// can still pick the same nonce; client.Pay resolves those conflicts.
package nonces

import (
	"maps"
	"math"

	"github.com/tallystick/tallystick/ledger"
)

// Reservations maps each reserved nonce to the validUntil of its transaction, which
// is 0 if the transaction never expires. It is not safe for concurrent use.
type Reservations map[ledger.Nonce]ledger.UnixTime

// Prune removes the reservations that have expired or are below the account's nonce
// window; next is the account's next nonce. Spent nonces inside the window stay
// reserved, because a lagging node can report them as unspent.
func (r Reservations) Prune(next ledger.Nonce, now ledger.UnixTime) {
	maps.DeleteFunc(r, func(nonce ledger.Nonce, validUntil ledger.UnixTime) bool {
		return expiry(validUntil) < now || nonce+ledger.WindowBelow < next
	})
}

// MaxDrafts is how many nonces of an account's window can be reserved by drafts. The rest stay free, so that
// abandoned drafts never block client.Pay.
const MaxDrafts = 1000

// Reserve reserves a nonce until validUntil. It takes the first free nonce of the window that starts at next,
// searching from next+skip and wrapping around. If no nonce in the window is free or reusable, it returns a
// nonce above the window.
func (r Reservations) Reserve(next, skip ledger.Nonce, validUntil ledger.UnixTime) ledger.Nonce {
	for ; ; next += ledger.WindowAbove {
		if nonce, ok := r.reserve(next, skip, ledger.WindowAbove, validUntil); ok {
			return nonce
		}
	}
}

// ReserveDraft is like Reserve, but uses only the first MaxDrafts nonces of the window. It returns false if
// none of them is free or reusable.
func (r Reservations) ReserveDraft(next ledger.Nonce, validUntil ledger.UnixTime) (ledger.Nonce, bool) {
	return r.reserve(next, 0, MaxDrafts, validUntil)
}

// reserve reserves a free nonce among the first count nonces of the window. If all are reserved, their
// transactions have probably been abandoned. It then reuses the nonce whose reservation expires first, provided
// that this expiry is before validUntil. The old and new transactions share the nonce, but their different
// expiries keep their bodies distinct.
func (r Reservations) reserve(next, skip, count ledger.Nonce, validUntil ledger.UnixTime) (ledger.Nonce, bool) {
	oldest := next
	for i := range count {
		nonce := next + (skip+i)%count
		until, reserved := r[nonce]
		if !reserved {
			r[nonce] = validUntil
			return nonce, true
		}
		if expiry(until) < expiry(r[oldest]) {
			oldest = nonce
		}
	}
	if expiry(r[oldest]) >= expiry(validUntil) {
		return 0, false
	}
	r[oldest] = validUntil
	return oldest, true
}

// expiry converts validUntil to a sort key, so that a transaction that never expires sorts last.
func expiry(validUntil ledger.UnixTime) ledger.UnixTime {
	if validUntil == 0 {
		return math.MaxInt64
	}
	return validUntil
}
