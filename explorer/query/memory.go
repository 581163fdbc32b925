package query

import (
	"context"

	"github.com/tallystick/tallystick/explorer/limit"
)

// Estimates of the memory of an answer, from reading it until it is encoded. They include the encoder's copies.
const (
	bytesPerRawByte = 24      // of a transaction, with its decoded body
	bytesPerEvent   = 5 << 9  // of a receipt or a proof
	bytesPerAction  = 3 << 9  // of a body whose size is unknown
	bytesPerItem    = 8 << 10 // of a list
)

// ordinaryItems is the length up to which a list is as small as a web page, which needs no reservation.
const ordinaryItems = 100

// Reserve reserves the memory for the page as a response. Its error is a *budget.FullError.
func (p Page) Reserve(ctx context.Context) error {
	if p.Limit <= ordinaryItems {
		return nil
	}
	return limit.Memory(ctx).Fit(min(p.Limit, MaxLimit) * bytesPerItem)
}

// ReserveEvents reserves the memory for a response with the transaction and all of its events. Its error is a
// *budget.FullError.
func (t *Transaction) ReserveEvents(ctx context.Context) error {
	return limit.Memory(ctx).Fit(int(t.SizeBytes)*bytesPerRawByte + int(t.Events)*bytesPerEvent)
}
