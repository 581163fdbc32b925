//go:build long

package approvals

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/wallet/txfile"
)

func TestServiceResumesSendingADraftAfterARestart(t *testing.T) {
	f := newFixture(t)
	draft := f.create("1")
	f.holds.Store(true)
	f.sign(draft, f.keys[0], f.keys[0]) // a repeated signature adds no weight
	f.expect(f.request("GET", draft, ""), http.StatusOK, "1 of 2 required signatures")
	f.sign(draft, f.keys[1])
	f.waitFor(draft, inState("sent, outcome unknown"))
	f.waitFor(draft, "It can still be paid, so do not create it again")
	if strings.Contains(f.request("GET", draft, "").text, "would not succeed") {
		t.Error("a submission without an answer is shown as a rejection")
	}

	check(t, f.stop())
	state := must(os.ReadFile(f.path(draft, stateSuffix)))
	f.holds.Store(false)
	check(t, f.start())
	eventually(t, "the payee is paid without a request", func() bool { return f.received() == "100" })

	// Simulate a crash after the transaction was committed but before the service stored its outcome.
	check(t, f.stop())
	check(t, os.WriteFile(f.path(draft, stateSuffix), state, 0o600))
	check(t, f.start())
	f.waitFor("/", inState("paid"))
	if got := f.received(); got != "100" {
		t.Errorf("the payee received %s", got)
	}
}

func TestDraftRejectedByTheNodeIsRetriedUntilPaid(t *testing.T) {
	f := newFixture(t)
	file := signed(f.draftFile(1, "15000"), f.keys[:2]...)
	f.expect(f.submit(file), http.StatusOK, "")
	f.waitFor(pathOf(file), "The latest attempt reported")
	f.expect(f.request("GET", pathOf(file), ""), http.StatusOK, inState("sent, outcome unknown"))
	f.fund("5000")
	f.waitFor(pathOf(file), inState("paid"))
}

func TestPageOfAWithdrawnDraftSaysWhetherItCanStillBePaid(t *testing.T) {
	f := newFixture(t)
	withdraw := func(draft, want string) {
		t.Helper()
		f.expect(f.request("POST", draft+"/withdraw", ""), http.StatusSeeOther, "")
		f.restart()
		f.expect(f.request("GET", draft, ""), http.StatusOK, want)
		f.expect(f.request("GET", draft, ""), http.StatusOK, "Do not create it again until this page shows Failed")
		f.expect(f.trySign(draft, f.keys[2]), http.StatusConflict, "was withdrawn")
	}
	withdraw(f.create("1"), "Nobody signed it here")

	// An approver keeps a copy of the withdrawn draft, adds the last signature, and submits it directly to a node.
	copied := f.create("2")
	f.sign(copied, f.keys[0])
	withdraw(copied, "It can still be paid. Its signatures stay valid")
	if !txfile.IsUnsigned([]byte(f.request("GET", copied+"/file", "").raw)) {
		t.Error("the service still hands out the signatures")
	}
	must(node.SubmitAndWait(t.Context(), must(signed(f.file(copied), f.keys[1]).Raw(node.Network()))))
	f.waitFor(copied, "The withdrawal did not stop it")
	f.expect(f.request("POST", copied+"/withdraw", ""), http.StatusConflict, "was applied")
	f.expect(f.request("POST", copied+"/cancel", ""), http.StatusConflict, "only until it is paid")

	// In this case, the service sends the draft, but it reaches the node only after the draft has been cancelled.
	sent := f.create("4")
	f.holds.Store(true)
	f.sign(sent, f.keys[:2]...)
	eventually(t, "the service submits the draft", func() bool { return f.heldTransaction.Load() != nil })
	f.expect(f.request("POST", sent+"/cancel", ""), http.StatusConflict, "only a withdrawn draft")
	withdraw(sent, "It was sent before it was withdrawn")
	f.holds.Store(false)
	cancellation := f.request("POST", sent+"/cancel", "").url
	if again := f.request("POST", sent+"/cancel", "").url; again != cancellation {
		t.Errorf("two cancellations: %s and %s", cancellation, again)
	}
	f.expect(f.request("POST", cancellation+"/withdraw", ""), http.StatusConflict, "it is a cancellation")
	f.sign(cancellation, f.keys[1:]...)
	f.waitFor(sent, inState("cancelled"))
	must(http.Post(chain.RPC[0], "application/json", bytes.NewReader(*f.heldTransaction.Load()))).Body.Close()
	if got := f.received(); got != "200" {
		t.Errorf("the payee received %s, want only the copied draft", got)
	}
}

