package approvals

import (
	"context"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
)

// csv returns a payment file with a row to the fixture's payee for each "amount,reference,invoice text".
func (f *fixture) csv(rows ...string) string {
	text := "to,amount,reference,description\n"
	for _, row := range rows {
		text += f.payee.String() + "," + row + "\n"
	}
	return text
}

// pain001 returns a file with one payment to the fixture's payee.
func (f *fixture) pain001(reference, invoice string) string {
	return `<Document xmlns="urn:iso:std:iso:20022:tech:xsd:pain.001.001.03"><CstmrCdtTrfInitn>
<GrpHdr><MsgId>M</MsgId><NbOfTxs>1</NbOfTxs></GrpHdr><PmtInf><PmtMtd>TRF</PmtMtd><ReqdExctnDt>2020-03-10</ReqdExctnDt>
<DbtrAcct><Id><Othr><Id>` + f.account.String() + `</Id></Othr></Id></DbtrAcct>
<CdtTrfTxInf><PmtId><EndToEndId>` + reference + `</EndToEndId></PmtId><Amt><InstdAmt Ccy="USD">2.00</InstdAmt></Amt>
<CdtrAcct><Id><Othr><Id>` + f.payee.String() + `</Id></Othr></Id></CdtrAcct><RmtInf><Ustrd>` + invoice + `</Ustrd></RmtInf></CdtTrfTxInf>
</PmtInf></CstmrCdtTrfInitn></Document>`
}

// uploadBody returns a multipart form with a file, and its content type. more is a query with further fields.
func (f *fixture) uploadBody(file, more string) (body, contentType string) {
	var b strings.Builder
	w, fields := multipart.NewWriter(&b), must(url.ParseQuery(more+"&payer="+f.account.String()))
	if !fields.Has("asset") {
		fields.Set("asset", "USD")
	}
	for name, values := range fields {
		for _, value := range values {
			check(f.T, w.WriteField(name, value))
		}
	}
	must(io.WriteString(must(w.CreateFormFile("file", "<i>bills.csv")), file))
	check(f.T, w.Close())
	return b.String(), w.FormDataContentType()
}

func (f *fixture) uploadIn(token, file, more string) reply {
	body, contentType := f.uploadBody(file, more)
	return f.request("POST", uploadPath+"?form="+token, body, "Content-Type", contentType)
}

func (f *fixture) upload(file, more string) reply { return f.uploadIn(f.openForm(), file, more) }

// uploaded returns the draft to which an upload leads.
func (f *fixture) uploaded(file, more string) string {
	f.Helper()
	draft, _, _ := strings.Cut(f.expect(f.upload(file, more), http.StatusSeeOther, "").url, "?")
	return draft
}

func (f *fixture) expectDrafts(want int) {
	f.Helper()
	if got := len(f.service.store.list()); got != want {
		f.Fatalf("the service has %d drafts, want %d", got, want)
	}
}

func (f *fixture) pay(draft string) {
	f.Helper()
	f.sign(draft, f.keys[:2]...)
	f.waitFor(draft, inState("paid"))
}

// uploadConcurrently returns the one draft to which several simultaneous uploads lead.
func (f *fixture) uploadConcurrently(file, more string) string {
	f.Helper()
	replies := make([]reply, 6)
	var group sync.WaitGroup
	for i := range replies {
		group.Go(func() { replies[i] = f.upload(file, more) })
	}
	group.Wait()
	draft, _, _ := strings.Cut(replies[0].url, "?")
	for _, r := range replies {
		if f.expect(r, http.StatusSeeOther, ""); !strings.HasPrefix(r.url, draft) {
			f.Fatalf("one file led to %s and %s", draft, r.url)
		}
	}
	return draft
}

