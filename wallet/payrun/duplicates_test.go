package payrun

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

func TestEachEarlierPaymentMatchesAtMostOneRow(t *testing.T) {
	o := newOffice(t)
	o.pay(o.plan("a", "b", "b", "c", "\u00e9"), Stop, map[Status]int{Paid: 5})
	transfer(o.signer, supplier, 1, "by hand")
	transfer(treasury, supplier, 1, "another payer")
	journals := o.dir
	for _, c := range []struct {
		name    string
		plan    Plan
		matches int
	}{
		{"the same file", o.plan("a", "b", "b", "c", "\u00e9"), 5},
		{"sorted differently", o.plan("c", "b", "a"), 3},
		{"extended", o.plan("a", "b", "b", "b", "d"), 3},
		{"another Unicode form", o.plan("e\u0301"), 1},
		{"another spelling", o.plan("A", "B.", "By-Hand"), 3},
		{"paid with another tool", o.plan("by hand"), 1},
		{"other payments", o.plan("d", "", "another payer"), 0},
	} {
		for _, o.dir = range []string{journals, t.TempDir()} { // the result must be the same with and without the journals
			run, review := o.review(c.plan, Stop)
			if run.Close(); review.Matches != c.matches || run.Count()[Duplicate] != c.matches {
				t.Errorf("%s: %d matches and %v, want %d", c.name, review.Matches, run.Count(), c.matches)
			}
		}
	}
	o.pay(o.plan("a", "b", "b", "b", "d"), Skip, map[Status]int{Skipped: 3, Paid: 2})
	o.pay(o.plan("a", "d"), Repeat, map[Status]int{Paid: 2})
	o.spent(10)
}

func TestPossibleDuplicateIsReportedButStillPaid(t *testing.T) {
	o := newOffice(t)
	earlier := transfer(o.signer, supplier, 1, "week 1")
	run, review := o.review(o.plan("week 2", ""), Skip)
	if run.Close(); len(review.Suspects) != 2 || *review.Suspects[1].Hash != earlier.Hash || review.Matches != 0 {
		t.Errorf("%+v", review)
	}
	o.pay(o.plan("week 2"), Skip, map[Status]int{Paid: 1})
	o.pay(o.plan("week 3"), Stop, map[Status]int{Paid: 1})
}

// export returns a payment plan as if read from a file with the given message ID. Each row has the form
// "REFERENCE:INVOICE-TEXT".
func (o *office) export(message string, rows ...string) Plan {
	plan := o.plan(rows...)
	plan.Message = message
	for i := range plan.Rows {
		plan.Rows[i].Reference, plan.Rows[i].Invoice, _ = strings.Cut(rows[i], ":")
	}
	return plan
}

func TestPaidInvoiceIsDetectedAsADuplicateEvenIfItsReferenceChanges(t *testing.T) {
	o := newOffice(t)
	o.pay(o.export("m", "0:a"), Stop, map[Status]int{Paid: 1})
	o.pay(o.export("m", "0:b", "1:a"), Skip, map[Status]int{Duplicate: 2})
	o.pay(o.export("m", "2:b"), Skip, map[Status]int{Paid: 1})
	o.pay(o.export("n", "0:c"), Skip, map[Status]int{Duplicate: 1})
	draft := must(Open(o, o.dir, o.export("d", "7:d")))
	err := draft.RecordDraft(ledger.Body{Sender: draft.Payer, Nonce: 70, Op: draft.Transfer([]int{0})})
	if draft.Close(); err != nil {
		t.Fatal(err)
	}
	o.pay(o.export("d", "8:d"), Stop, map[Status]int{Duplicate: 1})
	o.spent(2)
}

func TestResumedRunDetectsChangedInvoiceTexts(t *testing.T) {
	o := newOffice(t)
	o.paidJournal(o.export("", ":a"))
	for text, other := range map[string]bool{":a": false, ":": false, ":b": true} {
		run := must(Open(o, o.dir, o.export("", text)))
		if run.Close(); !run.Resumed || run.OtherInvoices != other {
			t.Errorf("%s: resumed %t, other invoices %t", text, run.Resumed, run.OtherInvoices)
		}
	}
}

func TestPaymentsOlderThanTheLookbackPeriodAreNotDuplicates(t *testing.T) {
	o := newOffice(t)
	plan := o.plan("salary")
	first := o.pay(plan, Stop, map[Status]int{Paid: 1})
	passTime(must(devnetNode.Receipt(t.Context(), *first.Results[0].Hash)).BlockTime)
	run := must(Open(o, o.dir, plan))
	defer run.Close()
	if review := must(run.Review(t.Context(), ReviewOptions{Progress: func(string) {}})); review.Matches != 0 || run.Resumed {
		t.Errorf("%+v, resumed: %t", review, run.Resumed)
	}
}

