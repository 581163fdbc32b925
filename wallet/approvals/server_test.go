//go:build long

package approvals

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto/mnemonic"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/layout"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/wallet/txfile"
)

func TestServiceWithoutAPIKeysRejectsCrossSiteRequests(t *testing.T) {
	f := newFixture(t)
	draft := f.create("1")
	posts := []string{
		draft + "/withdraw", draft + "/sign", draft + "/cancel", draft + "/send", draft + "/decline",
		"/new?form=" + f.openForm(), "/votes", DraftsPath, NoncesPath + f.account.String(),
	}
	for _, headers := range [][]string{
		{"Host", "rebound.test", "Origin", "http://rebound.test", "Sec-Fetch-Site", "same-origin"},
		{"Host", "127.0.0.1.rebound.test:8090"},
		{"Host", "localhost.rebound.test"},
		{"X-Forwarded-For", "192.0.2.1"},
		{"Forwarded", "for=192.0.2.1"},
	} {
		f.expect(f.request("GET", draft+"/file", "", headers...), http.StatusForbidden, "only direct requests")
		f.expect(f.request("POST", posts[0], "", headers...), http.StatusForbidden, "only direct requests")
	}
	for _, headers := range [][]string{
		{"Sec-Fetch-Site", "cross-site"},
		{"Sec-Fetch-Site", "same-site"},
		{"Origin", "http://127.0.0.1:1"},
		{"Origin", "null"},
	} {
		for _, target := range posts {
			f.expect(f.request("POST", target, f.form("1").Encode(), headers...), http.StatusForbidden, "another site")
		}
	}
	// GET is exempt from the cross-site check, so it must change nothing.
	f.request("GET", "/new?form="+f.openForm()+"&"+f.form("1").Encode(), "")
	f.request("GET", draft+"/withdraw", "")
	if drafts := f.service.store.list(); len(drafts) != 1 || drafts[0].Withdrawn {
		t.Errorf("the drafts changed: %+v", drafts)
	}
	for _, host := range []string{"localhost:8090", "[::1]:8090"} {
		f.expect(f.request("GET", "/", "", "Host", host), http.StatusOK, "Drafts")
	}
}

// publicListener is a fake listener that reports a non-loopback address.
type publicListener struct{ net.Listener }

func (publicListener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4zero, Port: 8090} }

func TestServiceRequiresAPIKeysOnANonLoopbackAddress(t *testing.T) {
	s := Service{Dir: t.TempDir()}
	if err := s.Run(t.Context(), publicListener{}, nil); err == nil || !strings.Contains(err.Error(), "needs --keys-file") {
		t.Fatal(err)
	}
}

func TestApprovalsServiceEnforcesAPIKeysAndScopes(t *testing.T) {
	f := newFixture(t)
	draft := f.create("1")
	f.template.KeysFile = filepath.Join(t.TempDir(), "keys.toml")
	secrets := map[string]string{}
	for _, key := range []apikey.Key{
		{Name: "clerk", Scopes: apikey.Read | apikey.Submit},
		{Name: "approver", Scopes: apikey.Read},
		{Name: "customer", Scopes: apikey.Read | apikey.Submit, Binding: apikey.Bind(f.account)},
		{Name: "issuer", Scopes: apikey.Read | apikey.Submit, Operations: must(apikey.ParseOperations([]string{"issue"}))},
	} {
		secrets[key.Name] = apikey.NewSecret()
		key.Hash = apikey.HashOf(secrets[key.Name])
		check(t, apikey.Add(t.Context(), f.template.KeysFile, key))
	}
	f.restart()

	f.expect(f.request("GET", draft+"/file", ""), http.StatusUnauthorized, "Sign in")
	f.expect(f.submit(f.draftFile(9, "1")), http.StatusUnauthorized, "requires an API key")
	f.apiKey = secrets["customer"]
	f.expect(f.request("GET", draft, ""), http.StatusForbidden, "this API key cannot use the approvals service")
	f.apiKey = secrets["issuer"]
	f.expect(f.submit(f.draftFile(9, "1")), http.StatusForbidden, "does not allow the operation transfer")
	for _, button := range []string{"/withdraw", "/decline", "/send"} {
		f.expect(f.request("POST", draft+button, "reason=no"), http.StatusForbidden, "does not allow this kind of transaction")
	}
	f.apiKey = secrets["approver"]
	f.expect(f.submit(f.draftFile(9, "1")), http.StatusForbidden, "the submit scope")
	f.expect(f.submit(signed(f.file(draft), f.keys[0])), http.StatusOK, "bodyHash")
	f.expect(f.request("GET", draft, ""), http.StatusOK, "1 of 2 required signatures")
	f.sign(draft, f.keys[0])
	for _, target := range []string{draft + "/withdraw", draft + "/cancel", "/new"} {
		f.expect(f.request("POST", target, ""), http.StatusForbidden, "a clerk's API key")
	}
	for _, target := range []string{DraftsPath, NoncesPath + f.account.String()} {
		f.expect(f.request("POST", target, ""), http.StatusForbidden, "the submit scope")
	}
	f.apiKey = secrets["clerk"]
	f.expect(f.request("GET", f.create("2"), "", "Host", "approvals.test"), http.StatusOK, "by clerk")
	f.expect(f.request("POST", draft+"/withdraw", "", "Sec-Fetch-Site", "cross-site"), http.StatusForbidden, "another site")
	must(apikey.Revoke(t.Context(), f.template.KeysFile, "clerk"))
	f.waitFor(draft, "This key is not valid")

	check(t, f.stop())
	f.template.KeysFile = ""
	if err := f.start(); err == nil || !strings.Contains(err.Error(), "has been served with API keys") {
		t.Fatalf("a start without the key file: %v", err)
	}
	check(t, os.Remove(filepath.Join(f.template.Dir, "keys-required")))
	check(t, f.start())
}

