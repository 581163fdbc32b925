package wire

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

// The largest receipt is that of a direct debit in which every leg exhausts an allowance and creates an account.
// docs/reference/json-rpc.md states its size.
func TestLargestReceiptHasTheDocumentedSize(t *testing.T) {
	var leg []Event
	for _, kind := range []ledger.EventType{ledger.EventAllowanceUsed, ledger.EventAccountCreated, ledger.EventTransfer, ledger.EventAllowanceEnded} {
		leg = append(leg, Event{ledger.Event{
			Type: kind, Amount: ledger.MaxAmount, Spent: ledger.MaxAmount, Remaining: ledger.MaxAmount, Number: 1<<53 - 1,
			Name: "pay", Symbol: "exhausted", Reference: strings.Repeat("<", ledger.MaxReferenceBytes), // JSON escapes each byte
		}})
	}
	notice, err := json.Marshal(Notice{Receipt: &Receipt{Events: slices.Repeat(leg, ledger.MaxLegs)}})
	if size := len(notice); err != nil || size < 4<<20 || size > 5<<20 {
		t.Fatalf("the notice has %d bytes, want 4 to 5 MiB (%v)", size, err)
	}
}
