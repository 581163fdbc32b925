package approvals

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/payrun"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// invoice returns an unsigned payment with a reference and a free nonce.
func (f *fixture) invoice(cents, reference string) *txfile.File {
	file := f.draftFile(f.reserve(), cents)
	file.Body.Op.(*ledger.Transfer).Legs[0].Reference = reference
	return file
}

// addUnchecked stores a draft without examining it, as 0.8.0 did.
func (f *fixture) addUnchecked(file *txfile.File, s state) draft {
	return must(f.service.add(f.Context(), draft{state: s, File: file}, nil))
}

// addPaid stores a draft that was paid some time ago, in a block that the node does not have.
func (f *fixture) addPaid(file *txfile.File, age time.Duration) {
	f.addUnchecked(file, state{Outcome: wire.OutcomePaid, Transaction: &crypto.Hash{1}, Finished: time.Now().Add(-age)})
}

func (f *fixture) stored(file *txfile.File) draft {
	return must(f.service.store.get(newDraft(file).ID))
}

// expectRefusal submits a file, which exactly the named findings must stop.
func (f *fixture) expectRefusal(file *txfile.File, names ...string) {
	f.Helper()
	before := f.service.store.list()
	var response Response
	check(f.T, json.Unmarshal([]byte(f.expect(f.submit(file), http.StatusConflict, "unaccepted").raw), &response))
	if !slices.Equal(response.Unaccepted, names) {
		f.Fatalf("got the findings %v, want %v: %s", response.Unaccepted, names, response.Detail)
	}
	if !slices.EqualFunc(before, f.service.store.list(), func(a, b draft) bool { return a.File == b.File }) {
		f.Fatal("the refused file has changed the drafts")
	}
}

func TestFormRefusesAPaidInvoiceUntilTheClerkAcceptsItOnce(t *testing.T) {
	f := newFixture(t)
	first := f.create("1")
	f.sign(first, f.keys[:2]...)
	f.waitFor(first, inState("paid"))

	target, form := "/new?form="+f.openForm(), f.form("1").Encode()
	refused := f.expect(f.request("POST", target, form), http.StatusConflict, "an identical payment was made")
	if n := len(f.service.store.list()); n != 1 {
		t.Fatalf("%d drafts", n)
	}
	second := f.expect(f.request("POST", target, form+"&"+formOf(refused.text)), http.StatusSeeOther, "").url
	f.restart()
	if page := f.expect(f.request("GET", second, ""), http.StatusOK, "Accepted on"); strings.Contains(page.text, "checkbox") {
		t.Errorf("the approvers must accept the repeat again:\n%s", page.text)
	}
	f.sign(second, f.keys[:2]...)
	f.waitFor(second, inState("paid"))
}

func TestRepeatOfAnOpenDraftNeedsOneAcceptanceAndDoesNotStopTheOriginal(t *testing.T) {
	f := newFixture(t)
	first, second := f.invoice("100", "INV-18"), f.invoice("100", "inv 18")
	f.expect(f.submit(first), http.StatusOK, "")
	f.expectRefusal(second, duplicates)
	f.expectRefusal(signed(second, f.keys[:2]...), duplicates)
	f.expect(f.submit(second, reusedReference), http.StatusConflict, duplicates)
	f.expect(f.submit(second, duplicates), http.StatusOK, "")
	for _, file := range []*txfile.File{first, second} {
		f.expect(f.submit(signed(file, f.keys[:2]...)), http.StatusOK, "")
		f.waitFor(pathOf(file), inState("paid"))
	}
}

func TestInvoiceThatWasPaidFromTheOtherAccountIsNotSent(t *testing.T) {
	f := newFixture(t)
	other := newSerialFixture(t)
	other.payee = f.payee
	f.template.Accounts, f.manual = append(f.template.Accounts, other.account), true
	f.restart()
	waiting, direct := signed(f.invoice("100", "INV-1"), f.keys[:2]...), other.invoice("100", "INV-1")
	f.addUnchecked(waiting, state{Sent: true})
	f.expectRefusal(signed(direct, other.keys[:2]...), duplicates)

	other.payOutside(direct)
	f.expectRefusal(waiting, duplicates)
	f.expect(f.request("POST", pathOf(waiting)+"/send", ""), http.StatusConflict, "from your other account")
	if f.isRequested() {
		t.Error("the service sends the invoice again")
	}
}