func TestSameFileReturnsItsDraftUntilTheClerkRepeatsIt(t *testing.T) {
	f := newFixture(t)
	file := f.csv("1.00,A-1,", "2.50,A-2,")
	draft := f.uploadConcurrently(file, "totals=3.50")
	f.lacks(f.expect(f.words(draft), http.StatusOK, "pays 3.50 USD in total"), "no other draft")
	if page := f.request("GET", draft, ""); strings.Contains(page.raw, "<i>") || !strings.Contains(page.text, "<i>bills.csv") {
		t.Errorf("the file's name is missing or is markup:\n%s", page.raw)
	}
	for _, step := range []func(){f.restart, func() { f.pay(draft) }, f.restart} {
		step()
		resaved := strings.NewReplacer(",", ";", "\n", "\r\n").Replace(file)
		f.expect(f.words(f.upload(resaved, "accept=duplicates").url), http.StatusOK, "no other draft was created")
		f.expectDrafts(1)
	}

	consent := formOf(f.request("GET", f.request("GET", "/upload?same="+path.Base(draft), "").url, "").raw)
	f.pay(f.uploadConcurrently(file, consent))
	f.uploaded(file, consent)
	if f.expectDrafts(2); f.received() != "700" {
		t.Errorf("the payee received %s", f.received())
	}
}

func TestUploadStopsAtOtherDuplicatesUntilTheyAreAccepted(t *testing.T) {
	f := newFixture(t)
	f.pay(f.uploaded(f.csv("1.00,A-1,", "2.00,C-1,"), ""))
	open := f.form("4")
	open.Set("reference", "B-1")
	f.expect(f.submitForm(f.openForm(), open), http.StatusSeeOther, "")
	for i, c := range []struct{ row, finding string }{
		{"1.00,a 1,", duplicates}, {"1.50,A-1,", reusedReference}, {"4.00,B-1,", duplicates},
	} {
		file := f.csv(c.row, fmt.Sprintf("0.1%d,NEW-%[1]d,", i))
		refused := f.expect(f.upload(file, ""), http.StatusConflict, `value="`+c.finding+":")
		f.expect(refused, http.StatusConflict, "line 2: ")
		f.expectDrafts(2 + i)
		f.uploaded(file, formOf(refused.raw))
	}
}

func TestInvoiceThatIsExportedWithAnotherReferenceIsStopped(t *testing.T) {
	f := newFixture(t)
	export := func(reference string) string { return f.pain001(reference, "Invoice 77") }
	f.pay(f.uploaded(export("E-1"), ""))
	refused := f.expect(f.upload(export("E-2"), ""), http.StatusConflict, `value="`+duplicates+":")
	f.expect(f.words(f.uploaded(export("E-2"), formOf(refused.raw))), http.StatusOK, "same message ID and invoice text")
}

func TestJournalsRememberAFileWhoseDraftWasDeleted(t *testing.T) {
	f := newFixture(t)
	draft := f.uploaded(f.csv("1.00,A-1,"), "")
	old := f.file(draft)
	check(t, f.stop())
	check(t, os.Remove(f.path(draft, fileSuffix))) // as after a crash between the journal and the draft
	check(t, f.start())
	again := f.uploaded(f.csv("1.00,A-1,", "2.00,A-2,"), "")
	if f.file(again).Body.Nonce != old.Body.Nonce {
		t.Fatal("the lost draft and the new one can both be paid")
	}
	f.pay(again)
	check(t, f.stop())
	check(t, os.Remove(f.path(again, fileSuffix)))
	check(t, f.start())
	f.expect(f.upload(f.csv("1.00,A-1,", "2.00,A-2,"), ""), http.StatusConflict, "may repeat another payment")
}

