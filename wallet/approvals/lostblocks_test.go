package approvals

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// addFinished stores a fully signed draft with an outcome that need not be on the ledger, as after a lost block.
func (f *fixture) addFinished(file *txfile.File, s state) draft {
	s.Sent, s.Finished = true, time.Now()
	return must(f.service.add(f.Context(), draft{state: s, File: signed(file, f.keys[:2]...)}, nil))
}

func lostPayment() state { return state{Outcome: wire.OutcomePaid, Transaction: &crypto.Hash{1}} }

func TestRestartCorrectsTheOutcomesOfLostBlocks(t *testing.T) {
	f := newFixture(t)
	valid, expired, resubmitted := f.draftFile(1, "1"), f.draftFile(2, "20"), f.draftFile(3, "300")
	overtaken, withdrawn, copied := f.draftFile(4, "4"), f.draftFile(5, "5"), f.draftFile(6, "6")
	expired.Body.ValidUntil, copied.Body.ValidUntil = expiryAfter(-time.Hour), expiryAfter(-time.Hour)
	for _, file := range []*txfile.File{valid, expired, resubmitted, overtaken} {
		f.addFinished(file, lostPayment())
	}
	f.addFinished(withdrawn, state{Withdrawn: true, Outcome: wire.OutcomeFailed, Replaced: cancelled, Transaction: &crypto.Hash{1}})
	f.addFinished(copied, state{Outcome: wire.OutcomeFailed, Replaced: samePayment})
	receipt := must(node.SubmitAndWait(t.Context(), must(signed(resubmitted, f.keys[1:]...).Raw(node.Network()))))
	other := f.draftFile(4, "1")
	other.Body.Op = transfer(f.account, newKey().Address(), "77")
	must(node.SubmitAndWait(t.Context(), must(signed(other, f.keys[1:]...).Raw(node.Network()))))

	f.restart()
	eventually(t, "the lost outcomes are gone", func() bool {
		f.fund("1") // commit a block, to advance block time
		return must(f.service.store.get(node.Network().BodyHash(&valid.Body))).Outcome == ""
	})
	for file, status := range map[*txfile.File]string{
		valid: "sent, outcome unknown", expired: "failed", resubmitted: "paid",
		overtaken: "failed", withdrawn: "withdrawn, not cancelled", copied: "failed",
	} {
		f.waitFor(pathOf(file), inState(status))
	}
	f.waitFor(pathOf(resubmitted), receipt.Hash.String())
	if f.submissions.Load() != 0 {
		t.Error("a reopened draft was sent unasked")
	}

	t.Log("a valid draft is sent again, and an expired one is entered again without a warning")
	f.expect(f.request("POST", pathOf(valid)+"/send", ""), http.StatusSeeOther, "")
	again := f.create("0.20")
	if page := f.request("GET", again, ""); strings.Contains(page.text, `id="duplicates"`) || strings.Contains(page.text, `id="suspects"`) {
		t.Errorf("the page warns of the lost payment:\n%s", page.text)
	}
	f.sign(again, f.keys[:2]...)
	f.waitFor(pathOf(valid), inState("paid"))
	f.waitFor(again, inState("paid"))
	if got := f.received(); got != "321" {
		t.Errorf("the payee has %s, want 321", got)
	}
}

func TestReopenedDraftDoesNotInviteASecondPayment(t *testing.T) {
	f := newFixture(t)
	past := time.Now().Add(-time.Hour)
	reopen := func(d draft) string {
		t.Helper()
		d.Finished = past
		if v, err := f.service.verifyOutcome(t.Context(), d, past); v != contradicted {
			t.Fatal(v, err)
		}
		return pathOf(d.File)
	}

	t.Log("a refused draft may have been entered again, so it cannot be sent")
	refused := reopen(f.addFinished(f.draftFile(1, "1"), state{Outcome: wire.OutcomeFailed, Transaction: &crypto.Hash{2}}))
	f.expect(f.request("GET", refused, ""), http.StatusOK, inState("withdrawn, not cancelled"))

	t.Log("a draft that was signed and paid elsewhere can still be paid after its withdrawal")
	elsewhere := reopen(must(f.service.add(f.Context(), draft{state: lostPayment(), File: f.draftFile(2, "2")}, nil)))
	f.expect(f.request("POST", elsewhere+"/withdraw", ""), http.StatusSeeOther, "")
	f.expect(f.request("GET", elsewhere, ""), http.StatusOK, "It can still be paid")
}

// Release 0.7.0 did not always store which copy had made the payment.
func TestPageDoesNotClaimThatALostCopyMadeThePayment(t *testing.T) {
	f := newFixture(t)
	d := f.addFinished(f.draftFile(1, "5"), state{Outcome: wire.OutcomeFailed, Replaced: samePayment})
	other := f.draftFile(1, "1")
	other.Body.Op = transfer(f.account, newKey().Address(), "77")
	must(node.SubmitAndWait(t.Context(), must(signed(other, f.keys[1:]...).Raw(node.Network()))))
	f.expect(f.request("GET", pathOf(d.File), ""), http.StatusOK, inState("failed"))
}

// The node never had this payment, so it answers like one that has not reached its block.
func TestNodeThatIsBehindPrunedOrOfflineDoesNotReopenADraft(t *testing.T) {
	f := newFixture(t)
	d, past, future := f.addFinished(f.draftFile(1, "1"), lostPayment()), time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	expect := func(name string, finished, started time.Time, want verdict) {
		t.Helper()
		d.Finished = finished
		got, err := f.service.verifyOutcome(t.Context(), d, started)
		if paid := must(f.service.store.get(d.ID)).Outcome == wire.OutcomePaid; got != want || paid == (want == contradicted) {
			t.Fatalf("%s: verdict %d, want %d; paid: %t; error: %v", name, got, want, paid, err)
		}
	}
	expect("the node's block is older than the start", past, future, undecided)
	expect("the node's block is older than the payment, and the service's clock is slow", future, past, undecided)
	f.pruned.Store(true)
	expect("the node is pruned", past, past, unverifiable)
	f.pruned.Store(false)
	f.offline.Store(true)
	expect("the node is offline", past, past, undecided)
	f.offline.Store(false)
	expect("the node is up to date", past, past, contradicted)
}