func TestEarlierPaymentStillMatchesOnlyOneRowAfterARunIsResumed(t *testing.T) {
	o := newOffice(t)
	transfer(o.signer, supplier, 1, "a")
	plan := o.plan("a", "a")
	o.send = loseRequest
	o.pay(plan, Skip, map[Status]int{Skipped: 1, Unknown: 1})
	o.send = nil
	o.pay(plan, Skip, map[Status]int{Skipped: 1, Paid: 1})
	o.spent(2)
}

func TestRowMatchingAPendingPaymentIsSkippedOnlyAfterThatPaymentCommits(t *testing.T) {
	o := newOffice(t)
	plan := o.plan("a", "b")
	o.pending = []*ledger.Tx{must(devnetNode.SignPayment(t.Context(), ledger.Body{Sender: plan.Payer, Nonce: 50, Op: plan.Transfer([]int{0})}, o.signer))}
	o.pay(plan, Stop, map[Status]int{Duplicate: 1, Unsent: 1})

	atomic := plan
	atomic.Atomic = true
	run := must(Open(o, o.dir, atomic))
	_, err := run.Review(t.Context(), ReviewOptions{Period: time.Hour, OnDuplicate: Skip, Progress: func(string) {}})
	if run.Close(); !errors.Is(err, ErrUndecided) {
		t.Errorf("an atomic run: %v", err)
	}

	o.pay(plan, Skip, map[Status]int{Unknown: 1, Paid: 1})
	must(devnetNode.ResumePayment(t.Context(), o.pending[0].Raw))
	o.pending = nil
	o.pay(plan, Skip, map[Status]int{Skipped: 1, Paid: 1})
	o.spent(2)
}

func TestUnresolvedPaymentsOfAnInterruptedRunCountAsDuplicates(t *testing.T) {
	o := newOffice(t)
	original, edited := o.plan("a", "b"), o.plan("b", "c")
	o.send = loseRequest
	o.pay(original, Stop, map[Status]int{Unknown: 2})
	o.send = nil
	o.pay(edited, Stop, map[Status]int{Duplicate: 1, Unsent: 1})
	run, review := o.review(o.plan("c"), Stop) // a file without rows a and b, whose outcomes are still unknown
	if run.Close(); review.Unresolved != 2 {
		t.Errorf("%+v", review)
	}
	o.spent(0)
}

func TestResumedRunDoesNotResendRowsThatWerePaidManually(t *testing.T) {
	o := newOffice(t)
	plan := o.plan("a", "b")
	o.send = loseRequest
	o.pay(plan, Stop, map[Status]int{Unknown: 2})
	o.send = nil
	byHand := ledger.Body{Sender: plan.Payer, Nonce: 50, Op: plan.Transfer([]int{0})}
	must(devnetNode.ResumePayment(t.Context(), must(devnetNode.SignPayment(t.Context(), byHand, o.signer)).Raw))
	o.pay(plan, Stop, map[Status]int{Unknown: 2})
	o.pay(plan, Skip, map[Status]int{Unknown: 1, Paid: 1})
	o.spent(2)
}

func TestDuplicatesAreFoundInJournalsIfTheNodeIsPruned(t *testing.T) {
	o := newOffice(t)
	o.pay(o.plan("a"), Stop, map[Status]int{Paid: 1})
	for earliest, limited := range map[uint64]bool{1: false, uint64(time.Now().Unix()): true} {
		o.prunedAt = earliest
		run, review := o.review(o.plan("a", "b"), Stop)
		if run.Close(); review.Matches != 1 || review.Pruned != limited {
			t.Errorf("earliest block at %d: %+v", earliest, review)
		}
	}
}

func TestRowsMatchingADraftAreDuplicatesUnlessTheyReplaceThatDraft(t *testing.T) {
	o := newOffice(t)
	plan := o.plan("a", "b")
	draft := ledger.Body{Sender: plan.Payer, Nonce: 7, Op: plan.Transfer([]int{0, 1})}
	run := must(Open(o, o.dir, plan))
	if err := run.RecordDraft(draft); err != nil {
		t.Fatal(err)
	}
	if review := must(run.Review(t.Context(), ReviewOptions{Period: time.Hour, Replaces: &draft.Nonce, Progress: func(string) {}})); review.Matches != 0 {
		t.Errorf("a replacement has %d matches", review.Matches)
	}
	run.Close()
	o.pay(plan, Stop, map[Status]int{Duplicate: 2})
	must(devnetNode.ResumePayment(t.Context(), must(devnetNode.SignPayment(t.Context(), draft, o.signer)).Raw))
	o.pay(o.plan("a", "a"), Skip, map[Status]int{Skipped: 1, Paid: 1})
}

