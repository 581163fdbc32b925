package payrun

import (
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/wallet/payfile"
)

func TestPaymentTotalsMustMatchTheExpectedTotalsForEveryAsset(t *testing.T) {
	totals := func(amounts [2]uint64) (list []Total) {
		for i, amount := range amounts {
			if amount > 0 {
				list = append(list, Total{Asset: payfile.Asset{Address: crypto.Address{byte(i)}}, Amount: ledger.NewAmount(amount)})
			}
		}
		return list
	}
	for i := range uint64(81) {
		actual, expected := [2]uint64{i % 3, i / 3 % 3}, [2]uint64{i / 9 % 3, i / 27}
		if problems := compareTotals(totals(actual), totals(expected)); (problems == nil) != (actual == expected) {
			t.Errorf("%v against %v: %v", actual, expected, problems)
		}
	}
	if compareTotals([]Total{{Overflow: true}}, []Total{{}}) == nil {
		t.Error("a total that overflows equals zero")
	}
}
