package payrun

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/tallystick/tallystick/ledger"
)

// The expected results are read from the table of duplicate rules in docs/reference/payment-runs.md.
func TestDuplicateHandlingMatchesTheDocumentedTable(t *testing.T) {
	manual := string(must(os.ReadFile("../../docs/reference/payment-runs.md")))
	// Each example is two payments, written MESSAGE-ID:REFERENCE:INVOICE.
	for conditions, examples := range map[string][]string{
		"Equal, or both empty | Equal, or one is unknown": {"m:1:a m:01:a", "m:1:a n:1:", ":1: :1:a", "::a ::a", "::a ::", ":: ::", ":Łódź-1: :LODZ1:", ":STRASSE5: :Straße5:"},
		"Equal | Different":                             {"m:1:a m:1:b", ":INV-1:a :inv01:b"},
		"Both empty | Different":                        {"::a ::b", "m::a m::b"},
		"Different | Equal, and so are the message IDs": {"m:1:a m:2:a", "m::a m:2:a"},
		"Different | Anything else":                     {"m:1:a n:2:a", ":1:a :2:a", "m:1:a m:2:b", "m:1: m:2:", ":1: ::"},
	} {
		_, rest, found := strings.Cut(manual, "\n| "+conditions+" |")
		if !found {
			t.Fatalf("the manual has no row %q", conditions)
		}
		cells := strings.SplitN(rest, "|", 3)
		for _, example := range examples {
			t.Run(example, func(t *testing.T) {
				o := newOffice(t)
				planOf := func(text string) Plan { message, row, _ := strings.Cut(text, ":"); return o.export(message, row) }
				earlier, later, _ := strings.Cut(example, " ")
				o.pay(planOf(earlier), Stop, map[Status]int{Paid: 1})
				for column, on := range []OnDuplicate{Stop, Skip} {
					run, review := o.review(planOf(later), on)
					run.Close()
					got := map[Status]string{Duplicate: "Stop", Skipped: "Skip", Unsent: "Pay"}[run.Results[0].Status]
					if len(review.Suspects) > 0 {
						got += ", with a warning"
					}
					if want := strings.TrimSpace(cells[column]); got != want {
						t.Errorf("column %d is %q, want %q", column, got, want)
					}
				}
			})
		}
	}
}

// equalReferences reports whether two payment references match. It is a simple, independent implementation against which
// the tests check the production code.
func equalReferences(a, b string) bool {
	return words(a) == words(b) || compact(a) == compact(b) && !(isGrouped(a) && isGrouped(b))
}

func drawPlan(t *rapid.T) Plan {
	references := rapid.SampledFrom([]string{"", "1", "01", "1.00", "１", "10", "A-1", "a1", "1-12", "11-2", "112", "١", "٢"})
	plan := (&office{signer: treasury}).plan(rapid.SliceOfN(references, 0, 8).Draw(t, "references")...)
	plan.Message = rapid.SampledFrom([]string{"", "m", "n"}).Draw(t, "message")
	for i := range plan.Rows {
		plan.Rows[i].Invoice = rapid.SampledFrom([]string{"", "a", "b"}).Draw(t, "invoice")
		plan.Rows[i].Amount = ledger.NewAmount(rapid.Uint64Range(1, 2).Draw(t, "amount"))
	}
	return plan
}

func paidCandidates(earlier Plan) (candidates []*candidate) {
	for row := range earlier.Rows {
		candidates = append(candidates, &candidate{payment: earlier.payment(row), origin: origin{time: 1}})
	}
	return candidates
}

// tableEvidence applies the duplicate rules in docs/reference/payment-runs.md to a row and an earlier payment that have the same
// payee, asset and amount.
func tableEvidence(row, earlier payment, on OnDuplicate) evidence {
	switch equal := equalReferences(row.Reference, earlier.Reference); {
	case equal && (row.invoice == earlier.invoice || row.invoice == "" || earlier.invoice == ""):
		return sameReference
	case equal && (row.Reference != "" || on == Skip):
		return otherInvoice
	case row.invoice != "" && row.invoice == earlier.invoice && row.message != "" && row.message == earlier.message:
		return sameInvoice
	}
	return sameAmount
}

