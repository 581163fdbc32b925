package payrun

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/tallystick/tallystick/ledger"
)

// reviewWith is like review, with other options. The caller closes the run.
func (o *office) reviewWith(p Plan, options ReviewOptions) (*Run, *Review) {
	run := must(Open(o, o.dir, p))
	options.Progress = func(string) {}
	return run, must(run.Review(o.t.Context(), options))
}

// wantReused checks which rows stop the run because of their references.
func (o *office) wantReused(p Plan, options ReviewOptions, want ...int) *Review {
	o.t.Helper()
	run, review := o.reviewWith(p, options)
	defer run.Close()
	var rows []int
	for _, r := range review.Reused {
		rows = append(rows, r.Row)
	}
	if !slices.Equal(rows, want) || len(want) > 0 && run.Pay(o.t.Context(), o.options()) == nil {
		o.t.Fatalf("the rows %v reuse references, want %v and no payment: %+v", rows, want, review)
	}
	return review
}

const century = 100 * 365 * 24 * time.Hour

func TestReferencePaidBeforeThePeriodStopsTheRun(t *testing.T) {
	o, skip := newOffice(t), ReviewOptions{Period: time.Hour, OnDuplicate: Skip}
	transfer(o.signer, supplier, 1, "by hand")
	o.pay(o.plan("INV-1", "", "by hand", "1-12", "-"), Skip, map[Status]int{Paid: 4, Skipped: 1})
	grown := o.plan("inv 01", "", "by hand", "11-2", "INV-2", "-")
	o.wantReused(grown, skip)
	o.age()
	if review := o.wantReused(grown, skip, 0, 1, 2, 5); review.Reused[0].EqualAt.Unix() != 1 {
		t.Errorf("%+v", review)
	}
	o.wantReused(o.plan("by hand"), skip, 0) // the cache includes skipped rows
	o.wantReused(grown, ReviewOptions{Period: time.Hour}, 0, 1, 2, 5)
	o.wantReused(grown, ReviewOptions{Period: time.Hour, OnDuplicate: Repeat})
	if review := o.wantReused(grown, ReviewOptions{Period: century, OnDuplicate: Skip}); review.Matches != 4 {
		t.Errorf("a longer period does not skip the rows: %+v", review)
	}
	grown.Rows[0].Amount = ledger.NewAmount(2)
	if review := o.wantReused(grown, skip, 0, 1, 2, 5); !review.Reused[0].EqualAt.IsZero() {
		t.Errorf("a longer period cannot skip a corrected amount: %+v", review)
	}
	grown.Rows[0].To[1]++
	o.wantReused(grown, skip, 1, 2, 5)
}

func TestRowWithoutAReferenceThatWasSkippedBeforeThePeriodStopsTheRun(t *testing.T) {
	o, skip := newOffice(t), ReviewOptions{Period: time.Hour, OnDuplicate: Skip}
	file := func(amounts ...uint64) Plan { return withAmounts(o.plan(make([]string, len(amounts))...), amounts...) }
	o.pay(file(2), Skip, map[Status]int{Paid: 1})
	o.pay(file(2, 3), Skip, map[Status]int{Skipped: 1, Paid: 1})
	o.age()
	for range 2 { // without and with the cache
		o.wantReused(file(2, 3, 4), skip, 0, 1) // no run has skipped the second row
	}
	o.wantReused(file(2, 3, 2), ReviewOptions{Period: century, OnDuplicate: Skip})

	// Equal wages need no flag, even to finish an edited run.
	o.wantReused(file(2, 3), ReviewOptions{Period: time.Hour})
	o.send = refuseAmount(2)
	o.pay(file(3, 2), Stop, map[Status]int{Paid: 1, Failed: 1})
	o.send = nil
	o.pay(file(3, 2, 4), Skip, map[Status]int{Skipped: 1, Paid: 2})
}