func TestOldTransactionsCountAsDuplicatesWhileTheyCanStillBeCommitted(t *testing.T) {
	o := newOffice(t)
	o.send = loseRequest
	run := o.pay(o.plan("a"), Stop, map[Status]int{Unknown: 1})
	if err := run.RecordDraft(ledger.Body{Sender: run.Payer, Nonce: 7, Op: o.plan("b").Transfer([]int{0})}); err != nil {
		t.Fatal(err)
	}
	for _, path := range must(filepath.Glob(filepath.Join(run.dir, "*"))) {
		if err := os.Chtimes(path, time.Time{}, time.Now().AddDate(0, -1, 0)); err != nil {
			t.Fatal(err)
		}
	}
	plan := o.plan("a", "b", "c")
	o.pay(plan, Stop, map[Status]int{Duplicate: 2, Unsent: 1})

	// If the node has pruned an old draft's outcome, the draft must not count as a duplicate. Otherwise it would block
	// the same recurring payment every month.
	run = must(Open(prunedOutcomes{o}, o.dir, plan))
	defer run.Close()
	if review := must(run.Review(t.Context(), ReviewOptions{Period: time.Hour, Progress: func(string) {}})); review.Matches != 1 {
		t.Errorf("%+v", review)
	}
}

func TestReviewReportsThatItsNonceAlreadyReplacesADraft(t *testing.T) {
	o := newOffice(t)
	run := must(Open(o, o.dir, o.plan("a", "b")))
	for row, nonce := range []ledger.Nonce{7, 9} {
		must(0, run.RecordDraft(ledger.Body{Sender: run.Payer, Nonce: nonce, Op: run.Transfer([]int{row})}))
	}
	run.Close()
	for nonce, drafts := range map[ledger.Nonce]int{7: 1, 8: 2, 9: 1} {
		run, review := o.reviewWith(run.Plan, ReviewOptions{Period: time.Hour, Replaces: &nonce})
		if run.Close(); len(review.Drafts) != drafts || review.Replacing != (nonce != 8) {
			t.Errorf("nonce %d: %+v", nonce, review)
		}
	}
}

func TestReviewNamesTheDraftWhoseEncodingAFileCorrects(t *testing.T) {
	o := newOffice(t)
	run := must(Open(o, o.dir, o.plan("£ódŸ-1")))
	must(0, run.RecordDraft(ledger.Body{Sender: run.Payer, Nonce: 7, Op: run.Transfer(run.AllRows())}))
	run.Close()
	review := o.wantReused(o.plan("Łódź-1"), ReviewOptions{Period: time.Hour}, 0)
	if !review.OnlyDrafts || len(review.Drafts) != 1 || review.Drafts[0] != 7 {
		t.Errorf("%+v", review)
	}
}

// prunedOutcomes is a node that no longer knows the outcomes of drafts.
type prunedOutcomes struct{ *office }

func (prunedOutcomes) OutcomeOn(context.Context, *ledger.Network, ledger.Body) (*wire.Outcome, error) {
	return &wire.Outcome{Outcome: wire.OutcomeUnknown, Reason: wire.ReasonNotRetained}, nil
}

func TestRestartedRunDetectsDuplicatesOfItsEarlierPayments(t *testing.T) {
	o := newOffice(t)
	plan := o.plan("a")
	o.send = loseRequest
	o.pay(plan, Stop, map[Status]int{Unknown: 1})
	o.send = nil
	run := must(Open(o, o.dir, plan))
	run.Restart()
	review := must(run.Review(t.Context(), ReviewOptions{Period: time.Hour, OnDuplicate: Repeat, Progress: func(string) {}}))
	if err := errors.Join(run.Pay(t.Context(), o.options()), run.Finish()); err != nil || review.Matches != 1 {
		t.Fatalf("%v, %+v", err, review)
	}
	run.Close()
	if run = o.pay(plan, Stop, map[Status]int{Duplicate: 1}); run.Resumed {
		t.Error("the old run is still unfinished")
	}
}
