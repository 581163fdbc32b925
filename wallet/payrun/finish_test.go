package payrun

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// interrupt leaves a payment run unfinished. Rows whose reference starts with "late" fail, and the others are processed
// normally.
func (o *office) interrupt(plan Plan, on OnDuplicate, want map[Status]int) {
	o.t.Helper()
	o.send = func(ctx context.Context, tx *ledger.Tx) (*wire.Receipt, error) {
		if strings.HasPrefix(legsOf(&tx.Body)[0].Reference, "late") {
			return nil, errRefused
		}
		return devnetNode.ResumePayment(ctx, tx.Raw)
	}
	o.pay(plan, on, want)
	o.send = nil
}

var errRefused = &client.Error{Message: "refused", Outcome: wire.OutcomeFailed}

var journalTime = regexp.MustCompile(`"time":\d+`)

// age backdates the journals and their payments by at least a year, so that they are outside the duplicate-check period.
// It also hides the node's history, which still has the real dates.
func (o *office) age() {
	o.prunedAt = 1
	long := time.Now().AddDate(-1, 0, 0)
	for _, path := range must(filepath.Glob(filepath.Join(o.dir, "*", "*"+journalSuffix))) {
		data := journalTime.ReplaceAll(must(os.ReadFile(path)), []byte(`"time":1`))
		data = regexp.MustCompile(`"started":"[^"]*"`).ReplaceAll(data, []byte(`"started":"`+long.Format(time.RFC3339)+`"`))
		if closed := closedAt(path); !closed.IsZero() {
			must(0, os.Remove(path))
			path = strings.Replace(path, closed.Format("20060102"), closed.AddDate(-1, 0, 0).Format("20060102"), 1)
		}
		must(0, os.WriteFile(path, data, 0o600))
		must(0, os.Chtimes(path, long, long))
	}
}

func (o *office) wantMatches(plan Plan, want int) {
	o.t.Helper()
	run, review := o.review(plan, Stop)
	if run.Close(); review.Matches != want {
		o.t.Fatalf("%d rows match, want %d: %+v", review.Matches, want, run.Results)
	}
}

func TestOldPaymentsStayInTheDuplicateCheckWhileTheirRunIsUnfinished(t *testing.T) {
	for name, complete := range map[string]func(*office){
		"the same file":      func(o *office) { o.pay(o.plan("a", "b", "late"), Stop, map[Status]int{Paid: 3}) },
		"a replaced row":     func(o *office) { o.pay(o.plan("b", "c", "a"), Skip, map[Status]int{Skipped: 2, Paid: 1}) },
		"a deleted row":      func(o *office) { o.pay(o.plan("a", "b"), Skip, map[Status]int{Skipped: 2}) },
		"the remaining rows": func(o *office) { o.pay(o.plan("late"), Stop, map[Status]int{Paid: 1}) },
	} {
		t.Run(name, func(t *testing.T) {
			o := newOffice(t)
			o.interrupt(o.plan("a", "b", "late"), Stop, map[Status]int{Paid: 2, Failed: 1})
			o.pay(o.plan("a", "other"), Skip, map[Status]int{Skipped: 1, Paid: 1}) // the interrupted run stays unfinished
			o.age()
			paid := o.plan("b", "a")
			o.wantMatches(paid, 2)
			complete(o)
			o.wantMatches(paid, 2)
			o.age()
			o.wantMatches(paid, 0)
		})
	}
}

func TestDuplicateCheckRemembersRowsThatAnOldUnfinishedRunSkipped(t *testing.T) {
	o := newOffice(t)
	transfer(o.signer, supplier, 1, "a")
	o.interrupt(o.plan("a", "late"), Skip, map[Status]int{Skipped: 1, Failed: 1})
	o.wantMatches(o.plan("a", "a"), 1)
	o.age()
	o.wantMatches(o.plan("a", "a"), 1)
}

func TestDuplicateCheckIncludesOldPaymentsWithNoRecordedOutcome(t *testing.T) {
	o := newOffice(t)
	o.send = loseReply
	run := o.pay(o.plan("a"), Stop, map[Status]int{Unknown: 1})
	passTime(must(devnetNode.Receipt(t.Context(), *run.Results[0].Hash)).BlockTime)
	edited := must(Open(o, o.dir, o.plan("a", "b")))
	defer edited.Close()
	if review := must(edited.Review(t.Context(), ReviewOptions{Period: -2 * o.validFor, Progress: func(string) {}})); review.Matches != 1 {
		t.Errorf("%+v", review)
	}
}

