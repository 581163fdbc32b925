//go:build long

package api

import (
	"fmt"
	"math/big"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

func (h *history) holdAndCapture(units *big.Int) {
	alice, amount := ledgertest.Address("alice"), ledgertest.Amount(units.String())
	tx := h.add("alice", &ledger.CreateHold{From: alice, To: ledgertest.Address("bob"), Asset: h.asset, Amount: amount, Expiry: h.At(h.Top()).Time + 86400})
	h.add("bob", &ledger.CaptureHold{Hold: h.Network().HoldID(alice, tx.Nonce, 0), Amount: amount})
	h.payments[h.Top()] = []*big.Int{new(big.Int).Neg(units)}
}

// step adds a random payment to or from alice. The amount has up to maxDigits digits, unless it is her whole balance.
// Amounts such as 1200 and 9999 are frequent.
func (h *history) step(r *rand.Rand, maxDigits int) {
	digits := 1 + r.IntN(maxDigits)
	text := fmt.Sprint(1 + r.IntN(9))
	for significant := r.IntN(2 * digits); len(text) < digits; significant-- {
		text += fmt.Sprint(r.IntN(10) * min(1, max(0, significant)))
	}
	units, _ := new(big.Int).SetString([]string{text, text, strings.Repeat("9", digits)}[r.IntN(3)], 10)
	_, available := h.balance(h.Top())
	if available.Sign() == 0 || r.IntN(2) == 0 {
		h.pay("bob", "alice", units)
		return
	}
	if units.Cmp(available) > 0 || r.IntN(4) == 0 {
		units = available
	}
	if r.IntN(4) == 0 {
		h.holdAndCapture(units)
	} else {
		h.pay("alice", []string{"alice", "bob", "bob"}[r.IntN(3)], units)
	}
}

func TestConsecutiveCamtStatementsReconcileForRandomPayments(t *testing.T) {
	for seed := range uint64(20) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r, h := rand.New(rand.NewPCG(seed, 0)), newHistory(t, []uint8{0, 2, 5, 6, 18}[seed%5])
			wholeDigits := []int{2, 15, 20, 36}[seed%4]
			for range 30 {
				h.step(r, min(int(h.decimals)+wholeDigits, 37))
			}
			api := h.api()
			all := h.statement(api, 1, h.Top()).Statement
			var entries []camtEntry
			for first, balance := ledger.Height(1), all.Balances[0].Amount; first <= h.Top(); {
				last := min(first+ledger.Height(r.IntN(5)), h.Top())
				s := h.statement(api, first, last).Statement
				if s.Balances[0].Amount != balance {
					t.Fatalf("block %d opens with %v after %v", first, s.Balances[0].Amount, balance)
				}
				first = last + 1
				balance = s.Balances[1].Amount
				entries = append(entries, s.Entries...)
			}
			if wholeDigits == 2 && (!reflect.DeepEqual(entries, all.Entries) || strings.Contains(fmt.Sprint(entries), "ADJT")) {
				t.Error("with small balances, the entries depend on the period or include an adjustment")
			}
		})
	}
}
