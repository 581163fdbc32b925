package approvals

import (
	"fmt"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/ledger"
)

// payCopy pays a draft's rows again outside the service, with the given reference on the first row.
func (f *fixture) payCopy(draft, reference string) {
	file := f.draftFile(f.reserve(), "1")
	file.Body.Op = f.file(draft).Body.Op
	file.Body.Op.(*ledger.Transfer).Legs[0].Reference = reference
	f.payOutside(file)
}

// repeat uploads a file in the form that repeats a draft.
func (f *fixture) repeat(draft, file, fields string) reply {
	return f.uploadIn(f.openForm()+"&same="+path.Base(draft), file, fields)
}

func TestRepeatConsentCoversOnlyTheDraftThatItNames(t *testing.T) {
	for name, payTwice := range map[string]func(f *fixture, first string){
		"another order": func(f *fixture, first string) {
			f.pay(first)
			sorted := f.csv("2.00,A-2,", "1.00,A-1,")
			f.pay(f.uploaded(sorted, formOf(f.upload(sorted, "").raw)))
		},
		"elsewhere": func(f *fixture, first string) { f.pay(first); f.payCopy(first, "A-1") },
		"elsewhere and earlier": func(f *fixture, first string) {
			f.payCopy(first, "A-1")
			f.payOutside(f.file(first))
			f.waitFor(first, inState("paid"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			file := f.csv("1.00,A-1,", "2.00,A-2,")
			first := f.uploaded(file, "")
			payTwice(f, first)
			refused := f.expect(f.repeat(first, file, "repeats="+path.Base(first)), http.StatusConflict, named(first))
			f.expectMatches(refused, 2)
			f.pay(f.expect(f.repeat(first, file, formOf(refused.raw)), http.StatusSeeOther, "").url)
		})
	}
}

// A row is paired with its closest and latest match, which must not hide a new one.
func TestAcceptanceEndsWhenAnotherPaymentMatches(t *testing.T) {
	f := newFixture(t)
	first, file := f.uploaded(f.csv("1.00,A-1,"), ""), f.csv("1.00,A-1,", "2.00,A-2,")
	f.pay(first)
	ticked := formOf(f.upload(file, "").raw)
	f.payCopy(first, "a 1")
	refused := f.upload(file, ticked)
	f.expectMatches(refused, 2)
	second := f.uploaded(file, formOf(refused.raw))
	f.sign(second, f.keys[0])
	f.payCopy(first, "a/1")
	f.payCopy(first, "a.1")
	f.expect(f.trySign(second, f.keys[1]), http.StatusConflict, "1 more transaction or draft")
}

// Only their texts link these exports. No row has an exact duplicate.
func TestAcceptanceOfAConflictEndsWhenAnotherExportMatches(t *testing.T) {
	f := newFixture(t)
	f.pay(f.uploaded(f.export("E-1"), ""))
	ticked := formOf(f.upload(f.export("E-2"), "").raw)
	colleague := f.uploaded(f.export("E-3"), formOf(f.upload(f.export("E-3"), "").raw))
	r := f.upload(f.export("E-2"), ticked)
	if r.status == http.StatusSeeOther {
		f.pay(r.url)
		f.pay(colleague)
		t.Fatal("the invoice was paid three times, and no page asked about two other payments")
	}
	f.expectMatches(r, 2)
	f.pay(f.uploaded(f.export("E-2"), formOf(r.raw)))
}

// The clerk must choose the file again after a finding, and can choose another one.
func TestAcceptanceCoversOnlyTheRowThatThePageShowed(t *testing.T) {
	f := newFixture(t)
	f.pay(f.uploaded(f.csv("1.00,A-1,", "9.00,A-2,"), ""))
	ticked := formOf(f.upload(f.csv("1.00,A-1,"), "").raw)
	r := f.upload(f.csv("9.00,A-2,"), ticked)
	if r.status == http.StatusSeeOther {
		f.pay(r.url)
		t.Fatal("the consent for A-1 paid A-2 twice")
	}
	f.pay(f.uploaded(f.csv("9.00,A-2,"), formOf(r.raw)))
}

// export returns a file with invoice 77. Exports with different references have only their message ID and text in common.
func (f *fixture) export(reference string) string { return f.pain001(reference, "Invoice 77") }

// expectMatches checks how many payments a refused upload names for its first row.
func (f *fixture) expectMatches(r reply, want int) {
	f.Helper()
	if got := strings.Count(f.expect(r, http.StatusConflict, "").text, "line "+firstLine.FindStringSubmatch(r.text)[1]+": "); got != want {
		f.Fatalf("the finding names %d payments, want %d:\n%s", got, want, r.text)
	}
}

var firstLine = regexp.MustCompile(`line (\d+): `)

// uploadedAnyway uploads a file that a finding stops, and accepts the finding.
func (f *fixture) uploadedAnyway(file string) string {
	f.Helper()
	return f.uploaded(file, formOf(f.expect(f.upload(file, ""), http.StatusConflict, "").raw))
}

// deleteDraft removes a draft as the store does, which leaves its journal.
func (f *fixture) deleteDraft(draft string) {
	check(f.T, f.stop())
	check(f.T, os.Remove(f.path(draft, fileSuffix)))
	check(f.T, f.start())
}

// named returns the text with which a finding names a draft.
func named(draft string) string { return "(draft " + path.Base(draft)[2:10] + ")" }

func TestMatchByReferenceDoesNotHideAnExportWithAnotherReference(t *testing.T) {
	for _, deleted := range []bool{false, true} {
		t.Run(fmt.Sprint("deleted=", deleted), func(t *testing.T) {
			f := newFixture(t)
			first := f.uploaded(f.export("E-1"), "")
			f.pay(first)
			colleague := f.uploadedAnyway(f.export("E-2"))
			if f.pay(colleague); deleted {
				f.deleteDraft(colleague)
			}
			refused := f.expect(f.repeat(first, f.export("E-1"), "repeats="+path.Base(first)), http.StatusConflict, `the reference "E-2"`)
			f.pay(f.expect(f.repeat(first, f.export("E-1"), formOf(refused.raw)), http.StatusSeeOther, "").url)
		})
	}
}

func TestWithdrawnDraftAndItsReplacementAreOneMatch(t *testing.T) {
	f := newFixture(t)
	f.pay(f.uploaded(f.export("E-1"), ""))
	withdrawn := f.uploadedAnyway(f.export("E-2"))
	f.request("POST", withdrawn+"/withdraw", "")
	replaces := "days=4&replaces=" + path.Base(withdrawn)
	replacement := f.uploaded(f.export("E-2"), replaces+"&"+formOf(f.upload(f.export("E-2"), replaces).raw))
	refused := f.expect(f.upload(f.export("E-3"), ""), http.StatusConflict, "")
	f.lacks(refused, "also matches", named(withdrawn))
	f.expect(refused, http.StatusConflict, named(replacement))
}

func TestRepeatConsentDoesNotCoverAPaymentFromBeforeThePeriod(t *testing.T) {
	f := newFixture(t)
	file := f.csv("1.00,A-1,")
	first, correction := f.uploaded(file, ""), f.invoice("110", "A-1")
	f.pay(first)
	f.addPaid(correction, 20*day)
	f.expect(f.repeat(first, file, "repeats="+path.Base(first)), http.StatusConflict, named(pathOf(correction)))
}

func TestExportThatIsPaidAfterAnUploadStopsItsSignature(t *testing.T) {
	for _, deleted := range []bool{false, true} {
		t.Run(fmt.Sprint("deleted=", deleted), func(t *testing.T) {
			f := newFixture(t)
			first := f.uploaded(f.export("E-1"), "")
			colleague := f.uploadedAnyway(f.export("E-2"))
			if f.pay(colleague); deleted {
				f.deleteDraft(colleague)
			}
			f.expect(f.trySign(first, f.keys[0]), http.StatusConflict, `the reference "E-2"`)
			ticked := formOf(f.request("GET", first, "").text)
			f.expect(f.request("POST", first+"/sign", withSignature(ticked, f.file(first), f.keys[0])), http.StatusSeeOther, "")
			f.pay(first)
		})
	}
}

func TestAcceptanceLastsWhenItsDraftIsPaidOrDeleted(t *testing.T) {
	f := newManualFixture(t)
	first := f.uploaded(f.export("E-1"), "")
	second := f.uploadedAnyway(f.export("E-2"))
	f.payOutside(f.file(first)) // the service has not learned the outcome
	f.sign(second, f.keys[0])
	f.waitFor(first, inState("paid"))
	f.deleteDraft(first)
	check(t, os.Chtimes(must(filepath.Glob(f.template.Dir + "/journals/*/draft-" + path.Base(first) + "*"))[0], time.Time{}, time.Now().Add(-day)))
	f.expect(f.request("GET", second, ""), http.StatusOK, "Accepted on")
	f.sign(second, f.keys[1])
}

func TestPaymentOfAnOpenDraftIsNotASecondMatch(t *testing.T) {
	f := newManualFixture(t)
	first := f.uploaded(f.csv("1.00,A-1,"), "")
	second := f.uploadedAnyway(f.csv("1.00,A-1,", "2.00,A-2,"))
	f.payOutside(f.file(first)) // the service has not learned the outcome
	f.sign(second, f.keys[0])
}

func TestAcceptanceLastsWhenTheStoreDeletesAnOldMatch(t *testing.T) {
	f := newManualFixture(t)
	oldest := f.invoice("100", "RENT")
	f.addPaid(oldest, 60*day)
	f.addPaid(f.invoice("100", "RENT"), 30*day)
	rent := f.uploadedAnyway(f.csv("1.00,RENT,", "2.00,A-2,"))
	f.deleteDraft(pathOf(oldest))
	f.sign(rent, f.keys[:2]...)
}

func TestAcceptanceLastsWhenOnlyTheNodeStillHasItsMatch(t *testing.T) {
	f := newFixture(t)
	first := f.create("1")
	f.pay(first)
	second := f.uploadedAnyway(f.csv("1.00,,", "2.00,A-2,"))
	f.deleteDraft(first)
	f.sign(second, f.keys[:2]...)
}

// The row is first a duplicate, and then only reuses a reference.
func TestAcceptanceLastsWhenAMatchIsCancelled(t *testing.T) {
	f := newFixture(t)
	f.pay(f.uploaded(f.csv("1.50,A-1,"), ""))
	wrong := f.uploadedAnyway(f.csv("1.00,A-1,", "2.00,A-2,"))
	f.request("POST", wrong+"/withdraw", "")
	right := f.uploadedAnyway(f.csv("1.00,A-1,", "3.00,A-3,"))
	f.sign(f.expect(f.request("POST", wrong+"/cancel", ""), http.StatusSeeOther, "").url, f.keys[:2]...)
	eventually(t, "the draft has failed", func() bool { return f.stored(f.file(wrong)).Outcome != "" })
	f.restart()
	f.sign(right, f.keys[0])
	f.payOutside(f.invoice("160", "A-1"))
	f.expect(f.trySign(right, f.keys[1]), http.StatusConflict, "row 1: reused reference")
}

func TestAcceptanceOfTooManyMatchesCoversOnlyItsFinding(t *testing.T) {
	var d draft
	all := finding{Name: duplicates, digest: "all", matches: make(matchSet, (maxAcceptedMatches+1)*matchEntrySize)}
	check(t, decision{findings: []finding{all}, accepted: []string{duplicates}}.admit(&d, creating))
	if fewer := (finding{Name: duplicates, matches: all.matches[:matchEntrySize]}); !d.settles(all) || d.settles(fewer) {
		t.Errorf("the finding is settled: %t; a part of it is: %t", d.settles(all), d.settles(fewer))
	}
}

func TestSenderRetriesAfterAFailedDuplicateCheck(t *testing.T) {
	f := newManualFixture(t)
	f.payOutside(f.invoice("100", "RENT"))
	f.addPaid(f.invoice("100", "RENT"), 30*day)
	rent := f.uploadedAnyway(f.csv("1.00,RENT,", "2.00,A-2,"))
	f.sign(rent, f.keys[:2]...)
	f.noHistory.Store(true)
	if err := f.service.advance(t.Context(), f.stored(f.file(rent))); err == nil || f.submissions.Load() > 0 {
		t.Fatalf("got %v after %d submissions, want an error and none", err, f.submissions.Load())
	}
	f.noHistory.Store(false)
	check(t, f.service.advance(t.Context(), f.stored(f.file(rent))))
	f.waitFor(rent, inState("paid"))
}

func TestOldRowWithoutAReferenceIsListedSinceTheFileWasFirstDrafted(t *testing.T) {
	f := newManualFixture(t)
	f.addPaid(f.invoice("200", ""), 21*day)
	invoice := f.invoice("100", "A-1")
	f.addPaid(invoice, 20*day)
	file := f.csv("1.00,A-1,", "2.00,,")
	f.lacks(f.expect(f.upload(file, ""), http.StatusConflict, "line 2: "), "line 3: ")
	must(f.service.store.update(f.stored(invoice), func(d *draft) error { d.Created = time.Now().Add(-21*day + time.Minute); return nil }))
	f.expect(f.upload(file, ""), http.StatusConflict, "line 3: an equal payment")
}

func TestWagesWithoutReferencesAreToldApartByTheirTexts(t *testing.T) {
	for _, deleted := range []bool{false, true} {
		t.Run(fmt.Sprint("deleted=", deleted), func(t *testing.T) {
			f := newFixture(t)
			first := f.uploaded(f.csv("1.00,,Week 1"), "")
			if f.pay(first); deleted {
				f.deleteDraft(first)
			}
			second := f.uploaded(f.csv("1.00,,Week 2"), "")
			f.expect(f.words(second), http.StatusOK, "possible duplicate: a payment with the same payee and amount")
			f.pay(second)
			f.expectMatches(f.upload(f.csv("1.00,,Week 1", "2.00,A-2,"), ""), 1)
			f.expectMatches(f.upload(f.csv("1.00,,", "2.00,A-2,"), ""), 2)
		})
	}
}

func TestFindingCountsTheSimilarPaymentsOfOneTransaction(t *testing.T) {
	f := newFixture(t)
	f.pay(f.uploaded(f.csv("1.00,A-1,", "1.00,A-1,", "1.50,A-1,"), "totals=3.50"))
	f.expect(f.upload(f.csv("1.00,A-1,"), ""), http.StatusConflict, "one of 3 similar payments")
}
