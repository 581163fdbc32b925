package approvals

import (
	"net/http"
	"path"
	"testing"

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
			refused := f.expect(f.repeat(first, file, "repeats="+path.Base(first)), http.StatusConflict, "1 more transaction or draft")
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
	refused := f.expect(f.upload(file, ticked), http.StatusConflict, "1 more transaction or draft")
	second := f.uploaded(file, formOf(refused.raw))
	f.sign(second, f.keys[0])
	f.payCopy(first, "a/1")
	f.expect(f.trySign(second, f.keys[1]), http.StatusConflict, "2 more transactions or drafts")
}

// Only the journals link these exports. No row has an exact duplicate.
func TestEarlierUploadConsentEndsWhenAnotherExportMatches(t *testing.T) {
	f := newFixture(t)
	export := func(reference string) string { return f.pain001(reference, "Invoice 77") }
	f.pay(f.uploaded(export("E-1"), ""))
	ticked := formOf(f.upload(export("E-2"), "").raw)
	colleague := f.uploaded(export("E-3"), formOf(f.upload(export("E-3"), "").raw))
	r := f.upload(export("E-2"), ticked)
	if r.status == http.StatusSeeOther {
		f.pay(r.url)
		f.pay(colleague)
		t.Fatal("the invoice was paid three times, and no page asked about two other payments")
	}
	f.expect(r, http.StatusConflict, "1 more payment")
	f.pay(f.uploaded(export("E-2"), formOf(r.raw)))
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
