//go:build long

package approvals

import (
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/wallet/txfile"
)

func (f *fixture) payOutside(file *txfile.File) {
	must(node.SubmitAndWait(f.Context(), must(signed(file, f.keys[:2]...).Raw(node.Network()))))
}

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
