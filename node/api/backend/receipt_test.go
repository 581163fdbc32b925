package backend

import (
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/index"
)

// Thousands of clients can wait for one large receipt, and the index notifies them while it holds its lock.
func TestWatchersShareOneConversion(t *testing.T) {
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
