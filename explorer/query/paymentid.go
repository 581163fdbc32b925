package query

import (
	"fmt"
	"regexp"
	"strconv"

	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// paymentID returns the ID of the movement with event index n at a place, such as P812-4-0. The three numbers
// are the height, the transaction's one-based position in its block (0 for the block's own events) and n.
// Committed blocks are final, so every explorer of a network derives the same ID. The letter stops
// spreadsheets from reading an ID as a date, and every ID fits the 35 characters of an ISO 20022 reference.
func paymentID(place Place, n uint32) string {
	order := uint32(0)
	if place.Index != nil {
		order = *place.Index + 1
	}
	return fmt.Sprintf("P%d-%d-%d", place.Height, order, n)
}

// paymentIDPattern limits the digits so that a position cannot overflow.
var paymentIDPattern = regexp.MustCompile(`^[Pp](0|[1-9]\d{0,11})-(0|[1-9]\d{0,6})-(0|[1-9]\d{0,8})$`)

// movementKey is the primary key of a movement.
type movementKey struct{ position, n int64 }

func (k movementKey) before(other movementKey) bool {
	return k.position < other.position || k.position == other.position && k.n < other.n
}

// parsePaymentID is the inverse of paymentID. The letter can be in lower case.
func parsePaymentID(id string) (key movementKey, ok bool) {
	parts := paymentIDPattern.FindStringSubmatch(id)
	if parts == nil {
		return key, false
	}
	var numbers [3]int64
	for i := range numbers {
		numbers[i], _ = strconv.ParseInt(parts[i+1], 10, 64) // the pattern has checked the digits
	}
	return movementKey{int64(store.OwnAt(ledger.Height(numbers[0]))) + numbers[1], numbers[2]}, numbers[1] <= store.MaxTransactions
}
