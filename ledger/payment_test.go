package ledger_test

import (
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

func TestOnlyConversionEventsConvertAndOnlyCapturesCapture(t *testing.T) {
	converting := []string{"paidOut", "holdPaidOut", "reservesMoved", "paidIn"}
	for _, kind := range append(ledger.EventTypes(), 200) {
		name := kind.Name()
		if kind.Converts() != slices.Contains(converting, name) || kind.Captures() != (name == "holdCaptured" || name == "holdPaidOut") {
			t.Errorf("%s has Converts %t and Captures %t", name, kind.Converts(), kind.Captures())
		}
		if _, ok := (&ledger.Event{Type: kind}).Leg(); ok != (name == "transfer" || name == "paidOut") {
			t.Errorf("%s has a leg: %t", name, ok)
		}
	}
}

func TestEveryEventOfAPaymentNamesItsPayerAndPayee(t *testing.T) {
	for _, payee := range []string{"carol", "bob"} { // only bob's payments convert
		s := newBanks(t)
		capture := &ledger.CaptureHold{Hold: s.holdFor(payee, crypto.Address{}, 5), Amount: units(5)}
		for _, e := range slices.Concat(s.do("alice", payingIn(s.a, "alice", payee, 10)), s.do(payee, capture)) {
			if e.Payer() != addr("alice") || e.Payee() != addr(payee) {
				t.Errorf("%s has the payer %s and the payee %s", e.Type.Name(), e.Payer(), e.Payee())
			}
		}
	}
}

func TestEveryLegHasExactlyOneEventThatReturnsIt(t *testing.T) {
	s := newBanks(t)
	capture := ledger.Capture{Hold: s.holdFor("bob", crypto.Address{}, 5), By: addr("bob"), Amount: units(5)}
	want := []ledger.Leg{legOf(s.a, "alice", "bob", 1), legOf(s.a, "alice", "carol", 2), legOf(goldAsset, "alice", "bob", 3), legOf(s.b, "bob", "alice", 4)}
	var got []ledger.Leg
	for _, e := range s.Apply(t, s.SignTogether(t, &ledger.Settle{Captures: []ledger.Capture{capture}, Legs: want}, "alice", "bob")).Results[0].Events {
		if leg, ok := e.Leg(); ok {
			got = append(got, leg)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("the events have the legs %+v, want %+v", got, want)
	}
}