func TestReusedReferenceIsRefusedAtAnyAmountAndAge(t *testing.T) {
	f := newManualFixture(t)
	f.addPaid(f.invoice("100", "Rent"), 31*day)
	f.addPaid(f.invoice("200", "INV-1"), time.Hour)
	f.addPaid(f.invoice("300", ""), 31*day)
	f.addPaid(f.invoice("400", "WEEK-1"), 7*day)
	f.expect(f.submit(f.invoice("500", "INV-2")), http.StatusOK, "")

	t.Log("corrected and old invoices")
	for _, file := range []*txfile.File{f.invoice("201", "INV-1"), f.invoice("501", "INV-2"), f.invoice("101", "Rent")} {
		f.expectRefusal(file, reusedReference)
	}
	t.Log("wages, and an old payment without a reference, need nothing")
	for _, file := range []*txfile.File{f.invoice("400", "WEEK-2"), f.invoice("300", "")} {
		f.expect(f.submit(signed(file, f.keys[:2]...)), http.StatusOK, "")
	}
	t.Log("rent needs one acceptance, which does not cover a rerun")
	rent := f.invoice("100", "Rent")
	f.expectRefusal(rent, reusedReference)
	f.expect(f.submit(rent, reusedReference), http.StatusOK, "")
	if f.sign(pathOf(rent), f.keys[:2]...); !f.isRequested() {
		t.Error("the rent is not sent")
	}
	f.expect(f.submit(f.invoice("100", "Rent"), reusedReference), http.StatusConflict, duplicates)
}

// A clerk who accepts last week's payment every week must still learn that this week's is already entered.
func TestRepeatOfAPaidInvoiceAlsoNamesTheOpenDraft(t *testing.T) {
	for name, cents := range map[string][3]string{duplicates: {"100", "100", "100"}, reusedReference: {"100", "110", "120"}} {
		t.Run(name, func(t *testing.T) {
			f := newManualFixture(t)
			paid := f.invoice(cents[0], "Rent")
			f.addPaid(paid, 7*day)
			first, second := f.invoice(cents[1], "Rent"), f.invoice(cents[2], "Rent")
			accepted := f.service.compare(t.Context(), newDraft(second)).findings[0].Token()
			f.expect(f.submit(first, name), http.StatusOK, "")
			for _, other := range []*txfile.File{paid, first} {
				f.expect(f.submit(second, accepted), http.StatusConflict, shortID(newDraft(other).ID))
			}
			f.expect(f.submit(second, name), http.StatusOK, "")
			f.expect(f.submit(signed(first, f.keys[:2]...)), http.StatusOK, "")
		})
	}
}

func TestRepeatedRowsAreRefused(t *testing.T) {
	f := newManualFixture(t)
	file := f.invoice("100", "INV-1")
	op := file.Body.Op.(*ledger.Transfer)
	op.Legs = append(op.Legs, op.Legs[0])
	f.expectRefusal(file, repeatedRows)
	f.expect(f.submit(file, repeatedRows), http.StatusOK, "")
}

func TestRepeatedHoldIsRefused(t *testing.T) {
	f := newManualFixture(t)
	first, second := f.invoice("1", ""), f.invoice("1", "")
	hold := &ledger.CreateHold{From: f.account, To: f.payee, Asset: usd(), Amount: ledger.NewAmount(9), Reference: "ORDER-1", Expiry: expiryAfter(day)}
	first.Body.Op, second.Body.Op = hold, hold
	f.expect(f.submit(first), http.StatusOK, "")
	f.expectRefusal(second, duplicates)
}

func TestAcceptanceEndsIfAWithdrawnOriginalIsPaidAfterAll(t *testing.T) {
	f := newManualFixture(t)
	first, second := f.invoice("100", "INV-1"), f.invoice("100", "INV-1")
	f.expect(f.submit(first), http.StatusOK, "")
	f.expect(f.request("POST", pathOf(first)+"/withdraw", ""), http.StatusSeeOther, "")
	f.expect(f.submit(second, duplicates), http.StatusOK, "")
	f.sign(pathOf(second), f.keys[0])
	f.payOutside(first)
	f.waitFor(pathOf(first), inState("paid"))
	f.expectRefusal(signed(second, f.keys[1]), duplicates)
}

