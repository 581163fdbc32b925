package backend

import (
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/index"
)

// A receipt must be converted to the wire format only once. Thousands of clients can wait for the same large receipt, and
// the index holds its mutex while it notifies them.
func TestReceiptIsConvertedToWireFormatOnlyOnce(t *testing.T) {
	r := &index.Receipt{TxResult: ledger.TxResult{Events: make([]ledger.Event, 100)}}
	if first := wireReceipt(r); len(first.Events) != 100 || first.Status != "applied" || wireReceipt(r) != first {
		t.Errorf("the receipt was converted twice, or wrongly: %+v", first)
	}
}

func TestRefusedReceiptHasAMessageAndAnEmptyListOfEvents(t *testing.T) {
	r := wireReceipt(&index.Receipt{TxResult: ledger.TxResult{Code: ledger.CodeNotIssuer}})
	if r.Status != "refused" || r.Message != ledger.CodeNotIssuer.Info().Meaning || r.Events == nil {
		t.Errorf("%+v", r)
	}
}