// A user withdraws a fully signed draft just after the background sender has loaded it. The draft must not be sent.
func TestDraftWithdrawnJustBeforeSubmissionIsNotSent(t *testing.T) {
	f := newFixture(t)
	page := f.create("1")
	check(t, f.stop())
	f.holds.Store(true)
	seen := must(f.service.merge(httptest.NewRequest("POST", DraftsPath, nil), f.service.store.list()[0], signed(f.file(page), f.keys[:2]...), fromFile))
	must(f.service.withdraw(nil, seen))
	check(t, f.service.advance(t.Context(), seen))
	if f.heldTransaction.Load() != nil || f.service.store.list()[0].Sent {
		t.Error("the withdrawn draft was sent")
	}
}

func TestDraftCanBeWithdrawnButNotSignedWhileTheNodeIsUnreachable(t *testing.T) {
	f := newFixture(t)
	draft := f.create("1")
	f.offline.Store(true)
	for _, page := range []string{"/", "/?signer=" + f.keys[0].Address().String(), draft} {
		if r := f.expect(f.request("GET", page, ""), http.StatusBadGateway, inState("awaiting signatures")); strings.Contains(r.text, `id="sign"`) {
			t.Errorf("%s offers to sign", page)
		}
	}
	f.expect(f.trySign(draft, f.keys[0]), http.StatusBadGateway, "could not get an answer from the network")
	f.expect(f.submitForm(f.openForm(), f.form("1")), http.StatusBadGateway, "could not get an answer from the network")
	f.expect(f.request("POST", draft+"/withdraw", ""), http.StatusSeeOther, "")
}

// A draft may have been submitted outside the service, and included in a block that the node has since pruned.
func TestDraftOutcomeIsShownAsUnknownIfTheNodeHasPrunedBlocks(t *testing.T) {
	f := newFixture(t)
	drafts := []string{f.create("1"), f.create("2")}
	f.expect(f.request("POST", drafts[1]+"/withdraw", ""), http.StatusSeeOther, "")
	f.pruned.Store(true)
	for _, draft := range drafts {
		r := f.expect(f.request("GET", draft, ""), http.StatusConflict, inState("outcome unknown"))
		for _, claim := range []string{"would not succeed", "can be paid only", `id="sign"`} {
			if strings.Contains(r.text, claim) {
				t.Errorf("%s says %q", draft, claim)
			}
		}
	}
	f.waitFor("/", inState("outcome unknown"))
	f.pruned.Store(false)
	f.waitFor(drafts[0], inState("awaiting signatures"))
}

func TestSecondApprovalsServiceCannotUseTheSameDirectory(t *testing.T) {
	f := newFixture(t)
	if err := f.start(); err == nil || !strings.Contains(err.Error(), "another approvals service") {
		t.Fatalf("the second service: %v", err)
	}
	f.create("1")
	f.restart()
}

func TestServiceRefusesToStartWithCorruptDraftFiles(t *testing.T) {
	f := newFixture(t)
	draft := f.create("1")
	check(t, f.stop())
	for _, c := range []struct{ suffix, old, new, want string }{
		{fileSuffix, `"100"`, `"900"`, "changed after it was stored"},
		{fileSuffix, `"networkId": "`, `"networkId": "x`, "is for the network"},
		{fileSuffix, "{", "", "restore it from a backup"},
		{stateSuffix, `"withdrawn":false,`, "", "its .state file"},
	} {
		name := f.path(draft, c.suffix)
		intact := must(os.ReadFile(name))
		check(t, os.WriteFile(name, bytes.Replace(intact, []byte(c.old), []byte(c.new), 1), 0o600))
		if err := f.start(); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Fatalf("without %s: got %v, want %q", c.old, err, c.want)
		}
		check(t, os.WriteFile(name, intact, 0o600))
	}
	// A state file without a transaction file must not prevent a start, because a crash while creating a draft can leave
	// one.
	check(t, os.Remove(f.path(draft, fileSuffix)))
	check(t, f.start())
	f.expect(f.request("GET", draft, ""), http.StatusNotFound, "no such draft")
}

func TestFailedWriteStopsTheService(t *testing.T) {
	f := newFixture(t)
	draft := f.create("1")
	name := f.path(draft, stateSuffix)
	check(t, os.Rename(name, name+".saved"))
	check(t, os.Mkdir(name, 0o700))
	f.expect(f.request("POST", draft+"/withdraw", ""), http.StatusInternalServerError, "cannot write")
	eventually(t, "the service stops listening", func() bool {
		response, err := http.Head(f.site)
		return err != nil || response.Body.Close() != nil
	})
	_ = f.stop()
	check(t, os.Remove(name))
	check(t, os.Rename(name+".saved", name))
	check(t, f.start())
	f.expect(f.request("GET", draft, ""), http.StatusOK, inState("awaiting signatures"))
}