// The error advises deleting the listed rows, so a paid row that it omits would be paid again.
func TestOldFileListsItsPaidRowsWithoutAReferenceToo(t *testing.T) {
	o := newOffice(t)
	file := withAmounts(o.plan("INV-1", "", "-"), 1, 2, 3)
	o.pay(file, Stop, map[Status]int{Paid: 3})
	o.age()
	for range 2 { // without and with the cache
		o.wantReused(withAmounts(o.plan("INV-1", "", "-", ""), 1, 2, 3, 4), ReviewOptions{Period: time.Hour}, 0, 1, 2)
	}
	// Equal wages do not stop a run, but a corrected invoice shows that its file is old.
	o.wantReused(withAmounts(o.plan("INV-2", ""), 1, 2), ReviewOptions{Period: time.Hour})
	o.wantReused(withAmounts(o.plan("INV-1", ""), 5, 2), ReviewOptions{Period: time.Hour}, 0, 1)

	// Nor is a row listed for a payment that is much older than the file. A negative period makes every payment old.
	later := withAmounts(o.plan("INV-3", ""), 1, 7)
	o.pay(later, Repeat, map[Status]int{Paid: 2})
	o.wantReused(withAmounts(o.plan("INV-3", "", ""), 1, 7, 2), ReviewOptions{Period: -time.Hour}, 0, 1)
}

func TestTopUpsOfAnInvoiceDoNotHideTheOtherRowsOfItsFile(t *testing.T) {
	o := newOffice(t)
	file := withAmounts(o.plan("INV-1", ""), 1, 2)
	o.pay(file, Stop, map[Status]int{Paid: 2})
	age := func() { // the file's journal is the largest, and becomes the oldest
		o.age()
		for _, path := range must(filepath.Glob(filepath.Join(o.dir, "*", "*"+journalSuffix))) {
			info := must(os.Stat(path))
			must(0, os.Chtimes(path, time.Time{}, info.ModTime().Add(-time.Duration(info.Size())*time.Second)))
		}
	}
	age()
	for amount := range uint64(3) {
		o.pay(withAmounts(o.plan("INV-1"), 5+amount), Repeat, map[Status]int{Paid: 1})
		o.wantReused(file, ReviewOptions{Period: time.Hour}, 0, 1) // the top-up is within the period
		age()
		for range 2 { // without and with the cache
			o.wantReused(file, ReviewOptions{Period: time.Hour}, 0, 1)
		}
	}
}

func TestEqualInstalmentDoesNotHideTheOtherRowsOfAFile(t *testing.T) {
	o, skip := newOffice(t), ReviewOptions{Period: time.Hour, OnDuplicate: Skip}
	file, wages := withAmounts(o.plan("INV-1", ""), 50, 2), withAmounts(o.plan(""), 3)
	o.pay(file, Stop, map[Status]int{Paid: 2})
	o.pay(wages, Stop, map[Status]int{Paid: 1})
	o.age()
	o.spreadPayments()
	o.pay(withAmounts(o.plan("INV-1"), 50), Repeat, map[Status]int{Paid: 1})
	o.wantReused(file, skip, 1)
	o.wantReused(file, ReviewOptions{Period: time.Hour, OnDuplicate: Skip, Recurring: true})
	o.wantReused(withAmounts(o.plan("INV-1", "", ""), 50, 2, 4), skip, 1) // the file has been edited
	o.wantReused(wages, ReviewOptions{Period: time.Hour})
	o.wantReused(file, ReviewOptions{Period: -time.Hour}, 0, 1) // both instalments are before the period
}

func TestInstalmentWithAnotherInvoiceTextDoesNotHideTheOtherRowsOfAnUnchangedFile(t *testing.T) {
	o := newOffice(t)
	file, second := withAmounts(o.plan("INV-1", ""), 50, 2), withAmounts(o.plan("INV-1"), 50)
	file.Rows[0].Invoice, second.Rows[0].Invoice = "aaaa", "bbbb"
	o.pay(file, Stop, map[Status]int{Paid: 2})
	o.age()
	o.spreadPayments()
	o.pay(second, Repeat, map[Status]int{Paid: 1})
	o.wantReused(file, ReviewOptions{Period: time.Hour}, 1)
}