func TestUnfinishedRunIsAbandonedOnlyIfItSharesRowsWithTheNewFile(t *testing.T) {
	o := newOffice(t)
	unrelated := o.plan("x", "late")
	o.interrupt(unrelated, Stop, map[Status]int{Paid: 1, Failed: 1})
	o.interrupt(o.plan("a", "late 2"), Stop, map[Status]int{Paid: 1, Failed: 1})
	o.age()
	run := must(Open(o, o.dir, o.plan("a")))
	review := must(run.Review(t.Context(), ReviewOptions{Period: time.Hour, Recurring: true, Abandon: func(time.Time) bool { return true }, Progress: func(string) {}}))
	must(0, run.Pay(t.Context(), o.options()))
	must(0, run.Finish())
	if run.Close(); review.Matches != 0 || len(review.Abandoned) != 1 {
		t.Errorf("%+v", review)
	}
	o.age()
	unrelated.Rows[1].Reference = "a"
	o.wantMatches(unrelated, 1)
}

// repeatAndInterrupt pays a plan, and then pays its first row again in a run that remains unfinished.
func (o *office) repeatAndInterrupt() Plan {
	plan := o.plan("a", "late", "late 2")
	o.pay(plan, Stop, map[Status]int{Paid: 3})
	o.interrupt(plan, Repeat, map[Status]int{Paid: 1, Failed: 2})
	return plan
}

func TestContinueModeSkipsOnlyRowsPaidByTheInterruptedRun(t *testing.T) {
	o := newOffice(t)
	o.repeatAndInterrupt()
	edited := o.plan("a", "late")
	run, review := o.review(edited, Stop)
	if run.Close(); review.Matches != 2 || !review.Repeating {
		t.Errorf("%+v", review)
	}
	o.pay(edited, Continue, map[Status]int{Skipped: 1, Paid: 1})
	run = must(Open(o, o.dir, edited))
	defer run.Close()
	if _, err := run.Review(t.Context(), ReviewOptions{Period: time.Hour, OnDuplicate: Continue, Progress: func(string) {}}); err != ErrNothingToContinue {
		t.Errorf("the same command again: %v", err)
	}
	o.spent(5)
}

func TestRepeatModeStillDetectsDuplicatesPaidAfterTheRunBegan(t *testing.T) {
	o := newOffice(t)
	plan := o.repeatAndInterrupt()
	passTime(must(o.Status(t.Context())).BlockTime)
	transfer(o.signer, supplier, 1, "late")
	o.pay(plan, Repeat, map[Status]int{Paid: 1, Duplicate: 1, Failed: 1})
	o.pay(plan, Continue, map[Status]int{Paid: 2, Skipped: 1})
	o.spent(6)
}

func TestOldUnfinishedJournalInLegacyFormatNeedsAUserDecision(t *testing.T) {
	o := newOffice(t)
	path, data := o.paidJournal(o.plan("a"))
	must(0, os.WriteFile(path, regexp.MustCompile(`,"rows":\[\{.*\]`).ReplaceAll(data, nil), 0o600))
	for _, old := range []bool{false, true} {
		run, review := o.review(o.plan("a", "b"), Skip)
		if run.Close(); review.Undecided.IsZero() == old {
			t.Errorf("old: %t, %+v", old, review)
		}
		o.age()
	}
}

func TestSavingADraftInARestartedRunClosesTheOldJournal(t *testing.T) {
	o := newOffice(t)
	path, _ := o.paidJournal(o.plan("a"))
	run := must(Open(o, o.dir, o.plan("a")))
	defer run.Close()
	run.Restart()
	must(0, run.RecordDraft(ledger.Body{Sender: run.Payer, Nonce: 9, Op: run.Transfer([]int{0})}))
	if _, err := os.Stat(path); err == nil {
		t.Error("the run is still unfinished")
	}
}

func TestPaymentIsAttributedToTheRunThatSentItNotOneThatSkippedIt(t *testing.T) {
	o := newOffice(t)
	plan := o.plan("a", "b", "late")
	for plan.id() < "a" { // the journal's name must sort after those of finished runs
		plan.Memo += "x"
	}
	o.interrupt(plan, Stop, map[Status]int{Paid: 2, Failed: 1})
	o.pay(o.plan("a", "c"), Skip, map[Status]int{Skipped: 1, Paid: 1})
	run, review := o.review(o.plan("a2"), Stop)
	defer run.Close()
	s := newSearch(run, run.AllRows(), ReviewOptions{Progress: func(string) {}}, must(o.Status(t.Context())), review)
	must(0, s.run(t.Context()))
	for _, c := range s.candidates {
		if c.unfinished() != (c.Reference != "c") {
			t.Errorf("%q is in an unfinished run: %t", c.Reference, c.unfinished())
		}
	}
}
