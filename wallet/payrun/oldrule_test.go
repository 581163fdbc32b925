package payrun

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/payfile"
)

// pastRun is a finished run. A run that has skipped its rows records their original time.
type pastRun struct {
	plan          Plan
	paid, written time.Time
	skipped       bool
}

// archive is a pruned node that confirms the payments of past runs, which are only in journals.
type archive struct {
	*office
	runs []pastRun // by nonce
}

func (a archive) PaymentOutcome(context.Context, []byte) (*wire.Outcome, error) {
	return &wire.Outcome{Outcome: wire.OutcomePaid}, nil
}

func (a archive) OutcomeOn(_ context.Context, _ *ledger.Network, body ledger.Body) (*wire.Outcome, error) {
	receipt := &wire.Receipt{Hash: crypto.Hash{1, byte(body.Nonce)}, BlockTime: uint64(a.runs[body.Nonce].paid.Unix())}
	return &wire.Outcome{Outcome: wire.OutcomePaid, Receipt: receipt}, nil
}

func (a archive) bodyOf(run int) ledger.Body {
	p := a.runs[run].plan
	return ledger.Body{Sender: p.Payer, Nonce: ledger.Nonce(run), ValidUntil: ledger.UnixTime(a.runs[run].paid.Unix()), Op: p.Transfer(p.AllRows())}
}

// writeJournals returns a new directory with a journal for each past run, or for an equal draft.
func (a archive) writeJournals(asDrafts bool) string {
	dir := a.t.TempDir()
	for i, past := range a.runs {
		run, body := must(Open(a, dir, past.plan)), a.bodyOf(i)
		run.Started = past.paid
		if asDrafts {
			must(0, run.RecordDraft(body))
		} else {
			past.write(run, must(a.SignPayment(a.t.Context(), body, a.signer)))
		}
		run.Close()
		for _, file := range must(listJournals(run.dir, a.Network())) {
			if time.Since(file.ModTime()) < time.Hour {
				must(0, os.Chtimes(file.path, time.Time{}, past.written))
			}
		}
	}
	return dir
}

func (past pastRun) write(run *Run, tx *ledger.Tx) {
	at := uint64(past.paid.Unix())
	must(0, run.begin())
	if past.skipped {
		for row := range run.Rows {
			run.record(&entry{Status: Skipped, Rows: []int{row}, Hash: tx.Hash, Time: at, Leg: new(run.leg(row))})
		}
	} else {
		run.record(&entry{Status: Unknown, Rows: run.AllRows(), Hash: tx.Hash, Raw: tx.Raw})
		run.record(&entry{Status: Paid, Rows: run.AllRows(), Hash: tx.Hash, Time: at})
	}
	must(0, run.journal.sync())
	must(0, closeJournal(run.journal.path, past.paid))
}

const testPeriod = 14 * 24 * time.Hour

// unpayableRows returns the rows that a run stops at or skips. The result must be the same without and with the cache.
func (a archive) unpayableRows(t *rapid.T, p Plan, on OnDuplicate) (rows []int) {
	dir := a.writeJournals(false)
	for i := range 2 {
		run := must(Open(a, dir, p))
		must(run.Review(a.t.Context(), ReviewOptions{Period: testPeriod, OnDuplicate: on, Progress: func(string) {}}))
		run.Close()
		got := slices.DeleteFunc(p.AllRows(), func(row int) bool { return run.Results[row].Status == Unsent })
		if i > 0 && !slices.Equal(got, rows) {
			t.Fatalf("the rows are %v with the cache, and %v without it", got, rows)
		}
		rows = got
	}
	return rows
}

// stoppedLegs returns the rows at which a draft stops, if the past runs are stored drafts or only their journals.
func (a archive) stoppedLegs(p Plan, stored bool) (rows []int) {
	o := CompareOptions{Period: testPeriod, Checks: func(crypto.Address) bool { return true }}
	if stored {
		for i, past := range a.runs {
			o.Drafts = append(o.Drafts, Draft{ID: crypto.Hash{2, byte(i)}, Body: new(a.bodyOf(i)), Paid: &crypto.Hash{1, byte(i)}, Time: past.paid})
		}
	} else {
		o.Journals = &Journals{a.writeJournals(true), func(crypto.Hash, time.Time) bool { return true }}
	}
	for _, r := range must(Compare(a.t.Context(), a, &ledger.Body{Sender: p.Payer, Nonce: 99, Op: p.Transfer(p.AllRows())}, o)) {
		if r.Duplicate || r.Reused {
			rows = append(rows, r.Leg)
		}
	}
	return rows
}

// drawFile returns a file without repeated rows, whose invoices often recur in other files.
func (o *office) drawFile(t *rapid.T) Plan {
	p := o.plan(rapid.SliceOfN(rapid.SampledFrom([]string{"", "", "-", "INV-1", "inv 01", "INV-2", "Müller", "MÃ¼ller"}), 2, 4).Draw(t, "references")...)
	for i := range p.Rows {
		p.Rows[i].Amount = ledger.NewAmount(rapid.Uint64Range(1, 2).Draw(t, "amount"))
	}
	for _, repeated := range slices.Backward(p.repeatedRows()) {
		p.Rows = slices.Delete(p.Rows, repeated.Row, repeated.Row+1)
	}
	return p
}

// drawPastFile returns a file that is often the given one, or one of its rows.
func (o *office) drawPastFile(t *rapid.T, file Plan) Plan {
	switch rapid.SampledFrom([]string{"same", "one row", "other"}).Draw(t, "past file") {
	case "one row":
		file.Rows = []payfile.Row{rapid.SampledFrom(file.Rows).Draw(t, "row")}
	case "other":
		file = o.drawFile(t)
	}
	file.Memo = "past" // so that it is another run
	return file
}