func TestUploadCanReplaceAWithdrawnDraft(t *testing.T) {
	f := newFixture(t)
	first, corrected := f.uploaded(f.csv("1.00,A-1,", "2.00,A-2,"), ""), f.csv("1.00,A-1,", "3.00,A-2,")
	replaces := "replaces=" + path.Base(first)
	f.expect(f.upload(corrected, replaces), http.StatusConflict, "only a withdrawn draft")
	f.expect(f.upload(corrected, ""), http.StatusConflict, `To correct <a href="`+first)
	f.request("POST", first+"/withdraw", "")
	f.expect(f.upload(corrected, ""), http.StatusConflict, `name="replaces"`)
	link := uploadPath + "?" + replaces
	f.expect(f.request("GET", first, ""), http.StatusOK, `href="`+link)
	f.expect(f.request("GET", f.request("GET", link, "").url, ""), http.StatusOK, path.Base(first)+`" selected`)
	second := f.uploadConcurrently(corrected, replaces)
	other := f.csv("9.00,Z-9,")
	// The form keeps the choice, so that it never takes a new nonce silently.
	const kept = " selected>A draft that can no longer be replaced"
	f.expect(f.expect(f.upload(other, replaces), http.StatusConflict, "only a withdrawn draft"), http.StatusConflict, kept)
	f.expect(f.request("GET", f.request("GET", link, "").url, ""), http.StatusOK, path.Base(first)+`"`+kept)
	f.lacks(f.request("GET", f.request("GET", uploadPath, "").url, ""), `name="replaces"`)
	f.uploaded(other, "")
	f.pay(second)
	f.waitFor(first, inState("replaced"))
}

func TestIncompleteCheckStopsAnUploadAndARetrySucceeds(t *testing.T) {
	f := newFixture(t)
	file, token := f.csv("1.00,A-1,"), f.openForm()
	f.noHistory.Store(true)
	if r := f.uploadIn(token, file, "accept=checkFailed"); r.status == http.StatusSeeOther || !strings.Contains(r.text, "could not be checked") {
		t.Fatalf("got status %d:\n%s", r.status, r.text)
	}
	f.expectDrafts(0)
	f.noHistory.Store(false)
	for range 2 {
		f.expect(f.uploadIn(token, file, ""), http.StatusSeeOther, "")
	}
	f.expect(f.uploadIn(token, f.csv("5.00,A-5,"), ""), http.StatusConflict, "already submitted with other details")
	f.expectDrafts(1)
}

func TestRefusedFileNamesTheFieldThatResolvesIt(t *testing.T) {
	f := newFixture(t)
	for _, c := range []struct{ file, fields, message, remedy string }{
		{"", "", "the file was not accepted", ""},
		{"PK\x03\x04\x00\x00", "", "the file was not accepted", ""},
		{f.csv("1.00,A,", "x,B,"), "", "line 3", ""},
		{"to,amount\n" + usd().String() + ",1\n", "", "cannot receive USD", ""},
		{f.csv(strings.Split(strings.Repeat("1,,;", ledger.MaxLegs)+"1,,", ";")...), "", "`tally pay`", ""},
		{"to,amount\n" + strings.Repeat("x,y\n", 99_000), "", "more than 4096 rows", ""},
		{strings.Replace(f.pain001("P", "p"), "<NbOfTxs>1", "<NbOfTxs>4097", 1), "", "more than 4096 rows", ""},
		{f.csv("1.00,B,"), "totals=2", "“Expected total” expects 2.00 USD", "totals=USD%3D1"},
		{f.csv("1.00,C,", "1.00,C,"), "", "“Expected total”", "totals=2"},
		{f.csv("1.00,D,"), "asset=", "fill in “Asset”", "asset=usd"},
		{f.csv("1.00,caf\xe9,"), "", "“Encoding”", "encoding=windows-1252"},
		{f.csv("1.000,E,"), "", "“Decimal mark”", "mark=point"},
		{"xyz,amount\n<b>Payee</b>,1.11\n", "", "“Columns”", "columns=xyz%3Dto"},
		{"to,amount,status\n" + f.payee.String() + ",1.12,Xyz\n", "", "“Required values”", "require=status%3DXyz"},
	} {
		drafts, r := len(f.service.store.list()), f.upload(c.file, c.fields)
		r.text = strings.NewReplacer("<code>", "`", "</code>", "`").Replace(r.text)
		f.lacks(f.expect(r, http.StatusUnprocessableEntity, c.message), " --")
		if f.expectDrafts(drafts); c.remedy != "" {
			f.uploaded(c.file, c.remedy)
		}
	}
}

