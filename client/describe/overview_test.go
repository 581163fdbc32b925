package describe

import (
	"fmt"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

func TestOverviewShowsTotalsLargestPaymentsAndUnknownPayees(t *testing.T) {
	usd, bank := crypto.Address{19: 1}, crypto.Address{19: 2}
	op := &ledger.Settle{Captures: make([]ledger.Capture, 1)}
	for i := range 30 {
		op.Legs = append(op.Legs, ledger.Leg{From: bank, To: crypto.Address{0: byte(i % 20)}, Asset: usd, Amount: ledger.NewAmount(uint64(i * 7 % 30))})
	}
	numbers := func(rows []Row) (list []int) {
		for _, row := range rows {
			list = append(list, row.Number)
		}
		return list
	}
	for _, c := range []struct {
		available *ledger.Amount
		total     string
		short     bool
	}{
		{new(ledger.NewAmount(435)), "First Bank pays 4.35 USD in total, and has 4.35 USD available", false},
		{new(ledger.NewAmount(434)), "First Bank pays 4.35 USD in total, but has only 4.34 USD available", true},
		{nil, "First Bank pays 4.35 USD in total, and its balance is unknown", false},
	} {
		o := Describer{known{}}.Overview(op, Lookups{
			Available: func(_, _ crypto.Address) *ledger.Amount { return c.available },
			Listed:    func(payee crypto.Address) bool { return payee[0] != 3 },
		})
		got := fmt.Sprint(o.Count, o.Totals, o.Short, numbers(o.Largest), o.UnlistedCount, numbers(o.Unlisted))
		want := fmt.Sprintf("30 payments to 20 payees [%s] %t [19 6 23] 2 payments are to payees that are not in the address book [5 25]", c.total, c.short)
		if got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}

	op.Legs[0].Amount, _ = ledger.ParseAmount("340282366920938463463374607431768211455")
	if o := (Describer{known{}}).Overview(op, Lookups{}); !o.Short || o.UnlistedCount != nil {
		t.Errorf("an overflowing total without an address book: %+v", o)
	}
}

func TestOverviewIncludesHolds(t *testing.T) {
	usd := crypto.Address{19: 1}
	bank := crypto.Address{19: 2}
	stranger := crypto.Address{0: 3}
	held := ledger.Hold{From: bank, To: stranger, Asset: usd, Amount: ledger.NewAmount(900)}
	op := &ledger.Settle{Holds: []ledger.Hold{held}}
	for range FewRows {
		op.Legs = append(op.Legs, ledger.Leg{From: bank, To: crypto.Address{0: 1}, Asset: usd, Amount: ledger.NewAmount(1)})
	}
	d, lookups := Describer{known{}}, Lookups{Listed: func(payee crypto.Address) bool { return payee != stranger }}
	o, row := d.Overview(op, lookups), Row{6, d.Whole(bank, op)[5]}
	got := fmt.Sprint(o.Count, o.Totals, o.Largest[:min(1, len(o.Largest))], o.Unlisted)
	want := fmt.Sprintf("5 payments and 1 hold to 2 payees [First Bank pays or reserves 9.05 USD in total] [%v] [%v]", row, row)
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	if o := d.Overview((*ledger.CreateHold)(&held), lookups); o == nil || len(o.Unlisted) != 1 {
		t.Errorf("a single hold for an unlisted payee: %+v", o)
	}
}
