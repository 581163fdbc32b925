package wire

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

// The largest receipt is that of a direct debit in which every leg exhausts an allowance and converts.
// docs/reference/json-rpc.md states its size.
func TestLargestReceiptHasTheDocumentedSize(t *testing.T) {
	var leg []Event
	for _, kind := range []ledger.EventType{
		ledger.EventAllowanceUsed, ledger.EventPaidOut, ledger.EventReservesMoved, ledger.EventPaidIn, ledger.EventAllowanceEnded,
	} {
		leg = append(leg, Event{ledger.Event{
			Type: kind, Amount: ledger.MaxAmount, Spent: ledger.MaxAmount, Remaining: ledger.MaxAmount, Number: 1<<53 - 1,
			Name: "pay", Symbol: "exhausted", Reference: strings.Repeat("<", ledger.MaxReferenceBytes), // JSON escapes each byte
		}})
	}
	notice, err := json.Marshal(Notice{Receipt: &Receipt{Events: slices.Repeat(leg, ledger.MaxLegs)}})
	if size := len(notice); err != nil || size < 7<<20 || size > 8<<20 {
		t.Fatalf("the notice has %d bytes, want 7 to 8 MiB (%v)", size, err)
	}
}
