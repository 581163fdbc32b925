package native

import (
	"github.com/tallystick/tallystick/rpc/budget"
)

// Meter is a Backend whose reads take memory, because it decodes them from storage.
type Meter interface {
	// Metered returns a view that reserves the memory of each block, receipt and transaction before it decodes it. Any of
	// the view's reads can then return a *budget.FullError.
	Metered(memory *budget.Reservation) Backend
}

// Metered returns a view of the API whose reads of the chain use a reservation. Every handler that reads a block, receipt
// or transaction starts with this.
func (a *API) Metered(memory *budget.Reservation) *API {
	meter, ok := a.node.(Meter)
	if !ok {
		return a
	}
	return &API{meter.Metered(memory), a.Follower}
}

// Node returns the backend that the API reads.
func (a *API) Node() Backend { return a.node }