func TestRunFinishesIfAnEditRestoresLastMonthsFile(t *testing.T) {
	o := newOffice(t)
	file := withAmounts(o.plan("RENT", ""), 50, 2)
	o.pay(file, Stop, map[Status]int{Paid: 2})
	o.age()
	o.spreadPayments()
	o.recurring, o.send = true, refuseAmount(20)
	o.pay(withAmounts(o.plan("RENT", ""), 50, 20), Stop, map[Status]int{Paid: 1, Failed: 1})
	o.recurring, o.send = false, nil
	o.pay(file, Skip, map[Status]int{Skipped: 1, Paid: 1})
}

func TestOldFileListsItsGarbledRowsToo(t *testing.T) {
	o, hour := newOffice(t), ReviewOptions{Period: time.Hour}
	o.pay(withAmounts(o.plan("INV-1", "MÃ¼ller 7"), 1, 2), Stop, map[Status]int{Paid: 2})
	o.age()
	for range 2 { // without and with the cache
		review := o.wantReused(withAmounts(o.plan("INV-1", "Müller 7", "Müller 8"), 1, 2, 2), hour, 0, 1)
		if review.Reused[0].EqualAt.IsZero() || !review.Reused[1].EqualAt.IsZero() {
			t.Errorf("a longer period skips only the first row: %+v", review.Reused)
		}
	}
	o.wantReused(withAmounts(o.plan("INV-2", "Müller 7"), 1, 2), hour) // nothing shows that this file is old
}

// spreadPayments dates the payments of each aged journal two hours apart, from the start of its run.
func (o *office) spreadPayments() {
	for _, path := range must(filepath.Glob(filepath.Join(o.dir, "*", "*"+journalSuffix))) {
		at := must(os.Stat(path)).ModTime().Add(-2 * time.Hour)
		data := journalTime.ReplaceAllFunc(must(os.ReadFile(path)), func([]byte) []byte {
			at = at.Add(2 * time.Hour)
			return fmt.Appendf(nil, `"time":%d`, at.Unix())
		})
		must(0, os.WriteFile(path, data, 0o600))
		must(0, os.Chtimes(path, at, at))
	}
}

func TestOldFileListsRowsThatWerePaidHoursBeforeItsRunWasResumed(t *testing.T) {
	o := newOffice(t)
	file := withAmounts(o.plan("", "INV-1"), 200, 1)
	o.send = refuseAmount(1)
	o.pay(file, Stop, map[Status]int{Paid: 1, Failed: 1})
	o.send = nil
	o.pay(file, Stop, map[Status]int{Paid: 2})
	o.age()
	o.spreadPayments()
	o.wantReused(withAmounts(o.plan("", "INV-1", "INV-2"), 200, 1, 5), ReviewOptions{Period: time.Hour, OnDuplicate: Skip}, 0, 1)
}

func TestOldDraftOfUnknownOutcomeListsTheRowsOfLaterRuns(t *testing.T) {
	o := newOffice(t)
	run := must(Open(o, o.dir, o.plan("INV-1")))
	body := ledger.Body{Sender: run.Payer, Op: run.Transfer(run.AllRows())}
	must(0, run.RecordDraft(body))
	run.Close()
	must(o.ResumePayment(t.Context(), must(o.SignPayment(t.Context(), body, o.signer)).Raw))
	o.pay(withAmounts(o.plan(""), 2), Stop, map[Status]int{Paid: 1})
	o.age()
	o.spreadPayments()
	run = must(Open(prunedOutcomes{o}, o.dir, withAmounts(o.plan("INV-1", ""), 1, 2)))
	defer run.Close()
	if review := must(run.Review(t.Context(), ReviewOptions{Period: time.Hour, Progress: func(string) {}})); len(review.Reused) != 2 {
		t.Errorf("%+v %+v", review, run.Results)
	}
}