func TestOnlyTheUploadAcceptsLargeRequests(t *testing.T) {
	f := newFixture(t)
	file := f.csv("1.00,A-1,")
	file += strings.Repeat("\n", maxUploadBytes-len(file))
	f.uploaded(file, "")
	f.expect(f.upload(file+"\n", ""), http.StatusRequestEntityTooLarge, "larger than 4 MiB")
	body, contentType := f.uploadBody(file+file, "")
	for _, length := range []int64{int64(len(body)), -1} {
		w, r := httptest.NewRecorder(), httptest.NewRequest("POST", uploadPath, strings.NewReader(body))
		r.Header.Set("Content-Type", contentType)
		r.ContentLength = length
		f.service.routes().ServeHTTP(w, r)
		f.expect(reply{status: w.Code, text: w.Body.String()}, http.StatusRequestEntityTooLarge, "larger than 4 MiB")
	}
	f.expect(f.request("POST", "/new", "a="+strings.Repeat("x", maxFormBytes)), http.StatusBadRequest, "too large")
	f.expect(f.request("POST", uploadPath, "a=b"), http.StatusBadRequest, "malformed")
}

func TestLinkToAFormCannotAcceptAFinding(t *testing.T) {
	f := newFixture(t)
	for _, form := range []string{"/new", uploadPath, "/keys"} {
		f.lacks(f.expect(f.request("GET", form+"?accept=duplicates&form="+f.openForm(), ""), http.StatusOK, "Create draft"), "accept=")
	}
}

func TestSameRowsWithAnotherInvoiceTextAreAnotherFile(t *testing.T) {
	f := newFixture(t)
	first, next := f.uploaded(f.pain001("1", "Invoice 77"), ""), f.pain001("1", "Invoice 91")
	f.pay(first)
	f.restart()
	refused := f.expect(f.upload(next, ""), http.StatusConflict, "but another invoice text")
	second := f.uploaded(next, formOf(refused.raw))
	if f.uploaded(next, "") != second || f.uploaded(f.pain001("1", "Invoice 77"), "") != first {
		t.Error("a file did not lead to its draft")
	}
	f.expectDrafts(2)
}

func TestSameFileCanBeReplacedTwice(t *testing.T) {
	f := newFixture(t)
	file := f.csv("1.00,A-1,")
	draft := f.uploaded(file, "")
	nonce := f.file(draft).Body.Nonce
	for i, days := range []string{"4", "7"} {
		f.request("POST", draft+"/withdraw", "")
		draft = f.uploaded(file, "days="+days+"&replaces="+path.Base(draft))
		if f.expectDrafts(2 + i); f.file(draft).Body.Nonce != nonce {
			t.Fatal("the replacement has another nonce")
		}
	}
}

func TestUploadThatTheStoreRefusesLeavesNoJournal(t *testing.T) {
	f := newManualFixture(t)
	for i := range maxOpen {
		id := crypto.Hash{byte(i)}
		f.service.store.drafts[id] = draft{ID: id, File: f.draftFile(ledger.Nonce(1000+i), "7")}
	}
	f.expect(f.upload(f.csv("1.00,A-1,"), ""), http.StatusTooManyRequests, "open drafts")
	if journals := must(filepath.Glob(f.template.Dir + "/journals/*/draft-*")); len(journals) > 0 {
		t.Errorf("the upload has left %v", journals)
	}
}

