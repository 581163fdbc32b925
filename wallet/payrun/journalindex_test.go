package payrun

import (
	"bytes"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/ledger"
)

func TestIndexedJournalsGiveTheSameReviewAsWholeOnes(t *testing.T) {
	o, random := newOffice(t), rand.New(rand.NewPCG(1, 0))
	randomPlan := func() Plan {
		p := o.plan(numbered(3)...)
		for i := range p.Rows {
			row := &p.Rows[i]
			row.To[1], row.Amount = byte(i), ledger.NewAmount(1+random.Uint64N(6))
			row.Reference, row.Invoice = spellings[random.IntN(len(spellings))], []string{"", "a", "b"}[random.IntN(3)]
		}
		return p
	}
	for i := range 8 {
		p := randomPlan()
		p.Atomic = i%2 == 0
		o.pay(p, Repeat, map[Status]int{Paid: 3})
	}
	o.prunedAt = 1 // only the journals have the payments
	cache, kinds := filepath.Join(journalDir(o.dir, o.Network(), o.signer.Address()), cacheDirectory), map[string]bool{}
	for range 30 {
		p := randomPlan()
		must(0, os.RemoveAll(cache))
		whole, want := o.review(p, Stop)
		whole.Close()
		indexed, got := o.review(p, Stop)
		indexed.Close()
		if got.Since = want.Since; !reflect.DeepEqual(got, want) || !reflect.DeepEqual(indexed.Results, whole.Results) {
			t.Fatalf("got %+v and %+v, but the whole journals give %+v and %+v", got, indexed.Results, want, whole.Results)
		}
		for kind, count := range map[string]int{"match": got.Matches, "conflict": len(got.Conflicts), "reuse": len(got.Reused), "suspect": len(got.Suspects)} {
			if count > 0 {
				kinds[kind] = true
			}
		}
	}
	if len(kinds) != 4 {
		t.Errorf("the plans have only these kinds of findings: %v", kinds)
	}
}

func TestIndexedJournalKeepsItsSkippedRows(t *testing.T) {
	o := newOffice(t)
	transfer(o.signer, supplier, 1, "by hand")
	o.pay(o.plan("by hand", "new"), Skip, map[Status]int{Skipped: 1, Paid: 1})
	o.prunedAt = 1
	for range 2 { // without and with the index
		o.wantMatches(o.plan("by hand"), 1)
	}
}

func TestOnlyResemblingEntriesAndTheLastPaymentOfAnIndexedJournalAreParsed(t *testing.T) {
	o := newOffice(t)
	paid := o.plan("INV-1", "INV-2", "INV-3")
	for i := range paid.Rows {
		paid.Rows[i].Amount = ledger.NewAmount(uint64(i + 2))
	}
	o.pay(paid, Stop, map[Status]int{Paid: 3})
	review := func(reference string) error {
		run := must(Open(o, o.dir, o.plan(reference)))
		defer run.Close()
		_, err := run.Review(t.Context(), ReviewOptions{Period: time.Hour, Recurring: true, Progress: func(string) {}})
		return err
	}
	must(0, review("new"))
	path := must(filepath.Glob(filepath.Join(o.dir, "*", "*"+journalSuffix)))[0]
	original, written := must(os.ReadFile(path)), must(os.Stat(path)).ModTime()
	lines := bytes.SplitAfter(original, []byte("\n"))
	last := lines[len(lines)-2]
	first := "0" // a row whose payment is not the last one
	if bytes.Contains(last, []byte(`"rows":[0]`)) {
		first = "1"
	}
	for _, c := range []struct{ old, damaged, reference, want string }{
		{`"rows":[` + first + `]`, `"rows":[x]`, "new", ""},
		{`"rows":[` + first + `]`, `"rows":[x]`, map[string]string{"0": "INV-1", "1": "INV-2"}[first], "the entry is corrupt"},
		{string(last), strings.Replace(string(last), "{", " ", 1), "new", "the entry is corrupt"},
		{string(last), strings.Replace(string(last), "\n", " ", 1), "new", "an entry is missing"},
	} {
		must(0, os.WriteFile(path, bytes.ReplaceAll(original, []byte(c.old), []byte(c.damaged)), 0o600))
		must(0, os.Chtimes(path, written, written))
		if err := review(c.reference); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s, with the damage %s: got %v, want %q", c.reference, c.damaged, err, c.want)
		}
	}
}