// Each duplicate row must be matched to a different earlier payment. Every other row must be matched to the remaining
// payment that it resembles most.
func TestRandomFilesFollowTheDocumentedDuplicateRules(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		free, plan := paidCandidates(drawPlan(t)), drawPlan(t)
		on := rapid.SampledFrom([]OnDuplicate{Stop, Skip}).Draw(t, "flag")
		matches := pair(plan, plan.AllRows(), free, on)
		for row, m := range matches {
			if m.evidence == otherAmount && m.Amount != plan.Rows[row].Amount && m.Reference == plan.Rows[row].Reference {
				continue
			}
			if m.Amount != plan.Rows[row].Amount || m.evidence != tableEvidence(plan.payment(row), m.payment, on) {
				t.Fatalf("row %d has the evidence %d for %+v", row, m.evidence, m.payment)
			}
			if at := slices.Index(free, m.candidate); at < 0 {
				t.Fatalf("row %d shares a duplicate's payment", row)
			} else if m.evidence == sameReference {
				free = slices.Delete(free, at, at+1)
			}
		}
		for row := range plan.Rows {
			for _, c := range free {
				m, found := matches[row]
				if c.Amount == plan.Rows[row].Amount && (!found || tableEvidence(plan.payment(row), c.payment, on) < m.evidence) {
					t.Fatalf("row %d overlooks %+v", row, c.payment)
				}
			}
		}
	})
}

// All invoices have the same payee and amount. A second payment file changes the reference or text of some paid
// invoices, and adds new invoices.
func TestResolvingConflictsPaysExactlyTheNewInvoices(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		reference := rapid.SampledFrom([]string{"", "1", "2", "3"})
		var before, after []string
		for i := range rapid.IntRange(1, 8).Draw(t, "invoices") {
			row := fmt.Sprint(reference.Draw(t, "reference"), ":paid", i)
			other := fmt.Sprint(reference.Draw(t, "other reference"), ":paid", i)
			before = append(before, row)
			after = append(after, rapid.SampledFrom([]string{row, row + "!", other, strings.Replace(other, "paid", "new", 1)}).Draw(t, "row"))
		}
		o := &office{signer: treasury}
		candidates, plan := paidCandidates(o.export("m", before...)), o.export("m", rapid.Permutation(after).Draw(t, "order")...)
		isPaid := func(row int) bool { return strings.HasPrefix(plan.Rows[row].Invoice, "paid") }

		matches := pair(plan, plan.AllRows(), candidates, Skip)
		rows := slices.DeleteFunc(plan.AllRows(), func(row int) bool { return matches[row].evidence.isConflict() && isPaid(row) })
		for _, row := range rows {
			if matches[row].evidence.isConflict() {
				plan.Rows[row].Reference, plan.Message = fmt.Sprint("new ", row), "n"
			}
		}
		matches = pair(plan, rows, candidates, Skip)
		for _, row := range rows {
			if m, found := matches[row]; m.evidence.isConflict() || (found && m.evidence == sameReference) != isPaid(row) {
				t.Fatalf("%+v has the match %+v", plan.Rows[row], m)
			}
		}
	})
}

func TestRepeatedRowsAreDetectedRegardlessOfInvoiceText(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		plan := drawPlan(t)
		equal := func(a, b int) bool {
			return plan.Rows[a].Amount == plan.Rows[b].Amount && equalReferences(plan.Rows[a].Reference, plan.Rows[b].Reference)
		}
		want := slices.DeleteFunc(plan.AllRows(), func(row int) bool {
			return !slices.ContainsFunc(plan.AllRows()[:row], func(earlier int) bool { return equal(row, earlier) })
		})
		got := plan.repeatedRows()
		if !slices.EqualFunc(got, want, func(r RepeatedRow, row int) bool { return r.Row == row && r.Earlier < row && equal(row, r.Earlier) }) {
			t.Fatalf("the repeated rows are %v, want %v", got, want)
		}
	})
}

// Reporting a row as a conflict tells the user to edit it. If the row is already signed, that could cause a double
// payment.
func TestAmbiguousRowIsNeitherResentNorReportedAsAConflictOnceSigned(t *testing.T) {
	o := newOffice(t)
	o.pay(o.export("", ":a"), Stop, map[Status]int{Paid: 1})
	o.send = loseRequest
	o.pay(o.export("", ":b"), Stop, map[Status]int{Unknown: 1})
	run, review := o.review(o.export("", ":b"), Skip)
	if run.Close(); len(review.Conflicts) != 0 || len(review.Resend) != 0 || run.Results[0].Status != Unknown {
		t.Errorf("%+v, %+v", review, run.Results)
	}
}

func TestRewordedRowOfAnUnfinishedRunIsReportedAsADuplicate(t *testing.T) {
	o := newOffice(t)
	o.paidJournal(o.export("", ":a"))
	o.pay(o.export("", ":b", "2:c"), Stop, map[Status]int{Duplicate: 1, Unsent: 1})
}