func TestEachKeyCanHaveOnlyAFewUploadsInMemory(t *testing.T) {
	f := newFixture(t)
	body, contentType := f.uploadBody(f.csv("1.00,A-1,"), "")
	target, routes := uploadPath+"?form="+f.openForm(), f.service.routes()
	post := func(ctx context.Context, body io.Reader) reply {
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, "POST", target, body)
		r.Header.Set("Content-Type", contentType)
		routes.ServeHTTP(w, r)
		return reply{status: w.Code, text: w.Body.String()}
	}
	var stalled sync.WaitGroup
	defer stalled.Wait()
	for range 4 {
		source, sender := io.Pipe()
		defer sender.Close()
		stalled.Go(func() { post(t.Context(), source) })
		must(io.WriteString(sender, "-")) // returns when the service reads
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	f.expect(post(ended, strings.NewReader(body)), http.StatusServiceUnavailable, "other uploads")
	colleague := apikey.NewContext(t.Context(), &apikey.Key{Name: "colleague", Scopes: apikey.All})
	f.expect(post(colleague, strings.NewReader(body)), http.StatusSeeOther, "")
}

func TestFileOfAWithdrawnDraftIsOfferedAsItsReplacement(t *testing.T) {
	f := newFixture(t)
	first := f.uploaded(f.csv("1.00,A-1,"), "")
	f.request("POST", first+"/withdraw", "")
	f.lacks(f.expect(f.request("GET", first+"?uploaded", ""), http.StatusOK, "this draft's replacement"), "as a repeat")
	f.uploaded(f.csv("1.50,A-1,"), "replaces="+path.Base(first))
	f.lacks(f.expect(f.request("GET", first+"?uploaded", ""), http.StatusOK, "withdraw that draft first"), "this draft's replacement")
	f.lacks(f.expect(f.request("GET", first, ""), http.StatusOK, "Another draft replaces it"), "upload the corrected file")
}

func TestLinksLeadFromAWithdrawnRepeatToItsReplacement(t *testing.T) {
	f := newFixture(t)
	file := f.csv("1.00,A-1,")
	paid := f.uploaded(file, "")
	f.pay(paid)
	withdrawn := f.expect(f.repeat(paid, file, "repeats="+path.Base(paid)), http.StatusSeeOther, "").url
	f.request("POST", withdrawn+"/withdraw", "")
	replaces := "replaces=" + path.Base(withdrawn)
	notice := f.expect(f.upload(file, replaces), http.StatusSeeOther, "").url
	f.expect(f.request("GET", notice, ""), http.StatusOK, "/upload?same="+path.Base(paid)+"&"+replaces)
	// With another expiry, the replacement differs from the withdrawn draft even within one second.
	created := f.expect(f.repeat(paid, file, "days=7&repeats="+path.Base(paid)+"&"+replaces), http.StatusSeeOther, "").url
	if created == withdrawn || f.file(created).Body.Nonce != f.file(withdrawn).Body.Nonce {
		t.Errorf("%s does not replace %s", created, withdrawn)
	}
}

func TestTwoWithdrawnDraftsOfOneFileDoNotLinkToEachOther(t *testing.T) {
	f := newFixture(t)
	file := f.csv("1.00,A-1,")
	first := f.uploaded(file, "")
	second := f.expect(f.repeat(first, file, "repeats="+path.Base(first)), http.StatusSeeOther, "").url
	f.request("POST", first+"/withdraw", "")
	f.request("POST", second+"/withdraw", "")
	notice := f.expect(f.upload(file, "replaces="+path.Base(second)), http.StatusSeeOther, "").url
	f.lacks(f.expect(f.request("GET", notice, ""), http.StatusOK, "wait until this page shows Failed or Cancelled, and upload it again"), "this draft's replacement")
}

func TestPaidCopyOfADraftCountsAsOnePayment(t *testing.T) {
	f := newFixture(t)
	d := f.uploaded(f.csv("1.00,A-1,"), "")
	copied := f.file(d)
	copied.Body.ValidUntil += 60
	f.payOutside(copied)
	eventually(t, "finished", func() bool { f.request("GET", d, ""); return f.stored(f.file(d)).Outcome != "" })
	f.lacks(f.expect(f.upload(f.csv("1.00,A-1,", "2.00,B-1,"), ""), http.StatusConflict, "line 2"), "similar payments")
}
