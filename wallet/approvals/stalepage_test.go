//go:build long

package approvals

import (
	"bytes"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/payrun"
	"github.com/tallystick/tallystick/wallet/txfile"
)

var hiddenField = regexp.MustCompile(`type="hidden" name="(\w+)" value="([^"]*)"`)

// formOf extracts the form fields that a draft's page submits when the user presses Sign or Send.
func formOf(page string) string {
	form := url.Values{}
	for _, field := range hiddenField.FindAllStringSubmatch(page, -1) {
		form.Set(field[1], field[2])
	}
	return form.Encode()
}

func withSignature(form string, file *txfile.File, key client.Signer) string {
	return form + "&signature=" + signature(file, key).String()
}

func newManualFixture(t *testing.T) *fixture {
	f := newFixture(t)
	f.manual = true
	f.restart()
	return f
}

func TestSigningOnAnOutdatedPageSavesTheSignatureButDoesNotSendTheDraft(t *testing.T) {
	for warning, meanwhile := range map[string]func(*fixture){
		`id="duplicates"`: func(f *fixture) { f.payOutside(f.draftFile(50, "100")) },
		`id="unchecked"`:  func(f *fixture) { f.noHistory.Store(true) },
	} {
		t.Run(warning, func(t *testing.T) {
			f := newManualFixture(t)
			draft := f.create("1")
			f.sign(draft, f.keys[0])
			stale := formOf(f.request("GET", draft, "").text)
			meanwhile(f)
			for _, key := range []client.Signer{f.keys[1], f.keys[1], f.keys[2]} {
				f.expect(f.request("POST", draft+"/sign", withSignature(stale, f.file(draft), key)), http.StatusSeeOther, "")
			}
			f.expect(f.request("POST", draft+"/send", stale), http.StatusConflict, "review the draft")
			if n := len(f.file(draft).Signatures); f.isRequested() || n != 3 {
				t.Fatalf("the draft has %d signatures, and is sent: %t", n, f.isRequested())
			}
			fresh := formOf(f.expect(f.request("GET", draft, ""), http.StatusOK, warning).text)
			if f.expect(f.request("POST", draft+"/send", fresh), http.StatusSeeOther, ""); !f.isRequested() {
				t.Error("a page that shows the warning cannot send the draft")
			}
		})
	}
}

func TestFailedSearchForDuplicatePaymentsIsAnErrorEvenOnAPrunedNode(t *testing.T) {
	f := newManualFixture(t)
	f.create("1")
	f.noHistory.Store(true)
	shown := &shownCheck{coverage: coverageOf(payrun.LimitError("the node has pruned blocks"))}
	if _, err := f.service.recheck(t.Context(), f.service.store.list()[0], shown); err == nil {
		t.Error("a failed check counts as one that found no duplicate")
	}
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
