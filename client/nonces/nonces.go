// Package nonces allocates the nonces of one account among senders on one machine.
//
// A node reports only the nonces that blocks have spent. Drafts and transactions in
// flight are unknown to it, so each of them reserves its nonce here. Senders on other
// machines can still pick the same nonce; client.Pay resolves those conflicts.
package nonces

import (
	"maps"
	"math"

	"github.com/tallystick/tallystick/ledger"
)

// Reservations maps each reserved nonce to the validUntil of its transaction, which
// is 0 if the transaction never expires. It is not safe for concurrent use.
type Reservations map[ledger.Nonce]ledger.UnixTime

// Prune removes the reservations that have expired or are below the nonce window of
// an account whose next nonce is next. Spent nonces stay reserved until then, because
// a lagging node can report them as unspent.
func (r Reservations) Prune(next ledger.Nonce, now ledger.UnixTime) {
	maps.DeleteFunc(r, func(nonce ledger.Nonce, validUntil ledger.UnixTime) bool {
		return expiry(validUntil) < now || nonce+ledger.WindowBelow < next
	})
}

// MaxDrafts is how much of an account's nonce window drafts can reserve. The rest stays
// free, so that abandoned drafts never block one-step payments.
const MaxDrafts = 1000

// Reserve reserves a nonce until validUntil. It takes the first free nonce of the
// window that starts at next, searching from next+skip and wrapping around. If there
// is none to take or reuse, it returns one above the window.
func (r Reservations) Reserve(next, skip ledger.Nonce, validUntil ledger.UnixTime) ledger.Nonce {
	for ; ; next += ledger.WindowAbove {
		if nonce, ok := r.reserve(next, skip, ledger.WindowAbove, validUntil); ok {
			return nonce
		}
	}
}

// ReserveDraft is Reserve for the first MaxDrafts nonces of the window. It returns
// false if there is none to take or reuse.
func (r Reservations) ReserveDraft(next ledger.Nonce, validUntil ledger.UnixTime) (ledger.Nonce, bool) {
	return r.reserve(next, 0, MaxDrafts, validUntil)
}

// reserve reserves one of count nonces. If none is free, their transactions have
// probably been abandoned, so it reuses a nonce whose transaction expires earlier. The
// two transactions then conflict, but cannot be mistaken for each other.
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

// expiry orders validUntil values: a transaction that never expires is last.
func expiry(validUntil ledger.UnixTime) ledger.UnixTime {
	if validUntil == 0 {
		return math.MaxInt64
	}
	return validUntil
}
