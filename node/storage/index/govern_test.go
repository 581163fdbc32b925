package index

import (
	"reflect"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/rlp"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Every event type keeps its attributes when a receipt is encoded for storage and decoded again.
func TestEveryEventTypeRoundTripsThroughAStoredReceipt(t *testing.T) {
	one := crypto.Address{1}
	for _, kind := range ledger.EventTypes() {
		want := ledger.Event{
			Type: kind, Account: one, From: one, To: one, Asset: one, Other: one, Amount: ledger.NewAmount(7), Reference: "r",
			Symbol: "S", Name: "n", Decimals: 2, Flags: 3, Number: 4, Until: 5, Keys: "k", Spent: ledger.NewAmount(8), Remaining: ledger.NewAmount(9),
		}
		raw, err := rlp.EncodeToBytes(recordOf(&ledger.Tx{}, &ledger.TxResult{Events: []ledger.Event{want}}))
		if err != nil {
			t.Fatal(err)
		}
		var record receiptRecord
		if err := rlp.DecodeBytes(raw, &record); err != nil {
			t.Fatal(err)
		}
		got, err := record.Events[0].event()
		if err != nil || !reflect.DeepEqual(got.Attributes(), want.Attributes()) {
			t.Errorf("%s became %+v (%v)", kind.Name(), got, err)
		}
	}
}

// An event type that the index does not handle would stop the node.
func TestReceiptIndexHandlesEveryEventType(t *testing.T) {
	x, stop := follow(t, t.TempDir(), newChain(t, 11))
	defer stop()
	for _, kind := range append(ledger.EventTypes(), 200) {
		w := &writer{writes: new(sortedBatch), state: newCurrentState(x.db).begin(nil), db: x.db}
		w.apply(&ledger.Event{Type: kind})
		if unknown := w.err != nil && strings.Contains(w.err.Error(), "is not known"); unknown != (kind == 200) {
			t.Errorf("%s: %v", kind.Name(), w.err)
		}
	}
}
