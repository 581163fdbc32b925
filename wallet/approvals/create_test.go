//go:build long

package approvals

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/wallet/txfile"
)

func TestApprovalsServiceNeverAssignsANonceTwice(t *testing.T) {
	f := newFixture(t)
	var mu sync.Mutex
	given := map[ledger.Nonce]bool{}
	note := func(nonce ledger.Nonce) {
		mu.Lock()
		defer mu.Unlock()
		if given[nonce] {
			t.Errorf("nonce %d was given twice", nonce)
		}
		given[nonce] = true
	}
	f.expect(f.submit(f.draftFile(3, "1")), http.StatusOK, "")
	note(3)
	withdrawn := f.create("1")
	f.expect(f.request("POST", withdrawn+"/withdraw", ""), http.StatusSeeOther, "")
	note(f.file(withdrawn).Body.Nonce)
	for range 2 {
		var clerks sync.WaitGroup
		for range 4 {
			clerks.Go(func() { note(f.file(f.create("1")).Body.Nonce) })
			clerks.Go(func() { note(f.reserve()) })
		}
		clerks.Wait()
		f.restart()
	}
	// Delete the record of reserved nonces. The service must still not hand out a nonce that a draft uses.
	check(t, os.RemoveAll(filepath.Join(f.template.Dir, "nonces")))
	held := map[ledger.Nonce]bool{}
	for _, d := range f.service.store.list() {
		held[d.File.Body.Nonce] = true
	}
	if nonce := f.reserve(); held[nonce] {
		t.Errorf("nonce %d belongs to a draft", nonce)
	}
}

func TestResubmittingAFormCreatesOnlyOneDraft(t *testing.T) {
	f := newFixture(t)
	token := f.openForm()
	var clicks sync.WaitGroup
	for range 6 {
		clicks.Go(func() { f.expect(f.submitForm(token, f.form("100")), http.StatusSeeOther, "") })
	}
	clicks.Wait()
	f.restart()
	draft := f.submitForm(token, f.form("100")).url
	f.sign(draft, f.keys[:2]...)
	f.waitFor(draft, inState("paid"))
	if again := f.submitForm(token, f.form("100")).url; again != draft { // must work although the first payment emptied the account
		t.Errorf("the form leads to %q, want %s", again, draft)
	}
	f.expect(f.submitForm(token, f.form("99")), http.StatusConflict, "already submitted with other details")
	f.expect(f.request("GET", "/new?form="+token, ""), http.StatusOK, "has already created")
	if n := len(f.service.store.list()); n != 1 {
		t.Errorf("%d drafts", n)
	}
}

func TestResubmittedFormIsRejectedAfterItsDraftIsDeleted(t *testing.T) {
	f := newFixture(t)
	token, st := f.openForm(), f.service.store
	paid := f.submitForm(token, f.form("1")).url
	f.sign(paid, f.keys[:2]...)
	f.waitFor(paid, inState("paid"))
	st.mu.Lock()
	for i := range maxFinished { // writing the last of these drafts evicts the paid draft
		d := draft{
			ID:    crypto.Keccak256([]byte(strconv.Itoa(i))),
			File:  f.draftFile(ledger.Nonce(100+i), "1"),
			state: state{Outcome: "failed", Finished: time.Now()},
		}
		if st.drafts[d.ID] = d; i == maxFinished-1 {
			check(t, st.write(draft{}, d))
		}
	}
	st.mu.Unlock()
	f.expect(f.request("GET", paid, ""), http.StatusNotFound, "no such draft")
	f.expect(f.submitForm(token, f.form("1")), http.StatusConflict, "this form is too old")
	f.expect(f.request("GET", "/new?form="+token, ""), http.StatusConflict, "this form is too old")
	f.create("1")
}

