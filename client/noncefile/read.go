package noncefile

import (
	"time"

	"github.com/tallystick/tallystick/client/nonces"
	"github.com/tallystick/tallystick/ledger"
)

// Reservations returns the reservations that have not expired. If the file cannot be read, it returns none.
func (f File) Reservations() (current nonces.Reservations) {
	_ = f.update(func(r nonces.Reservations) {
		r.Prune(0, ledger.UnixTime(time.Now().Unix()))
		current = r
	})
	return current
}