// drawArchive returns runs of up to four months ago. The files' times can be in any order, as after a restore.
func (o *office) drawArchive(t *rapid.T, file Plan, maySkip bool) archive {
	a, now := archive{office: o}, time.Now()
	for i := range rapid.IntRange(1, 5).Draw(t, "runs") {
		paid := now.AddDate(0, 0, -1-30*rapid.IntRange(0, 4).Draw(t, "months")).Add(-time.Duration(i) * time.Minute)
		written := now.AddDate(0, 0, -rapid.IntRange(1, 200).Draw(t, "days since it was written"))
		a.runs = append(a.runs, pastRun{o.drawPastFile(t, file), paid, written, maySkip && rapid.Bool().Draw(t, "skipped")})
	}
	return a
}

func TestFurtherEarlierPaymentNeverMakesARowPayable(t *testing.T) {
	o := newOffice(t)
	rapid.Check(t, func(t *rapid.T) {
		file, on := o.drawFile(t), rapid.SampledFrom([]OnDuplicate{Stop, Skip}).Draw(t, "flag")
		runs := o.drawArchive(t, file, true).runs
		var before []int
		for i := range runs {
			after := archive{o, runs[:i+1]}.unpayableRows(t, file, on)
			if slices.ContainsFunc(before, func(row int) bool { return !slices.Contains(after, row) }) {
				t.Fatalf("the rows %v were not payable, but after run %d only %v are not", before, i, after)
			}
			before = after
		}
	})
}

func TestRunsAndDraftsStopTheSameRows(t *testing.T) {
	o := newOffice(t)
	rapid.Check(t, func(t *rapid.T) {
		file := o.drawFile(t)
		a := o.drawArchive(t, file, false)
		want := fmt.Sprint(a.unpayableRows(t, file, Stop))
		for _, stored := range []bool{false, true} {
			if got := fmt.Sprint(a.stoppedLegs(file, stored)); got != want {
				t.Fatalf("a draft stops at the rows %s, but a run at %s (stored drafts: %t)", got, want, stored)
			}
		}
	})
}

// The journal of the first payment is the last one that was written, as if its run had been resumed much later.
func TestOldFileIsCheckedBackToItsFirstPaymentWhateverTheOrderOfTheJournals(t *testing.T) {
	o, now := newOffice(t), time.Now()
	ago := func(months int) time.Time { return now.AddDate(0, -months, 0) }
	a := archive{o, []pastRun{
		{plan: withAmounts(o.plan(""), 3), paid: ago(6), written: ago(6)},
		{plan: withAmounts(o.plan("INV-1"), 50), paid: ago(5), written: ago(1)},
		{plan: withAmounts(o.plan(""), 2), paid: ago(4), written: ago(4)},
		{plan: withAmounts(o.plan("INV-1"), 50), paid: ago(3), written: ago(3)},
		{plan: withAmounts(o.plan("INV-1"), 50), paid: ago(2), written: ago(2)},
	}}
	o.dir = a.writeJournals(false)
	review := o.wantReused(withAmounts(o.plan("INV-1", "", ""), 50, 2, 3), ReviewOptions{Period: testPeriod}, 0, 1)
	if got := review.Reused[0].LastPaid; got.Unix() != ago(2).Unix() {
		t.Errorf("the invoice is reported as paid on %s, which is not its latest payment", got)
	}
	if files := must(filepath.Glob(filepath.Join(o.dir, "*", cacheDirectory, "*"))); len(files) != len(a.runs) {
		t.Errorf("the cache has %d files", len(files))
	}
}

func TestOldFileListsTheRowsThatItsFirstRunSkipped(t *testing.T) {
	o := newOffice(t)
	file := withAmounts(o.plan("", "INV-1"), 2, 50)
	o.pay(withAmounts(o.plan(""), 2), Stop, map[Status]int{Paid: 1})
	o.pay(file, Skip, map[Status]int{Skipped: 1, Paid: 1})
	o.age()
	for _, path := range must(filepath.Glob(filepath.Join(o.dir, "*", "*"+journalSuffix))) { // only the invoice is paid when its run begins
		lines := bytes.SplitAfter(must(os.ReadFile(path)), []byte("\n"))
		for i, line := range lines {
			if bytes.Contains(line, []byte(`"rows":[1]`)) {
				lines[i] = journalTime.ReplaceAll(line, fmt.Appendf(nil, `"time":%d`, time.Now().AddDate(-1, 0, 0).Unix()))
			}
		}
		must(0, os.WriteFile(path, bytes.Join(lines, nil), 0o600))
	}
	for range 2 { // without and with the cache
		o.wantReused(file, ReviewOptions{Period: time.Hour}, 0, 1)
	}
}

func TestReuseGivesTheLatestPaymentAlthoughAnOlderOneIsEqual(t *testing.T) {
	o := newOffice(t)
	o.pay(o.plan("Rent"), Stop, map[Status]int{Paid: 1})
	o.age()
	o.pay(withAmounts(o.plan("Rent"), 2), Repeat, map[Status]int{Paid: 1})
	r := o.wantReused(o.plan("Rent"), ReviewOptions{Period: time.Hour}, 0).Reused[0]
	if r.EqualAt.Unix() != 1 || r.LastPaid.Before(time.Now().AddDate(0, 0, -1)) {
		t.Errorf("%+v", r)
	}
}
