//go:build long

package approvals

import (
	"bytes"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// The test backs up a draft's state file while the draft is being sent, withdraws the draft, and restores the file. The
// service must not resume sending until it is asked to.
func TestDraftRestoredFromBackupIsNotSentAutomatically(t *testing.T) {
	f := newFixture(t)
	draft := f.create("1")
	f.holds.Store(true)
	f.sign(draft, f.keys[:2]...)
	f.waitFor(draft, inState("sent, outcome unknown"))
	backup := must(os.ReadFile(f.path(draft, stateSuffix)))
	f.expect(f.request("POST", draft+"/withdraw", ""), http.StatusSeeOther, "")
	f.expect(f.request("POST", draft+"/send", ""), http.StatusConflict, "was withdrawn")
	check(t, f.stop())
	check(t, os.WriteFile(f.path(draft, stateSuffix), backup, 0o600))
	f.holds.Store(false)
	check(t, f.start())
	f.expect(f.request("GET", "/", ""), http.StatusOK, "waits for someone to press Send")
	f.expect(f.submit(f.file(draft).Without(f.file(draft).Signers())), http.StatusOK, "waits for the Send button")

	f.expect(f.submit(f.file(draft)), http.StatusOK, "") // submitting the fully signed file sends the draft
	f.waitFor(draft, inState("paid"))
	f.expect(f.request("POST", draft+"/send", ""), http.StatusSeeOther, "")
	f.expect(f.request("POST", f.create("1")+"/send", ""), http.StatusConflict, "needs more signatures")
}

func TestDecliningADraftRequiresAReason(t *testing.T) {
	f := newFixture(t)
	draft := f.create("1")
	for _, reason := range []string{"", "+", "%ff", strings.Repeat("x", maxReasonCharacters+1)} {
		f.expect(f.request("POST", draft+"/decline", "reason="+reason), http.StatusBadRequest, "was not declined")
	}
	for range 2 {
		f.expect(f.request("POST", draft+"/decline", "reason=<b>no</b>"), http.StatusSeeOther, "")
	}
	for _, page := range []string{"/", draft} {
		if r := f.request("GET", page, ""); strings.Count(r.text, "<b>no</b>") != 1 || strings.Contains(r.raw, "<b>") {
			t.Errorf("%s must show the reason once, as text:\n%s", page, r.raw)
		}
	}
	f.expect(f.submit(signed(f.file(draft), f.keys[:2]...)), http.StatusOK, "declined by an approver")
	f.expect(f.request("GET", draft, ""), http.StatusOK, inState("ready to send"))
	f.expect(f.request("POST", draft+"/send", "declines=0"), http.StatusConflict, "since you opened its page")
	f.expect(f.request("POST", draft+"/send", "declines=1"), http.StatusSeeOther, "")
	f.waitFor(draft, inState("paid"))
}

func TestExpiredDraftIsShownAsDoneIfAnotherTransactionMadeItsPayment(t *testing.T) {
	f := newFixture(t)
	file := f.draftFile(1, "1")
	file.Body.ValidUntil = ledger.UnixTime(time.Now().Unix())
	must(f.service.add(t.Context(), draft{File: file}, nil))
	eventually(t, "the draft expires", func() bool {
		f.fund("1") // commit a block, to advance block time
		return strings.Contains(f.request("GET", pathOf(file), "").text, inState("failed"))
	})
	f.payOutside(f.draftFile(1, "1"))
	f.expect(f.request("GET", pathOf(file), ""), http.StatusOK, "Do not create it again")
	f.expect(f.submit(file), http.StatusConflict, "do not build it again")
	f.restart()
	f.expect(f.request("GET", "/", ""), http.StatusOK, inState("done by another transaction"))
}

func TestWithdrawnDraftCanBeReplacedByANewDraftWithTheSameNonce(t *testing.T) {
	f := newFixture(t)
	wrong, corrected := f.draftFile(1, "9000"), f.draftFile(1, "90")
	f.expect(f.submit(wrong), http.StatusOK, "")
	f.expect(f.request("POST", pathOf(wrong)+"/withdraw", ""), http.StatusSeeOther, "")
	f.expect(f.submit(corrected), http.StatusOK, "only one of the two can succeed")
	f.sign(pathOf(corrected), f.keys[:2]...)
	f.waitFor(pathOf(wrong), inState("replaced"))
	f.expect(f.request("GET", pathOf(wrong), ""), http.StatusOK, "0.90 USD")
}

func TestPageWarnsIfTheConflictingTransactionCannotBeFetched(t *testing.T) {
	f := newFixture(t)
	draft := f.create("1")
	f.payOutside(f.draftFile(f.file(draft).Body.Nonce, "7"))
	f.expect(f.request("GET", draft, ""), http.StatusOK, "0.07 USD")
	f.offline.Store(true)
	r := f.expect(f.request("GET", draft, ""), http.StatusBadGateway, "may have made this payment")
	f.expect(r, http.StatusBadGateway, "The duplicate check is incomplete")
}

func TestUserCanChooseHowManyDaysADraftStaysValid(t *testing.T) {
	f := newFixture(t)
	form, earliest := f.form("1"), expiryAfter(7*day)
	form.Set("days", "7")
	draft := f.expect(f.submitForm(f.openForm(), form), http.StatusSeeOther, "").url
	if until := f.file(draft).Body.ValidUntil; until < earliest || until > expiryAfter(7*day) {
		t.Errorf("the draft is valid until %d, want about %d", until, earliest)
	}
	file := f.draftFile(9, "2")
	file.Body.ValidUntil = expiryAfter(day)
	f.expect(f.submit(file), http.StatusOK, "--nonce 9 --valid-for 7d")
}

func TestOldDraftIsResentByAFullySignedFileButNotByOneMoreSignature(t *testing.T) {
	for name, add := range map[string]func(f *fixture, file *txfile.File){
		"page":         func(f *fixture, file *txfile.File) { f.sign(pathOf(file), f.keys[2]) },
		"file":         func(f *fixture, file *txfile.File) { f.submit(signed(file, f.keys[2])) },
		"fully signed": func(f *fixture, file *txfile.File) { f.submit(signed(file, f.keys[1:]...)) },
	} {
		t.Run(name, func(t *testing.T) {
			f := newManualFixture(t)
			file := f.draftFile(1, "1")
			f.submit(signed(file, f.keys[0]))
			if f.submit(signed(file, f.keys[1])); !f.isRequested() {
				t.Fatal("the file that completes the draft does not send it")
			}
			f.template.clockOffset = day
			f.restart()
			add(f, file)
			if n := len(f.file(pathOf(file)).Signatures); n != 3 || f.isRequested() != (name == "fully signed") {
				t.Errorf("the draft has %d signatures, and is sent: %t", n, f.isRequested())
			}
		})
	}
}

func TestOpenDraftStillWarnsOfADuplicatePaymentMadeWeeksAgo(t *testing.T) {
	f := newManualFixture(t)
	waiting := f.create("1")
	f.create("1")
	for _, d := range f.service.store.list() {
		must(f.service.store.update(d, func(d *draft) error {
			if d.Created = time.Now().Add(-20 * day); pathOf(d.File) != waiting {
				d.Outcome, d.Transaction = wire.OutcomePaid, &crypto.Hash{1}
				d.Finished = d.Created
			}
			return nil
		}))
	}
	f.expect(f.request("GET", waiting, ""), http.StatusOK, `id="duplicates"`)
}

func TestPagesSayWhetherADraftWasCancelledBeforeItWasPaid(t *testing.T) {
	for _, c := range []struct{ winner, status, text string }{
		{"cancellation", "cancelled", "was cancelled"},
		{"draft", "too late", "payment or change was made"},
		{"copy", "too late", "the payment may have been made"},
	} {
		t.Run(c.winner, func(t *testing.T) {
			f := newManualFixture(t)
			draft := f.create("1")
			f.request("POST", draft+"/withdraw", "")
			winner, loser := draft, f.request("POST", draft+"/cancel", "").url
			if c.winner == "cancellation" {
				winner, loser = loser, winner
			}
			file := f.file(winner)
			if c.winner == "copy" {
				file.Body.Memo = "copy"
			}
			f.payOutside(file)
			f.request("GET", winner, "")
			if r := f.expect(f.request("GET", loser, ""), http.StatusOK, c.text); strings.Contains(r.text, "never be paid") != (loser == draft) {
				t.Error(r.text)
			}
			f.expect(f.request("GET", "/", ""), http.StatusOK, inState(c.status))
			if c.winner == "copy" {
				return
			}
			// Remove the final "replaced" field, to simulate a state file from an earlier release.
			state, _, _ := bytes.Cut(must(os.ReadFile(f.path(loser, stateSuffix))), []byte(`,"replaced"`))
			check(t, os.WriteFile(f.path(loser, stateSuffix), append(state, '}'), 0o600))
			f.restart()
			f.expect(f.request("GET", "/", ""), http.StatusOK, inState(c.status))
		})
	}
}

func TestServiceStopsRetryingADraftIfItsInvoiceIsPaidElsewhere(t *testing.T) {
	f := newFixture(t)
	f.holds.Store(true)
	draft := f.create("1")
	f.sign(draft, f.keys[:2]...)
	eventually(t, "the service retries", func() bool { return f.submissions.Load() > 1 })
	f.payOutside(f.draftFile(50, "100"))
	eventually(t, "the request ends", func() bool { return !f.isRequested() })
	f.holds.Store(false)
	fresh := formOf(f.expect(f.request("GET", draft, ""), http.StatusOK, `id="duplicates"`).text)
	f.expect(f.request("POST", draft+"/send", fresh), http.StatusSeeOther, "")
	f.waitFor(draft, inState("paid"))
}