func TestOldDraftListsItsRowsWithoutAReferenceToo(t *testing.T) {
	o := newOffice(t)
	run := must(Open(o, o.dir, withAmounts(o.plan("INV-1", ""), 1, 2)))
	body := ledger.Body{Sender: run.Payer, Op: run.Transfer(run.AllRows())}
	must(0, run.RecordDraft(body))
	run.Close()
	must(o.ResumePayment(t.Context(), must(o.SignPayment(t.Context(), body, o.signer)).Raw))
	o.wantReused(run.Plan, ReviewOptions{Period: -time.Hour}, 0, 1)

	o.age()
	unknown := must(Open(prunedOutcomes{o}, o.dir, run.Plan))
	defer unknown.Close()
	if review := must(unknown.Review(t.Context(), ReviewOptions{Period: time.Hour, Progress: func(string) {}})); len(review.Reused) != 2 {
		t.Errorf("on a pruned node: %+v", review)
	}
}

func TestCorruptOldJournalStopsARunThatNeedsIt(t *testing.T) {
	o := newOffice(t)
	o.pay(o.plan("INV-1"), Stop, map[Status]int{Paid: 1})
	must(0, os.WriteFile(must(filepath.Glob(filepath.Join(o.dir, "*", "*"+journalSuffix)))[0], []byte("damaged\n"), 0o600))
	o.age()
	o.wantReused(o.plan(""), ReviewOptions{Period: time.Hour})
	run := must(Open(o, o.dir, o.plan("INV-1")))
	defer run.Close()
	_, err := run.Review(t.Context(), ReviewOptions{Period: time.Hour, Progress: func(string) {}})
	if _, is := errors.AsType[*JournalError](err); !is {
		t.Errorf("got %v", err)
	}
}

// Two rows are saved as drafts, and only the first is paid. A negative period makes that payment too old to be a duplicate.
func TestReferencePaidByADraftBeforeThePeriodStopsTheRun(t *testing.T) {
	o := newOffice(t)
	run := must(Open(o, o.dir, o.plan("sent", "replaced")))
	body := ledger.Body{Sender: run.Payer, Op: run.Transfer([]int{0})}
	must(0, run.RecordDraft(body))
	must(0, run.RecordDraft(ledger.Body{Sender: run.Payer, Op: run.Transfer([]int{1})}))
	run.Close()
	must(o.ResumePayment(t.Context(), must(o.SignPayment(t.Context(), body, o.signer)).Raw))
	for range 2 { // without and with the cache
		o.wantReused(run.Plan, ReviewOptions{Period: -time.Hour, OnDuplicate: Skip}, 0)
	}
}

func TestDuplicateFromAnOldInterruptedRunNeedsAUserDecision(t *testing.T) {
	for _, name := range []string{"unfinished", "completed late"} {
		t.Run(name, func(t *testing.T) {
			o := newOffice(t)
			o.interrupt(o.plan("a", "b", "late"), Stop, map[Status]int{Paid: 2, Failed: 1})
			if o.age(); name == "completed late" {
				o.pay(o.plan("late"), Stop, map[Status]int{Paid: 1})
			}
			june, strict := o.plan("a", "b", "c"), ReviewOptions{Period: time.Hour, OnDuplicate: Skip, StopAtStale: true, Recurring: true}
			run, review := o.reviewWith(june, strict)
			if review.Stale != 2 || review.StaleSince.Unix() != 1 || run.Pay(t.Context(), o.options()) == nil {
				t.Errorf("the run has not stopped: %+v", review)
			}
			run.Close()

			longer, restart := strict, strict
			longer.Period, restart.Abandon = century, func(time.Time) bool { return true }
			run, review = o.reviewWith(june, longer)
			if run.Close(); review.Stale != 0 || run.Count()[Skipped] != 2 {
				t.Errorf("with a longer period: %+v", review)
			}

			// Abandon the old run and interrupt the new one. Resuming the new run must not need the Abandon option
			// again.
			run, _ = o.reviewWith(june, restart)
			must(0, run.begin())
			run.Close()
			o.recurring = true
			o.pay(june, Skip, map[Status]int{Paid: 3})
		})
	}
}