func TestSignatureIsRefusedIfAFindingAppearedAfterThePageWasLoaded(t *testing.T) {
	for name, meanwhile := range map[string]func(*fixture){
		duplicates:  func(f *fixture) { f.payOutside(f.draftFile(50, "100")) },
		checkFailed: func(f *fixture) { f.noHistory.Store(true) },
		unlistedPayee: func(f *fixture) {
			check(f.T, os.WriteFile(f.template.AddressBook, fmt.Appendf(nil, "address,name\n%s,Us\n", f.account), 0o600))
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newManualFixture(t)
			draft := f.create("1")
			f.sign(draft, f.keys[0])
			stale := formOf(f.request("GET", draft, "").text)
			meanwhile(f)
			f.expect(f.request("POST", draft+"/sign", withSignature(stale, f.file(draft), f.keys[1])), http.StatusConflict, "Your signature was not added")
			f.expectRefusal(signed(f.file(draft), f.keys[1]), name)
			if f.isRequested() {
				t.Fatal("the draft is sent")
			}
			fresh := formOf(f.expect(f.request("GET", draft, ""), http.StatusOK, name).text)
			f.expect(f.request("POST", draft+"/sign", withSignature(fresh, f.file(draft), f.keys[1])), http.StatusSeeOther, "")
			f.holds.Store(true)
			if err := f.service.advance(t.Context(), f.service.store.list()[0]); f.submissions.Load() == 0 {
				t.Errorf("the draft is not sent although its finding is accepted: %v", err)
			}
		})
	}
}

func TestUnreadableAddressBookStopsPaymentsButNotCancellations(t *testing.T) {
	f := newManualFixture(t)
	draft := f.create("1")
	check(t, os.Remove(f.template.AddressBook))
	f.expect(f.submit(signed(f.file(draft), f.keys[:2]...)), http.StatusInternalServerError, "book.csv")
	f.expect(f.request("POST", draft+"/withdraw", ""), http.StatusSeeOther, "")
	f.sign(f.request("POST", draft+"/cancel", "").url, f.keys[:2]...)
}

// Concurrent requests, and those that 0.8.0 took, have not seen each other.
func TestOnlyTheFirstOfTwoUnexaminedRequestsForAnInvoiceIsSent(t *testing.T) {
	f := newManualFixture(t)
	first, second := signed(f.invoice("100", "INV-1"), f.keys[:2]...), signed(f.invoice("100", "INV-1"), f.keys[:2]...)
	for _, file := range []*txfile.File{first, second} {
		f.addUnchecked(file, state{Request: sendRequest{At: time.Now()}})
	}
	f.restart()
	for _, file := range []*txfile.File{second, first} {
		check(t, f.service.advance(t.Context(), f.stored(file)))
	}
	f.waitFor(pathOf(first), inState("paid"))
	page := f.expect(f.request("GET", pathOf(second), ""), http.StatusOK, inState("ready to send"))
	if got := f.received(); got != "100" {
		t.Fatalf("the payee received %s", got)
	}
	f.expect(f.request("POST", pathOf(second)+"/send", formOf(page.text)), http.StatusSeeOther, "")
	check(t, f.service.advance(t.Context(), f.stored(second)))
	f.waitFor(pathOf(second), inState("paid"))
}

func TestShortHistoryIsAFindingUnlessTheDraftsCoverThePeriod(t *testing.T) {
	since, pruned := time.Now().Add(-duplicatePeriod), payrun.LimitError("the node has pruned blocks")
	finished := func(at time.Time) []draft { return []draft{{state: state{Outcome: wire.OutcomePaid, Finished: at}}} }
	for name, c := range map[string]struct {
		unchecked error
		drafts    []draft
		want      string
	}{
		"a new directory":    {pruned, nil, shortHistory},
		"a recent directory": {pruned, finished(since.Add(day)), shortHistory},
		"an old open draft":  {pruned, []draft{{state: state{Created: since.Add(-day)}}}, shortHistory},
		"an old directory":   {pruned, finished(since.Add(-day)), ""},
		"a failed search":    {os.ErrDeadlineExceeded, finished(since.Add(-day)), checkFailed},
		"a complete search":  {nil, nil, ""},
	} {
		var got string
		for _, f := range gapFindings(c.unchecked, c.drafts, since) {
			got += f.Name
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