func TestMalformedSignaturesAndVotesAreRejected(t *testing.T) {
	f := newFixture(t)
	draft := f.create("1")
	for _, text := range []string{"", "0x", "0xzz", "0x" + strings.Repeat("00", 65), "0x" + strings.Repeat("ff", 65), "0x" + strings.Repeat("11", 64)} {
		f.expect(f.request("POST", draft+"/sign", "signature="+text), http.StatusBadRequest, "malformed")
	}
	f.expect(f.request("POST", "/drafts/0x12/sign", ""), http.StatusNotFound, "no such draft")
	f.expect(f.request("POST", "/votes", "member="+f.account.String()+"&proposal=1&choice=maybe"), http.StatusBadRequest, "invalid")
	f.expect(f.request("POST", "/votes", "member="+f.account.String()+"&proposal=1&choice=yes"), http.StatusUnprocessableEntity, "member")
}

func TestApprovalPagesEscapeUserText(t *testing.T) {
	f := newFixture(t)
	file := f.draftFile(1, "1")
	file.Body.Memo = `"></form><b>memo</b>`
	file.Body.Op.(*ledger.Transfer).Legs[0].Reference = "<b>ref</b>\u3164"
	f.expect(f.submit(file), http.StatusOK, "")
	for _, page := range []string{"/", pathOf(file), "/new?form=" + f.openForm()} {
		if r := f.expect(f.request("GET", page, ""), http.StatusOK, "<b>Payee</b>"); strings.Contains(r.raw, "<b>") {
			t.Errorf("%s contains a user's markup", page)
		}
	}
	form := f.form("0.02")
	form.Set("reference", "<b>ref</b>\u3164")
	if r := f.expect(f.submitForm(f.openForm(), form), http.StatusConflict, `<b>ref</b>\u3164`); strings.Contains(r.raw, "<b>") {
		t.Error("a finding contains a user's markup")
	}
	f.expect(f.request("GET", "/", ""), http.StatusOK, `<b>ref</b>\u3164`)
}

func TestDraftsThatChangeKeysOrIssuersOrGrantAllowancesShowAWarning(t *testing.T) {
	f := newFixture(t)
	one, expiry := must(ledger.ParseAmount("1")), ledger.UnixTime(time.Now().Add(time.Hour).Unix())
	for i, op := range []ledger.Operation{
		&ledger.SetKeys{Threshold: 1, Keys: []ledger.Key{{Address: f.payee, Weight: 1}}},
		&ledger.Approve{Spender: f.payee, Asset: usd(), Amount: one},
		&ledger.GrantAllowance{Spender: f.payee, Purpose: ledger.PurposePay, Asset: usd(), Amount: one, AnyPayee: true, Expiry: expiry},
		&ledger.ChangeIssuer{Asset: usd(), To: f.payee},
	} {
		file := &txfile.File{Network: node.Network(), Body: ledger.Body{Sender: f.account, Nonce: ledger.Nonce(1 + i), Op: op}}
		f.expect(f.submit(file), http.StatusOK, "")
		f.expect(f.request("GET", pathOf(file), ""), http.StatusOK, "<h2>Warning</h2>\n    <p>"+handovers[op.Kind()])
		f.expect(f.request("GET", "/", ""), http.StatusOK, "Warning.</strong> "+handovers[op.Kind()])
	}
	if strings.Contains(f.request("GET", f.create("1"), "").text, "Warning") {
		t.Error("a payment has a warning")
	}
}

// The devnet has only one member, so the recovery proposal passes immediately. It can be vetoed until its delay ends.
func TestKeyRecoveryProposalShowsAWarningAndCanBeVetoed(t *testing.T) {
	f := newFixture(t)
	admin := client.NewLocalSigner(must(mnemonic.Derive(layout.Mnemonic, "", layout.FirstAdmin)))
	f.template.Accounts = append(f.template.Accounts, admin.Address())
	f.restart()
	recovery := &ledger.ProposeRecovery{
		Member:       admin.Address(),
		Threshold:    1,
		Keys:         []ledger.Key{{Address: f.payee, Weight: 1}},
		VotingPeriod: 86400,
		Delay:        86400,
	}
	must(node.Pay(t.Context(), admin.Address(), recovery, client.PayOptions{}, admin))
	id, warning := must(node.AllProposals(t.Context()))[0].Proposal, handovers[ledger.KindProposeRecovery]

	yes := f.draftFile(1, "1")
	yes.Body.Op = &ledger.CastVote{Proposal: id, Choice: ledger.ChoiceYes}
	must(f.service.add(t.Context(), newDraft(yes), nil)) // as if the proposal had still been open
	f.expect(f.request("GET", pathOf(yes), ""), http.StatusOK, warning)

	if r := f.expect(f.request("GET", "/proposals", ""), http.StatusOK, "Vote veto"); strings.Contains(r.text, "Vote yes") {
		t.Error("a proposal that has passed offers a yes vote")
	}
	veto := f.expect(f.request("POST", "/votes", fmt.Sprintf("member=%s&proposal=%d&choice=veto", admin.Address(), id)), http.StatusSeeOther, "").url
	if r := f.expect(f.request("GET", veto, ""), http.StatusOK, "Recover the admin account"); strings.Contains(r.text, warning) {
		t.Error("a veto has the warning of a yes vote")
	}
	f.sign(veto, admin)
	f.waitFor(veto, inState("applied"))
	if status := must(node.Proposal(t.Context(), ledger.ProposalID(id))).Status; status != "vetoed" {
		t.Errorf("the proposal is %s", status)
	}
}
