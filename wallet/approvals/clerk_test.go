package approvals

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

func TestVoteSaysWhenVotingCloses(t *testing.T) {
	d := newDirector(t)
	due := func() string {
		return describe.UTC(must(node.Proposal(t.Context(), ledger.ProposalID(d.proposal))).Due)
	}
	shows := func(page, label string) {
		t.Helper()
		_, rest, _ := strings.Cut(d.words(page).text, label)
		if !strings.Contains(rest[:min(len(rest), 80)], due()) {
			t.Errorf("%s lacks %q with %s:\n%s", page, label, due(), d.words(page).text)
		}
	}
	late, veto := d.draftYes(), d.expect(d.vote("veto"), http.StatusSeeOther, "").url
	shows(veto, "Veto period ends")
	shows("/", "Veto period ends")
	shows(late, "Proposal takes effect")
	d.sign(veto, d.admin)
	d.waitFor(veto, inState("applied"))
	shows(late, "Proposal ended")
	d.lacks(d.words(late), "Valid until")

	// No proposal stays open on a network of one member.
	p, w := d.service.newPage(httptest.NewRequest("GET", late, nil), "draft", ""), httptest.NewRecorder()
	p.proposals[d.proposal] = &wire.Proposal{Status: ledger.ProposalOpen.String(), Due: 4e9}
	p.Draft = must(p.summarise(newDraft(d.file(late)), 1))
	check(t, p.render(w, nil))
	if body := w.Body.String(); !strings.Contains(body, "Voting closes") || !strings.Contains(body, describe.UTC(4e9)) {
		t.Errorf("the vote on an open proposal has no closing time:\n%s", body)
	}
}

func TestReplacementNamesItsDraftInPlainWords(t *testing.T) {
	f := newFixture(t)
	nonce := f.reserve()
	first, second := f.draftFile(nonce, "1"), f.draftFile(nonce, "2")
	f.expect(f.submit(first), http.StatusOK, "")
	f.expect(f.request("POST", pathOf(first)+"/withdraw", ""), http.StatusSeeOther, "")
	f.expect(f.submit(second), http.StatusOK, "")
	replaces := "replaces draft " + shortID(first.Network.BodyHash(&first.Body))
	technical := regexp.MustCompile(`(?s)<details.*?</details>|<[^>]*>`)
	checkPages := func() {
		t.Helper()
		f.expect(f.words("/"), http.StatusOK, replaces)
		f.expect(f.words(pathOf(second)), http.StatusOK, replaces)
		f.lacks(f.words(pathOf(first)), "replaces draft")
		for _, page := range []string{"/", pathOf(first), pathOf(second)} {
			r := f.words(page)
			r.text = technical.ReplaceAllString(r.raw, "")
			f.lacks(r, "nonce", "Weight", "weight")
		}
	}
	checkPages()
	f.sign(pathOf(second), f.keys[:2]...)
	f.waitFor(pathOf(first), inState("replaced"))
	f.waitFor(pathOf(second), inState("paid"))
	checkPages()
}
