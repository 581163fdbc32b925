package approvals

import (
	"net/http"
	"os"
	"path"
	"path/filepath"
	"testing"
	"time"
)

func TestConsentDoesNotCoverARowWithAnotherInvoiceText(t *testing.T) {
	for name, c := range map[string][3][]string{
		"conflict":    {{"1.00,A-1,January"}, {"1.00,A-1,February", "2.00,B-1,x"}, {"1.00,A-1,January", "2.00,B-1,x"}},
		"noReference": {{"1.00,,Invoice 1", "1.00,,Invoice 2"}, {"1.00,,Invoice 1"}, {"1.00,,Invoice 2"}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			totals := map[string]string{"noReference": "totals=2"}[name]
			f.pay(f.uploaded(f.csv(c[0]...), totals))
			ticked := formOf(f.expect(f.upload(f.csv(c[1]...), ""), http.StatusConflict, "").raw)
			if r := f.upload(f.csv(c[2]...), ticked); r.status == http.StatusSeeOther {
				f.pay(r.url)
				t.Fatalf("consent for %v paid %v again; received %s", c[1], c[2], f.received())
			}
		})
	}
}

func TestEarlierSignersAcceptanceOfAFailedCheckDoesNotCoverSending(t *testing.T) {
	f := newManualFixture(t)
	d := f.uploaded(f.csv("1.00,A-1,"), "")
	f.noHistory.Store(true)
	f.expect(f.request("POST", d+"/sign", withSignature("accept=checkFailed", f.file(d), f.keys[0])), http.StatusSeeOther, "")
	f.noHistory.Store(false)
	f.sign(d, f.keys[1]) // the request to send: a complete check, nothing accepted
	f.payOutside(f.invoice("100", "A-1"))
	f.noHistory.Store(true)
	err := f.service.advance(t.Context(), f.stored(f.file(d)))
	if f.submissions.Load() > 0 {
		f.noHistory.Store(false)
		f.waitFor(d, inState("paid"))
		t.Fatalf("sent after a failed check (%v); received %s", err, f.received())
	}
}

func TestRequestThatAcceptsAFailedCheckIsSent(t *testing.T) {
	f := newManualFixture(t)
	d := f.uploaded(f.csv("1.00,A-1,"), "")
	f.sign(d, f.keys[0])
	f.noHistory.Store(true)
	f.expect(f.request("POST", d+"/sign", withSignature("accept=checkFailed", f.file(d), f.keys[1])), http.StatusSeeOther, "")
	check(t, f.service.advance(t.Context(), f.stored(f.file(d))))
	f.waitFor(d, inState("paid"))
}

func TestPaymentThatSpentADraftsNonceDoesNotGetItsInvoiceTexts(t *testing.T) {
	f := newFixture(t)
	d := f.uploaded(f.csv("1.00,,Week 2"), "")
	outside := f.draftFile(f.file(d).Body.Nonce, "100") // week 1, paid from another machine
	f.payOutside(outside)
	eventually(t, "finished", func() bool { f.request("GET", d, ""); return f.stored(f.file(d)).Outcome != "" })
	if r := f.upload(f.csv("1.00,,Week 1"), ""); r.status == http.StatusSeeOther {
		f.pay(r.url)
		t.Fatalf("no finding for an equal payment with unknown text; received %s", f.received())
	}
}

func TestNextWeeksWageCanBeSignedAfterLastWeeksDraftIsDeleted(t *testing.T) {
	f := newFixture(t)
	first := f.uploaded(f.csv("1.00,,Week 1"), "")
	f.pay(first)
	check(t, os.Chtimes(must(filepath.Glob(f.template.Dir + "/journals/*/draft-" + path.Base(first) + "*"))[0], time.Time{}, time.Now().Add(-7*day)))
	second := f.uploaded(f.csv("1.00,,Week 2"), "")
	f.deleteDraft(first)
	f.expect(f.trySign(second, f.keys[0]), http.StatusSeeOther, "")
}
