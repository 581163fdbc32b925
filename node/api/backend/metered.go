package backend

import (
	"github.com/tallystick/tallystick/rpc/budget"
	"github.com/tallystick/tallystick/rpc/native"
)

// The memory that a call needs for each stored byte that it reads, including the encoding of its answer.
const (
	receiptFactor     = 24 // an event takes 110 bytes when stored, 600 when decoded, and 630 as an Ethereum log in JSON
	transactionFactor = 24 // a leg takes 66 bytes when stored, and 330 in JSON with the raw bytes
	blockFactor       = 10 // a small transaction takes 150 bytes when stored, and 900 in Ethereum's JSON
)

// Metered implements native.Meter.
func (b *Backend) Metered(memory *budget.Reservation) native.Backend {
	own := *b
	own.memory = memory
	own.Index = b.Index.Metered(func(stored int) error { return memory.Fit(receiptFactor * stored) })
	return &own
}
