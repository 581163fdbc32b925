package payrun

import (
	"context"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// withAmounts changes the amounts of a plan's first rows.
func withAmounts(p Plan, amounts ...uint64) Plan {
	for i, amount := range amounts {
		p.Rows[i].Amount = ledger.NewAmount(amount)
	}
	return p
}

func TestReferencePaidWithAnotherAmountStopsTheRun(t *testing.T) {
	o := newOffice(t)
	transfer(o.signer, supplier, 2, "B-7")
	transfer(o.signer, supplier, 2, "")
	for _, on := range []OnDuplicate{Stop, Skip} {
		o.wantReused(o.plan("B-7", "", "b 07", "B-8"), ReviewOptions{Period: time.Hour, OnDuplicate: on}, 0, 2)
	}
	// The corrected row is appended to the paid one, which has used up the payment.
	o.wantReused(withAmounts(o.plan("B-7", "B-7"), 2, 3), ReviewOptions{Period: time.Hour, OnDuplicate: Skip}, 1)
	o.pay(o.plan("B-7"), Repeat, map[Status]int{Paid: 1})
	o.spent(5)
}

func TestRecurringRowsReuseTheirReferencesButARerunStillStops(t *testing.T) {
	o := newOffice(t)
	o.recurring = true
	o.pay(o.plan("Rent"), Stop, map[Status]int{Paid: 1})
	o.age()
	o.pay(o.plan("Rent"), Stop, map[Status]int{Paid: 1})
	o.pay(o.plan("Rent"), Stop, map[Status]int{Duplicate: 1})
	o.pay(withAmounts(o.plan("Rent"), 2), Stop, map[Status]int{Paid: 1})
	o.spent(4)
}

func TestOldInterruptedRentRunFinishesWithRecurring(t *testing.T) {
	o := newOffice(t)
	rent := withAmounts(o.plan("Rent A", "Rent B"), 1, 2)
	o.pay(rent, Stop, map[Status]int{Paid: 2})
	o.age()
	o.recurring, o.send = true, refuseAmount(2)
	o.pay(rent, Stop, map[Status]int{Paid: 1, Failed: 1})
	o.age()
	o.recurring, o.send = false, nil
	o.wantReused(rent, ReviewOptions{Period: time.Hour}, 1)
	o.recurring = true
	o.pay(rent, Stop, map[Status]int{Paid: 2})
	o.spent(6)
}

func TestLineItemsOfAnInterruptedRunDoNotReuseEachOthersReference(t *testing.T) {
	for name, on := range map[string]OnDuplicate{"resumed": Stop, "edited": Skip} {
		t.Run(name, func(t *testing.T) {
			o := newOffice(t)
			bill := withAmounts(o.plan("B-1", "B-1"), 1, 2)
			o.send = refuseAmount(2)
			o.pay(bill, Stop, map[Status]int{Paid: 1, Failed: 1})
			o.send = nil
			o.wantReused(withAmounts(o.plan("B-1", "B-1"), 3, 2), ReviewOptions{Period: time.Hour, OnDuplicate: Skip}, 0)
			if on == Skip {
				o.pay(withAmounts(o.plan("B-1", "B-1", "B-2"), 1, 2), Skip, map[Status]int{Skipped: 1, Paid: 2})
			} else {
				o.pay(bill, Stop, map[Status]int{Paid: 2})
			}
		})
	}
}

func TestRowOfAnUnfinishedRunStillReusesTheReferenceOfAnotherOne(t *testing.T) {
	o := newOffice(t)
	o.send = refuseAmount(100)
	o.pay(withAmounts(o.plan("INV-9"), 100), Stop, map[Status]int{Failed: 1})
	o.interrupt(withAmounts(o.plan("INV-9", "late"), 120), Stop, map[Status]int{Paid: 1, Failed: 1})
	o.wantReused(withAmounts(o.plan("INV-9", "INV-10"), 100), ReviewOptions{Period: time.Hour, OnDuplicate: Skip}, 0)
}

func TestSignedRowIsResentAlthoughItsReferenceWasPaidBefore(t *testing.T) {
	o := newOffice(t)
	transfer(o.signer, supplier, 2, "Rent")
	o.recurring, o.send = true, loseRequest
	o.pay(o.plan("Rent"), Stop, map[Status]int{Unknown: 1})
	o.recurring, o.send = false, nil
	o.pay(o.plan("Rent"), Stop, map[Status]int{Paid: 1})
	o.spent(3)
}

func TestCompareReportsReferencesThatWerePaidWithAnotherAmountOrLongAgo(t *testing.T) {
	o := newOffice(t)
	transfer(o.signer, supplier, 2, "corrected")
	transfer(o.signer, supplier, 1, "last week")
	bodyOf := func(p Plan) *ledger.Body { return &ledger.Body{Sender: p.Payer, Op: p.Transfer(p.AllRows())} }
	old := Draft{ID: crypto.Hash{1}, Body: bodyOf(o.plan("old")), Paid: &crypto.Hash{2}, Time: time.Unix(1, 0)}
	found := must(Compare(t.Context(), o, bodyOf(o.plan("corrected", "old", "this week")),
		CompareOptions{Period: time.Hour, Drafts: []Draft{old}, Checks: func(crypto.Address) bool { return true }}))
	if len(found) != 3 || !found[0].Reused || !found[1].Reused || *found[1].Draft != old.ID || found[2].Reused || found[2].Duplicate {
		t.Errorf("%+v", found)
	}
}

// refuseAmount returns a sender for which the payments of one amount fail.
func refuseAmount(amount uint64) func(context.Context, *ledger.Tx) (*wire.Receipt, error) {
	return func(ctx context.Context, tx *ledger.Tx) (*wire.Receipt, error) {
		if legsOf(&tx.Body)[0].Amount == ledger.NewAmount(amount) {
			return nil, errRefused
		}
		return devnetNode.ResumePayment(ctx, tx.Raw)
	}
}

func TestReferencePaidInAWrongEncodingStopsTheCorrectedFile(t *testing.T) {
	o := newOffice(t)
	transfer(o.signer, supplier, 1, "£ódŸ-1")
	transfer(o.signer, supplier, 1, "Март")
	for _, recurring := range []bool{false, true} {
		review := o.wantReused(o.plan("Łódź-1", "Łódź-2", "Июнь"), ReviewOptions{Period: time.Hour, OnDuplicate: Skip, Recurring: recurring}, 0)
		if !review.Reused[0].Garbled {
			t.Errorf("%+v", review)
		}
	}
}

func TestReferenceInAWrongEncodingStopsWhicheverIsPaidFirst(t *testing.T) {
	for _, pair := range [][2]string{{"Łódź-1", "£ódŸ-1"}, {"Müller 7", "MÃ¼ller 7"}, {"MÃ¼ller 7", "Müller 7"}, {"Март", "ÐœÐ°Ñ€Ñ‚"},
		{"SPÓ£KA-1", "SPÓŁKA-1"}, {"PODRÓŻ 7", "PODRÓ¯ 7"}} { // the last two are valid UTF-8 by chance
		t.Run(pair[1], func(t *testing.T) {
			o := newOffice(t)
			transfer(o.signer, supplier, 1, pair[0])
			o.wantReused(o.plan(pair[1], "Müller 8", "Июнь"), ReviewOptions{Period: time.Hour, Recurring: true}, 0)
		})
	}
}
