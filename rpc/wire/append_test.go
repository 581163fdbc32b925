package wire

import (
	"bytes"
	"encoding/json"
	"testing"

	"pgregory.net/rapid"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

var paymentEvents = []ledger.EventType{ledger.EventTransfer, ledger.EventPaidOut, ledger.EventReservesMoved, ledger.EventPaidIn}

func TestPaymentEventsAreEncodedWithFewAllocations(t *testing.T) {
	buffer := make([]byte, 0, 1000)
	for _, kind := range paymentEvents {
		e := Event{ledger.Event{Type: kind, Amount: ledger.NewAmount(1250), Reference: "INV-1"}}
		direct := testing.AllocsPerRun(10, func() { _, _ = e.appendJSON(buffer) })
		if general := testing.AllocsPerRun(10, func() { _, _ = e.appendAttributes(buffer) }); direct >= general {
			t.Errorf("%s takes %v allocations, and %v through its attributes", kind.Name(), direct, general)
		}
	}
}

// Receipts and history items are encoded to exactly the same bytes as with encoding/json, and a payment's events to
// the same bytes as their attributes.
func TestReceiptAppendJSONMatchesEncodingJSON(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		hash := func(name string) (h crypto.Hash) {
			copy(h[:], rapid.SliceOfN(rapid.Byte(), 32, 32).Draw(r, name))
			return h
		}
		address := func(name string) (a crypto.Address) {
			copy(a[:], rapid.SliceOfN(rapid.Byte(), 20, 20).Draw(r, name))
			return a
		}
		text := rapid.OneOf(rapid.String(), rapid.SampledFrom([]string{"", "plain", "<&>\"\\\n\u2028\x7f", "é", "\xff"}))
		receipt := &Receipt{
			Hash: hash("hash"), BodyHash: hash("body"), Height: rapid.Uint64().Draw(r, "height"),
			Index: rapid.Uint32().Draw(r, "index"), BlockHash: hash("block"), BlockTime: rapid.Uint64().Draw(r, "time"),
			Sender: address("sender"), Nonce: rapid.Uint64().Draw(r, "nonce"), Kind: text.Draw(r, "kind"),
			Code: rapid.Uint32().Draw(r, "code"), Status: text.Draw(r, "status"), Message: text.Draw(r, "message"),
			Partial: rapid.Bool().Draw(r, "partial"),
		}
		if rapid.Bool().Draw(r, "events") {
			receipt.Events = []Event{}
		}
		for range rapid.IntRange(0, 3).Draw(r, "count") {
			receipt.Events = append(receipt.Events, Event{ledger.Event{
				Type: rapid.SampledFrom(paymentEvents).Draw(r, "type"), Account: address("account"), Other: address("other"),
				From: address("from"), To: address("to"), Asset: address("asset"),
				Amount: ledger.NewAmount(rapid.Uint64().Draw(r, "amount")), Reference: text.Draw(r, "reference"),
			}})
		}
		for _, e := range receipt.Events {
			got, _ := e.appendJSON(nil)
			if want, err := e.appendAttributes(nil); err != nil || !bytes.Equal(got, want) {
				r.Fatalf("%v\n%s\n%s", err, got, want)
			}
		}
		want, err := json.Marshal(receipt)
		if err != nil {
			r.Fatal(err)
		}
		got, err := receipt.AppendJSON([]byte("x"))
		if err != nil || !bytes.Equal(got[1:], want) {
			r.Fatalf("%v\n%s\n%s", err, got[1:], want)
		}
		item := &HistoryItem{Height: receipt.Height, BlockHash: receipt.BlockHash, BlockTime: receipt.BlockTime, Events: receipt.Events}
		if rapid.Bool().Draw(r, "transaction") {
			item.Index = &receipt.Index
			item.Hash = &receipt.Hash
			item.Receipt = receipt
			item.Events = []Event{}
		}
		if want, err = json.Marshal(item); err != nil {
			r.Fatal(err)
		}
		got, err = item.AppendJSON([]byte("x"))
		if err != nil || !bytes.Equal(got[1:], want) {
			r.Fatalf("%v\n%s\n%s", err, got[1:], want)
		}
	})
}
