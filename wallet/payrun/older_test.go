package payrun

import (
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

func (o *office) wantOlder(p Plan, options ReviewOptions, want ...int) *Review {
	o.t.Helper()
	run, review := o.reviewWith(p, options)
	defer run.Close()
	var rows []int
	for _, s := range review.Suspects {
		if s.Older {
			rows = append(rows, s.Row)
		}
	}
	if !slices.Equal(rows, want) {
		o.t.Fatalf("the rows %v equal older payments, want %v: %+v", rows, want, review)
	}
	return review
}

const century = 100 * 365 * 24 * time.Hour

func TestRowPaidTooLongAgoToSkipAsADuplicateCausesAWarning(t *testing.T) {
	o, skip := newOffice(t), ReviewOptions{Period: time.Hour, OnDuplicate: Skip}
	transfer(o.signer, supplier, 1, "by hand")
	o.pay(o.plan("INV-1", "", "by hand", "1-12"), Skip, map[Status]int{Paid: 3, Skipped: 1})
	grown := o.plan("inv 01", "", "by hand", "11-2", "INV-2")
	o.wantOlder(grown, skip)
	o.age()
	o.wantOlder(grown, skip, 0, 2)
	o.wantOlder(o.plan("by hand"), skip, 0) // the cache includes skipped rows
	o.wantOlder(grown, ReviewOptions{Period: time.Hour})
	if review := o.wantOlder(grown, ReviewOptions{Period: century, OnDuplicate: Skip}); review.Matches != 3 {
		t.Errorf("a longer period does not skip the rows: %+v", review)
	}

	// A corrupt journal from before the duplicate-check period is reported, but does not stop the run.
	journals := must(filepath.Glob(filepath.Join(o.dir, "*", "*"+journalSuffix)))
	must(0, os.WriteFile(journals[0], []byte("damaged\n"), 0o600))
	o.age()
	if review := o.wantOlder(grown, skip); len(review.Unsearched) != 1 {
		t.Errorf("%+v", review)
	}
}

// Each of two payment rows is saved as a draft (an unsigned transaction), and only the first is then paid. A negative
// Period makes that payment too old to count as a duplicate. The review must still warn about the first row, and only
// that row.
func TestReviewWarnsIfADraftPaidTheRowBeforeTheDuplicatePeriod(t *testing.T) {
	o := newOffice(t)
	run := must(Open(o, o.dir, o.plan("sent", "replaced")))
	body := ledger.Body{Sender: run.Payer, Op: run.Transfer([]int{0})}
	must(0, run.RecordDraft(body))
	must(0, run.RecordDraft(ledger.Body{Sender: run.Payer, Op: run.Transfer([]int{1})}))
	run.Close()
	must(o.ResumePayment(t.Context(), must(o.SignPayment(t.Context(), body, o.signer)).Raw))
	for range 2 { // without and with the cache
		o.wantOlder(run.Plan, ReviewOptions{Period: -time.Hour, OnDuplicate: Skip}, 0)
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
			june, strict := o.plan("a", "b", "c"), ReviewOptions{Period: time.Hour, OnDuplicate: Skip, StopAtStale: true}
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
			o.pay(june, Skip, map[Status]int{Paid: 3})
		})
	}
}