func TestInvalidFormsCreateNothing(t *testing.T) {
	f := newFixture(t)
	for _, c := range []struct{ field, value, want string }{
		{"days", "400", "how long the draft is valid"},
		{"days", "x", "how long the draft is valid"},
		{"amount", "", "write digits"},
		{"amount", "0", "greater than 0"},
		{"amount", "-1", "neither a digit"},
		{"amount", "1,000", "is ambiguous"},
		{"amount", "1.001", "allows only 2"},
		{"amount", "100.01", "role=\"alert\""}, // more than the balance
		{"reference", strings.Repeat("é", 18), "the limit is 35 characters"},
		{"reference", "a\x00b", "role=\"alert\""},
		{"reference", strings.Repeat("a", maxFormBytes), "too large"},
		{"payee", chain.Accounts[1].Address.String(), "from the address book"},
		{"payer", chain.Accounts[1].Address.String(), "not one of this service's accounts"},
		{"asset", f.payee.String(), "choose a payer, an asset"},
	} {
		form := f.form("1")
		form.Set(c.field, c.value)
		if r := f.submitForm(f.openForm(), form); r.status/100 != 4 || !strings.Contains(r.text, c.want) {
			t.Errorf("%s=%.40q: status %d, want %q in:\n%s", c.field, c.value, r.status, c.want, r.text)
		}
	}
	if nonce := f.reserve(); nonce != 1 || len(f.service.store.list()) != 0 {
		t.Errorf("the rejected forms left a draft or a reservation; the next nonce is %d", nonce)
	}
}

func TestImportedTransactionFilesAreValidatedAndTheirSignaturesMerged(t *testing.T) {
	f := newFixture(t)
	file := f.draftFile(f.reserve(), "100")
	file.Body.Op.(*ledger.Transfer).Legs = append(transfer(f.account, f.payee, "100").Legs, transfer(f.account, f.payee, "23").Legs...)
	for range 2 {
		f.expect(f.submit(file), http.StatusOK, "bodyHash")
	}
	if stored := must(os.ReadFile(f.path(pathOf(file), fileSuffix))); string(stored) != string(must(file.Marshal())) {
		t.Errorf("the stored file differs:\n%s", stored)
	}

	stranger := chain.Accounts[1].Address
	change := func(edit func(*txfile.File)) *txfile.File {
		other := f.draftFile(50, "1")
		edit(other)
		return other
	}
	for want, refused := range map[string]*txfile.File{
		"unless that is the same payment": f.draftFile(file.Body.Nonce, "1"),
		"spent by another transaction":    f.draftFile(0, "1"),
		"expired":                         change(func(o *txfile.File) { o.Body.ValidUntil = 1 }),
		"payment record":                  signed(change(func(o *txfile.File) { o.IsRecord = true }), f.keys...),
		"is for the network other":        change(func(o *txfile.File) { o.Network = must(ledger.NewNetwork("other", 7077, crypto.Address{}, 0)) }),
		"none of this service's":          change(func(o *txfile.File) { o.Body.Sender, o.Body.Op = stranger, transfer(stranger, f.payee, "1") }),
		"signature was not accepted":      signed(file, newKey()),
	} {
		if r := f.submit(refused); r.status/100 != 4 || !strings.Contains(r.text, want) {
			t.Errorf("status %d, want %q in %s", r.status, want, r.text)
		}
	}
	for _, body := range []string{"", "{", "[]", strings.Repeat(" ", txfile.MaxBytes+1)} {
		f.expect(f.request("POST", DraftsPath, body), http.StatusBadRequest, "the transaction file is invalid")
	}
	if n := len(f.service.store.list()); n != 1 {
		t.Fatalf("%d drafts", n)
	}

	// Signatures can also be submitted in transaction files. An extra signature does not prevent the payment.
	f.expect(f.submit(signed(file, f.keys[0])), http.StatusOK, "")
	f.expect(f.submit(signed(file, f.keys[1:]...)), http.StatusOK, "")
	f.waitFor(pathOf(file), inState("paid"))
	f.expect(f.submit(file), http.StatusConflict, "its outcome is paid")
	if got := f.received(); got != "123" {
		t.Errorf("the payee received %s", got)
	}
}

