package payrun

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/wallet/payfile"
)

func TestDuplicatesAreClassifiedByReferenceAndInvoiceText(t *testing.T) {
	o := &office{signer: treasury}
	const none = evidence(-1)
	for _, c := range []struct {
		earlier, rows string // "MESSAGE-ID|ROW|ROW...", where each row is "REFERENCE:INVOICE-TEXT"
		want          []evidence
	}{
		{"|INV-001", "|inv 1|INV-001", []evidence{none, sameReference}},
		{"|INV-001", "|inv 1", []evidence{sameReference}},
		{"|00123", "|123,00", []evidence{sameReference}},
		{"|+++012/0067/00002+++", "|12006700002", []evidence{sameReference}},
		{"|+++123/4567/89002+++", "|'+++123/4567/89002+++", []evidence{sameReference}},
		{"|Zürich", "|ZURICH", []evidence{sameReference}},
		{"|INV-10", "|INV-1|INV-100|", []evidence{sameAmount, sameAmount, sameAmount}},
		{"|RENT 2026-01-12|APT 1-12", "|RENT 2026-11-02|APT 11-2", []evidence{sameAmount, sameAmount}},
		{"|INV-2026-001|RF18 5390 0754 7034", "|inv2026001|RF 185 390 075 470 34", []evidence{sameReference, sameReference}},
		{"|INV-١|Ａ-１", "|INV-٢|Ａ-２|A1", []evidence{sameAmount, sameAmount, sameReference}},
		{"|1:a", "|1", []evidence{sameReference}},
		{"|1", "|1:a", []evidence{sameReference}},
		{"m|0:a", "m|0:b|1:a", []evidence{otherInvoice, sameInvoice}},
		{"m|0", "m|1", []evidence{sameAmount}},
		{"m|0:wages", "n|1:wages", []evidence{sameAmount}},
		{"|0:wages", "|1:wages", []evidence{sameAmount}},
		{"m|0:a", "n|0:b", []evidence{otherInvoice}},
		{"m|:a", "m|:b", []evidence{sameAmount}},
		{"|:a|:b", "|:b|:c|:a", []evidence{sameReference, none, sameReference}},
	} {
		planOf := func(text string) Plan { parts := strings.Split(text, "|"); return o.export(parts[0], parts[1:]...) }
		earlier, plan := planOf(c.earlier), planOf(c.rows)
		matches := pair(plan, plan.AllRows(), paidCandidates(earlier), Stop)
		for row, want := range c.want {
			m, found := matches[row]
			if found != (want != none) || found && m.evidence != want {
				t.Errorf("after %s, row %d of %s has the match %+v", c.earlier, row, c.rows, m)
			} else if found && want != sameReference && strings.Contains(m.describe(plan.payment(row)), "identical") {
				t.Errorf("after %s, row %d of %s is called identical", c.earlier, row, c.rows)
			}
		}
	}
}

// Every row has the same payee, amount and reference as every earlier payment, and another invoice text.
func BenchmarkPair(b *testing.B) {
	rows := payfile.MaxRows
	if testing.Short() {
		rows = 100
	}
	var texts []string
	for i := range 2 * rows {
		texts = append(texts, fmt.Sprint(":", i))
	}
	o := &office{signer: treasury}
	earlier, plan := o.export("m", texts[:rows]...), o.export("m", texts[rows:]...)
	for b.Loop() {
		var candidates []*candidate
		for row := range earlier.Rows {
			candidates = append(candidates, &candidate{payment: earlier.payment(row)})
		}
		if matches := pair(plan, plan.AllRows(), candidates, Skip); len(matches) != len(plan.Rows) {
			b.Fatal(len(matches))
		}
	}
}
