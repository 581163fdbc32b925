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

// Reserve reserves a nonce until validUntil. It takes the first free nonce of the
// window that starts at next, searching from next+skip and wrapping around.
//
// If the window is full, its transactions have probably been abandoned, so Reserve
// reuses a nonce whose transaction expires earlier. The two transactions then conflict,
// but they differ, so they cannot be mistaken for each other. If there is no such
// nonce either, it returns one above the window.
func (r Reservations) Reserve(next, skip ledger.Nonce, validUntil ledger.UnixTime) ledger.Nonce {
	nonce := r.choose(next, skip, validUntil)
	r[nonce] = validUntil
	return nonce
}

func (r Reservations) choose(next, skip ledger.Nonce, validUntil ledger.UnixTime) ledger.Nonce {
	oldest := next
	for i := range ledger.Nonce(ledger.WindowAbove) {
		nonce := next + (skip+i)%ledger.WindowAbove
		until, reserved := r[nonce]
		if !reserved {
			return nonce
		}
		if expiry(until) < expiry(r[oldest]) {
			oldest = nonce
		}
	}
	if expiry(r[oldest]) < expiry(validUntil) {
		return oldest
	}
	for nonce := next + ledger.WindowAbove; ; nonce++ {
		if _, reserved := r[nonce]; !reserved {
			return nonce
		}
	}
}

// expiry orders validUntil values: a transaction that never expires is last.
func expiry(validUntil ledger.UnixTime) ledger.UnixTime {
	if validUntil == 0 {
		return math.MaxInt64
	}
	return validUntil
}
