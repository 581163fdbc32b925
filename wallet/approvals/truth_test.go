package approvals

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/layout"
	"github.com/tallystick/tallystick/wallet/txfile"
)

var tags = regexp.MustCompile(`<span class="address">.*?</span>|<[^>]*>`)

// words returns the text of a page, without its markup and the addresses that follow names.
func (f *fixture) words(page string) reply {
	r := f.request("GET", page, "")
	r.text = strings.Join(strings.Fields(tags.ReplaceAllString(r.raw, "")), " ")
	return r
}

func (f *fixture) lacks(r reply, texts ...string) {
	f.Helper()
	for _, text := range texts {
		if strings.Contains(r.text, text) {
			f.Fatalf("the page has %q:\n%s", text, r.text)
		}
	}
}

// director is a service for the devnet's only member, with a proposal that has passed and waits.
type director struct {
	*fixture
	admin    client.Signer
	proposal uint64
}

func newDirector(t *testing.T) director {
	d := director{fixture: newSerialFixture(t), admin: client.NewLocalSigner(layout.DeriveKeys(layout.FirstAdmin, 1)[0])}
	d.template.Accounts = append(d.template.Accounts, d.admin.Address())
	d.restart()
	op := &ledger.Propose{Actions: ledger.ActionList{&ledger.ResolutionAction{Text: "-"}}, VotingPeriod: 86400, Delay: 86400}
	d.proposal = must(node.Pay(t.Context(), d.admin.Address(), op, client.PayOptions{}, d.admin)).Events[0].Number
	return d
}

func (d director) vote(choice string) reply {
	form := url.Values{"member": {d.admin.Address().String()}, "proposal": {fmt.Sprint(d.proposal)}, "choice": {choice}}
	return d.request("POST", "/votes", form.Encode())
}

// draftYes stores a vote as if it had been drafted while the proposal was open.
func (d director) draftYes() string {
	body := ledger.Body{Sender: d.admin.Address(), Op: &ledger.CastVote{Proposal: d.proposal, Choice: ledger.ChoiceYes}}
	body.Nonce = must(d.service.reserve(d.Context(), body.Sender))
	return pathOf(must(d.service.add(d.Context(), newDraft(&txfile.File{Network: node.Network(), Body: body}), nil)).File)
}

func TestVoteOnAClosedProposalIsRefusedButAVetoWorks(t *testing.T) {
	d := newDirector(t)
	late := d.draftYes()
	d.expect(d.trySign(late, d.admin), http.StatusConflict, "has already passed")
	d.expect(d.submit(signed(d.file(late), d.admin)), http.StatusConflict, "has already passed")
	d.lacks(d.expect(d.request("GET", late, ""), http.StatusOK, "has already passed"), `id="sign"`, `id="pending"`, "can still")
	d.expect(d.request("GET", "/?signer="+d.admin.Address().String(), ""), http.StatusOK, "No draft awaits")

	veto := d.expect(d.vote("veto"), http.StatusSeeOther, "").url
	d.sign(veto, d.admin)
	d.waitFor(veto, inState("applied"))
	d.expect(d.request("POST", late+"/withdraw", ""), http.StatusSeeOther, "")
	d.lacks(d.expect(d.request("GET", late, ""), http.StatusOK, "is vetoed"), "can still", "can be paid")
}

func TestProposalLinksToItsDraftAndTheOppositeVoteIsRefused(t *testing.T) {
	d := newDirector(t)
	veto := d.expect(d.vote("veto"), http.StatusSeeOther, "").url
	d.expect(d.request("GET", "/proposals", ""), http.StatusOK, `href="`+veto+`"`)
	d.expect(d.words("/proposals"), http.StatusOK, "ProposerDevnet 1")
	d.draftYes()
	d.expect(d.vote("no"), http.StatusConflict, "already votes yes")
}

func TestListSaysWhatEachDraftDoes(t *testing.T) {
	f := newFixture(t)
	many := f.draftFile(f.reserve(), "1")
	op := many.Body.Op.(*ledger.Transfer)
	for cents := range 9 {
		op.Legs = append(op.Legs, transfer(f.account, f.payee, fmt.Sprint(100+cents)).Legs...)
	}
	f.expect(f.submit(many), http.StatusOK, "")
	f.request("POST", pathOf(many)+"/withdraw", "")
	cancellation := f.expect(f.request("POST", pathOf(many)+"/cancel", ""), http.StatusSeeOther, "").url
	f.expect(f.words("/"), http.StatusOK, "pays 9.37 USD in total")
	for _, page := range []string{"/", cancellation} {
		f.lacks(f.expect(f.words(page), http.StatusOK, "cancels draft "+shortID(many.Network.BodyHash(&many.Body))), "0.00 TALLY")
	}
}

func TestPageShowsWhichSignaturesCounted(t *testing.T) {
	f := newFixture(t)
	draft, first := f.create("1"), f.keys[0]
	f.sign(draft, first)
	replace := func(i int) {
		signers := []client.Signer{f.keys[1], f.keys[2]}
		f.keys[i] = newKey()
		file := f.draftFile(f.reserve(), "1")
		file.Body.Op = f.setKeys(2)
		must(node.SubmitAndWait(t.Context(), must(signed(file, signers...).Raw(node.Network()))))
	}
	replace(0)
	f.expect(f.words(draft), http.StatusOK, first.Address().String()+" Signed, but no longer a key")
	f.sign(draft, f.keys[1:]...)
	f.waitFor(draft, inState("paid"))
	counted := f.keys[1]
	replace(1)
	f.expect(f.words(draft), http.StatusOK, first.Address().String()+" Signed, not counted")
	f.expect(f.words(draft), http.StatusOK, counted.Address().String()+" Signed and counted")
}

func TestSecondSignatureOfAKeyGetsAResponse(t *testing.T) {
	f := newFixture(t)
	draft := f.create("1")
	f.lacks(f.words(f.trySign(draft, f.keys[0]).url), "had already signed")
	f.expect(f.words(f.trySign(draft, f.keys[0]).url), http.StatusOK, f.keys[0].Address().String()+" had already signed")
}

func TestErrorsCountPaymentsFromOne(t *testing.T) {
	f := newFixture(t)
	file := f.draftFile(f.reserve(), "1")
	op := file.Body.Op.(*ledger.Transfer)
	op.Legs = append(op.Legs, transfer(f.account, f.payee, "999999").Legs...)
	f.expect(f.submit(file), http.StatusOK, "")
	f.expect(f.words(pathOf(file)), http.StatusOK, "(payment 2, payer ")
	f.lacks(f.expect(f.submitForm(f.openForm(), f.form("5000")), http.StatusUnprocessableEntity, "(payment 1, payer "), "legs[")
}

func TestVoteOfAMemberThatHasVotedDoesNotSayThatVotingHasClosed(t *testing.T) {
	d := newDirector(t)
	d.draftYes()
	p := d.service.newPage(httptest.NewRequest("GET", "/", nil), "", "")
	must(p.proposal(d.proposal)).Status = ledger.ProposalOpen.String() // as if the network had more members
	if status := must(p.summarise(d.service.store.list()[0], 1)).Status; status != "already voted" {
		t.Errorf("the status is %q", status)
	}
}
