package payrun

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// olderCost counts the journals that a search for older payments parses, and the rows that it finds.
type olderCost struct{ parsed, found int }

func (o *office) wantOlderCost(want olderCost, references ...string) {
	o.t.Helper()
	run := must(Open(o, o.dir, o.plan(references...)))
	defer run.Close()
	var got olderCost
	review := must(run.Review(o.t.Context(), ReviewOptions{Period: time.Hour, OnDuplicate: Skip, Progress: func(message string) {
		if strings.Contains(message, "earlier run") {
			got.parsed++
		}
	}}))
	if got.found = len(review.Reused); got != want {
		o.t.Fatalf("%q: got %+v, want %+v", references, got, want)
	}
}

// payThreeMonths leaves three old journals, each with an invoice and the same rent.
func (o *office) payThreeMonths() {
	for _, invoice := range numbered(3) {
		o.pay(o.plan(invoice, "rent"), Repeat, map[Status]int{Paid: 2})
	}
	o.age()
}

func TestOldJournalIsParsedAgainOnlyIfItHasAWantedRow(t *testing.T) {
	o := newOffice(t)
	o.payThreeMonths()
	o.wantOlderCost(olderCost{parsed: 3}, "new")
	o.wantOlderCost(olderCost{}, "new")
	for _, reference := range []string{"INV-1", "inv 01", "i.n.v.1", "rent"} {
		o.wantOlderCost(olderCost{parsed: 1, found: 1}, "new", reference)
	}
	o.wantOlderCost(olderCost{parsed: 1, found: 2}, "rent", "rent")
}

// 112 equals both rows, and 1-12 only the first. Each row must find its payment, whichever journal is read first.
func TestOlderPaymentsArePairedAcrossJournals(t *testing.T) {
	o := newOffice(t)
	for _, reference := range []string{"1-12", "112"} {
		o.pay(o.plan(reference), Repeat, map[Status]int{Paid: 1})
	}
	o.age()
	for i, path := range must(filepath.Glob(filepath.Join(o.dir, "*", "*"+journalSuffix))) {
		must(0, os.Chtimes(path, time.Time{}, time.Now().AddDate(0, 0, i-3)))
		o.wantOlderCost(olderCost{parsed: 2, found: 2}, "1-12", "11-2")
	}
}

func TestJournalCacheIsDisposable(t *testing.T) {
	o := newOffice(t)
	o.payThreeMonths()
	dir := journalDir(o.dir, o.Network(), o.signer.Address())
	cache, journals := filepath.Join(dir, cacheDirectory), must(filepath.Glob(filepath.Join(dir, "*"+journalSuffix)))
	original := must(os.ReadFile(journals[0]))
	o.wantOlderCost(olderCost{parsed: 3}, "new")
	files := must(filepath.Glob(filepath.Join(cache, "*")))
	data := must(os.ReadFile(files[0]))
	for i, damaged := range [][]byte{data[cacheRecordSize:], data, nil} {
		must(0, os.WriteFile(files[i], damaged, 0o600))
	}
	o.wantOlderCost(olderCost{parsed: 3, found: 1}, "new", "INV-1")
	if !slices.Equal(original, must(os.ReadFile(journals[0]))) {
		t.Error("the search has changed a journal")
	}

	must(0, os.Remove(journals[0]))
	o.wantOlderCost(olderCost{}, "new")
	if left := must(os.ReadDir(cache)); len(left) != 2 {
		t.Errorf("the cache of two journals has %d files", len(left))
	}

	must(0, os.RemoveAll(cache))
	must(0, os.WriteFile(cache, nil, 0o600)) // the cache cannot be created
	o.wantOlderCost(olderCost{parsed: 2, found: 1}, "new", "rent")
}

func TestFingerprintsDoNotChangeWithinACacheVersion(t *testing.T) {
	leg := ledger.Leg{To: supplier, Asset: crypto.Address{1}, Amount: ledger.NewAmount(5), Reference: "Ré-007/1"}
	if got := fmt.Sprintf("%x %x", allFingerprints(leg, false), skippedFingerprint(leg)); got != "[48b852f142e86a65 ec43328e3e01f75b 7a44763ad31770a5 e9d36753e41624e4] 62fff9748911bc44" {
		t.Errorf("got %s: change cacheVersion, and then this test", got)
	}
}
