package approvals

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"

	"github.com/tallystick/tallystick/client"
)

// isRequested reports whether the service has an active request to send the draft. The test must have only one draft.
func (f *fixture) isRequested() bool { return f.service.requested(f.service.store.list()[0]) }

func TestSigningAgainWithTheSameKeyDoesNotResendAnOldDraft(t *testing.T) {
	f := newFixture(t)
	f.manual = true
	f.restart()
	f.holds.Store(true)
	draft := f.create("1")
	f.sign(draft, f.keys[:2]...)
	if err := f.service.advance(t.Context(), f.service.store.list()[0]); err == nil || f.submissions.Load() == 0 {
		t.Fatalf("got %v, want a lost submission", err)
	}
	f.template.clockOffset = day
	f.restart()
	change := f.draftFile(f.reserve(), "1")
	change.Body.Op = f.setKeys(1)
	must(node.SubmitAndWait(t.Context(), must(signed(change, f.keys[:2]...).Raw(node.Network()))))
	if f.sign(draft, f.keys[0]); f.isRequested() {
		t.Error("a signature that the draft already had has sent it again")
	}
}

func TestDecliningADraftStopsItsSubmissionEvenIfNoMoreReasonsFit(t *testing.T) {
	f := newFixture(t)
	f.holds.Store(true)
	draft := f.create("1")
	for i := range maxDeclines {
		f.expect(f.request("POST", draft+"/decline", fmt.Sprint("reason=", i)), http.StatusSeeOther, "")
	}
	f.sign(draft, f.keys[:2]...)
	f.expect(f.request("POST", draft+"/send", ""), http.StatusSeeOther, "")
	f.expect(f.request("POST", draft+"/decline", "reason=stop"), http.StatusConflict, "your reason was not added")
	if f.isRequested() {
		t.Error("the service still sends the draft")
	}
}

func TestKeyChangeThatIsCommittedDuringARetryKeepsItsOldKeys(t *testing.T) {
	f := newManualFixture(t)
	var commit atomic.Pointer[[]byte] // a transaction that is committed just before the service reads the keys
	forward := httputil.NewSingleHostReverseProxy(must(url.Parse(f.startProxy())))
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body := must(io.ReadAll(r.Body))
		if bytes.Contains(body, []byte("Authority")) && commit.Load() != nil {
			must(node.SubmitAndWait(t.Context(), *commit.Swap(nil)))
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		forward.ServeHTTP(w, r)
	}))
	defer proxy.Close()
	f.template.Node = must(client.Dial(t.Context(), proxy.URL))
	f.restart()
	form := fmt.Sprintf("threshold=2&key1=%s&key2=%s&key3=%s", f.keys[0].Address(), f.keys[1].Address(), newKey().Address())
	change := f.expect(f.request("POST", "/keys?form="+f.openForm(), form), http.StatusSeeOther, "").url
	f.sign(change, f.keys[:2]...)
	f.holds.Store(true)
	_ = f.service.advance(t.Context(), f.service.store.list()[0]) // its submission is delayed
	commit.Store(new(must(f.file(change).Raw(node.Network()))))
	_ = f.service.advance(t.Context(), f.service.store.list()[0])
	f.expect(f.words(change), http.StatusOK, "Removed")
}
