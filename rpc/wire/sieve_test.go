package wire

import (
	"encoding/hex"
	"fmt"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Clients and nodes of different releases must agree on the format. These bytes were computed from its description.
func TestSieveHasTheDocumentedFormat(t *testing.T) {
	sieve, payee := make(Sieve, 16), crypto.Address{0: 0x5a, 19: 1}
	sieve.AddAmount(payee, ledger.NewAmount(1250))
	sieve.AddReference(payee, "INV-2027/04")
	if got, want := hex.EncodeToString(sieve), "40040400107040000001018000200184"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestSievePassesItsOwnPaymentsAndFewOthers(t *testing.T) {
	const rows, others = 5000, 100_000
	leg := func(payee, amount, invoice int) ledger.Leg {
		return ledger.Leg{To: crypto.Address{byte(payee), byte(payee >> 8)}, Amount: ledger.NewAmount(uint64(amount)), Reference: fmt.Sprint("Müller ", invoice)}
	}
	sieve := NewSieve(2 * rows)
	for i := range rows {
		row := leg(i, i, 1)
		sieve.AddAmount(row.To, row.Amount)
		sieve.AddReference(row.To, row.Reference)
	}
	for i := range rows {
		if !sieve.Passes(leg(i, i, 2)) || !sieve.Passes(leg(i, i+1, 10)) {
			t.Fatalf("a payment with the amount or the digits of row %d is omitted", i)
		}
	}
	passed := 0
	for i := range others {
		if sieve.Passes(leg(i%rows, rows+i, 2+10*i)) {
			passed++
		}
	}
	if passed > others/2000 {
		t.Errorf("%d of %d other payments pass", passed, others)
	}
}