func TestSignatureStopsCountingOnceItsKeyIsRemovedFromTheAccount(t *testing.T) {
	f := newFixture(t)
	file := signed(f.draftFile(9, "100"), f.keys[0])
	f.expect(f.submit(file), http.StatusOK, "")
	remaining := &ledger.SetKeys{Threshold: 2, Keys: []ledger.Key{{Address: f.keys[1].Address(), Weight: 1}, {Address: f.keys[2].Address(), Weight: 1}}}
	slices.SortFunc(remaining.Keys, func(a, b ledger.Key) int { return a.Address.Compare(b.Address) })
	must(node.Pay(t.Context(), f.account, remaining, client.PayOptions{}, f.keys[1:]...))

	f.expect(f.submit(signed(f.draftFile(10, "1"), f.keys[0])), http.StatusForbidden, "signature was not accepted")
	f.expect(f.submit(signed(file, f.keys[1])), http.StatusOK, "")
	f.expect(f.request("GET", pathOf(file), ""), http.StatusOK, "1 of 2 required signatures")
	f.expect(f.submit(signed(file, f.keys[1:]...)), http.StatusOK, "")
	f.waitFor(pathOf(file), inState("paid"))
}

func TestDraftFailsIfItsNonceIsSpentOutsideTheService(t *testing.T) {
	f := newFixture(t)
	draft := f.create("1")
	f.sign(draft, f.keys[0])
	outside := signed(f.draftFile(f.file(draft).Body.Nonce, "7"), f.keys[:2]...)
	must(node.SubmitAndWait(t.Context(), must(outside.Raw(node.Network()))))
	f.expect(f.trySign(draft, f.keys[1]), http.StatusConflict, "place was taken by another transaction")
	f.expect(f.request("GET", draft, ""), http.StatusOK, inState("failed"))
	if nonce := f.file(f.create("1")).Body.Nonce; nonce <= outside.Body.Nonce {
		t.Errorf("the next draft has nonce %d", nonce)
	}
}

func TestExpiredDraftFailsAndFreesItsNonce(t *testing.T) {
	f := newFixture(t)
	file := f.draftFile(1, "1")
	file.Body.ValidUntil = ledger.UnixTime(time.Now().Unix() + 1)
	must(f.service.add(t.Context(), draft{File: file}, nil)) // add it directly: it could expire before an HTTP import
	eventually(t, "the draft expires", func() bool {
		f.fund("1") // commit a block, to advance block time
		return strings.Contains(f.request("GET", pathOf(file), "").text, inState("failed"))
	})
	f.expect(f.submit(f.draftFile(1, "2")), http.StatusOK, "")
}

func TestNumberOfDraftsIsLimited(t *testing.T) {
	f := newFixture(t)
	withdrawn := f.create("1")
	f.expect(f.request("POST", withdrawn+"/withdraw", ""), http.StatusSeeOther, "")
	st := f.service.store
	st.mu.Lock()
	for i := range maxOpen - 1 + maxFinished { // fill the store up to its limits for open and finished drafts
		d := draft{ID: crypto.Keccak256([]byte(strconv.Itoa(i))), File: f.draftFile(ledger.Nonce(100+i), "1"), due: time.Now().Add(time.Hour)}
		if i < maxFinished {
			d.Outcome, d.Finished = "failed", time.Unix(int64(i), 0)
		}
		if st.drafts[d.ID] = d; i == 0 {
			check(t, st.write(draft{state: state{Outcome: "failed"}}, d))
		}
	}
	st.mu.Unlock()
	f.expect(f.submitForm(f.openForm(), f.form("2")), http.StatusTooManyRequests, "200 open drafts")
	f.expect(f.submit(f.draftFile(50, "2")), http.StatusTooManyRequests, "200 open drafts")

	cancellation := f.expect(f.request("POST", withdrawn+"/cancel", ""), http.StatusSeeOther, "").url
	st.mu.Lock()
	delete(st.drafts, crypto.Keccak256([]byte("1"))) // make room, so that only draft "0" is evicted below
	st.mu.Unlock()
	f.sign(cancellation, f.keys[:2]...)
	f.waitFor(cancellation, inState("applied"))
	f.waitFor(withdrawn, inState("cancelled"))
	if left := must(filepath.Glob(f.path(crypto.Keccak256([]byte("0")).String(), ".*"))); len(left) > 0 {
		t.Errorf("the oldest finished draft was kept: %v", left)
	}
	f.create("1")
}
