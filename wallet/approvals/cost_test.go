//go:build long

package approvals

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto/mnemonic"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/layout"
)

func TestPageRPCTrafficDoesNotGrowWithOtherUsersData(t *testing.T) {
	f := newSerialFixture(t) // not parallel: other tests' proposals would change the measured RPC traffic
	draft := f.expect(f.submitForm(f.openForm(), f.form("1")), http.StatusSeeOther, "").url
	form := "/new?form=" + f.openForm()
	if len(must(node.AllAssets(t.Context()))) <= maxAssetChoices { // with more assets, the form has no drop-down list
		f.expect(f.request("GET", form, ""), http.StatusOK, ">USD</option>")
	}

	// Use a copy of the service without background tasks, so that only the pages' RPC traffic is measured.
	meter, s := devnettest.NewMeter(t, chain.RPC[0]), *f.service
	s.Node = must(client.Dial(t.Context(), meter.URL))
	measure := func(path string, show handler) devnettest.Traffic {
		r, w := httptest.NewRequest("GET", path, nil), httptest.NewRecorder()
		r.SetPathValue("id", draft[len("/drafts/"):])
		check(t, r.ParseForm())
		meter.Take()
		check(t, show(w, r))
		f.expect(reply{status: w.Code, text: w.Body.String()}, http.StatusOK, "</html>")
		return meter.Take()
	}
	before := map[string]devnettest.Traffic{}
	for round := range 3 {
		if round > 0 {
			f.flood(round)
		}
		for path, show := range map[string]handler{"/": s.showList, draft: s.showDraft, "/proposals": s.showProposals, form: s.paymentForm} {
			cost := measure(path, show)
			// Skip the payment form in round 1: its RPC traffic may grow until its list of assets reaches
			// maxAssetChoices.
			if (round == 2 || round == 1 && path != form) && cost.Exceeds(before[path]) {
				t.Errorf("%s: the cost grew from %+v to %+v", path, before[path], cost)
			}
			before[path] = cost
		}
	}

	f.expect(f.request("GET", form, ""), http.StatusOK, `<input id="asset"`)
	typed := f.form("2")
	for _, name := range []string{"", "NONE", "not a symbol"} {
		typed.Set("asset", name)
		f.expect(f.submitForm(f.openForm(), typed), http.StatusBadRequest, "an asset that exists")
	}
	typed.Set("asset", " usd ")
	f.expect(f.request("GET", f.submitForm(f.openForm(), typed).url, ""), http.StatusOK, "2 USD")
}

// flood creates many assets, issues each to the fixture's account, and adds a finished proposal.
func (f *fixture) flood(round int) {
	admin := client.NewLocalSigner(must(mnemonic.Derive(layout.Mnemonic, "", layout.FirstAdmin)))
	apply := func(op ledger.Operation) ledger.Event {
		return must(node.Pay(f.Context(), admin.Address(), op, client.PayOptions{}, admin)).Events[0].Event
	}
	var group sync.WaitGroup
	for i := range maxAssetChoices {
		group.Go(func() {
			created := apply(&ledger.CreateAsset{Symbol: fmt.Sprintf("J%X%d%02d", f.account[:3], round, i), Name: "-"})
			apply(&ledger.Issue{Asset: created.Asset, To: f.account, Amount: ledger.NewAmount(1)})
		})
	}
	group.Wait()
	apply(&ledger.Propose{Actions: ledger.ActionList{&ledger.ResolutionAction{Text: "-"}}, VotingPeriod: 86400})
}
