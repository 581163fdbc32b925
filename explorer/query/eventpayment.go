package query

import (
	"slices"

	"github.com/tallystick/tallystick/ledger"
)

// PaymentID returns the ID of the event's movement, or "" if the event moves no funds.
func (e Event) PaymentID() string {
	if !slices.Contains(ledger.MovementTypes(), e.Event.Type) {
		return ""
	}
	return paymentID(e.Place, e.Order)
}
