package approvals

import (
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

func TestDraftCannotBeSignedIfAnyOfItsAssetsFailsToLoad(t *testing.T) {
	f := newFixture(t)
	file, op := f.draftFile(1, "1"), &ledger.Transfer{}
	for range describe.MaxSentences + 1 {
		op.Legs = append(op.Legs, transfer(f.account, f.payee, "1").Legs...)
	}
	other := chain.Assets[0].Asset
	op.Legs[describe.MaxSentences].Asset, file.Body.Op = other, op
	f.expect(f.submit(file, repeatedRows), http.StatusOK, "")
	f.expect(f.request("GET", pathOf(file), ""), http.StatusOK, `id="sign"`)
	f.failing.Store(new(`"ledger_getAsset","params":["` + other.String()))
	if r := f.request("GET", pathOf(file), ""); r.status == http.StatusOK || strings.Contains(r.text, `id="sign"`) {
		t.Errorf("the page has status %d, and must report the failure instead of offering Sign", r.status)
	}
}

func TestPageDoesNotClaimThatNobodyCanVoteIfMembersFailToLoad(t *testing.T) {
	s := &Service{Node: node, Log: slog.Default()}
	for _, problem := range []error{nil, errors.New("no list of members")} {
		p, w := s.newPage(httptest.NewRequest("GET", "/proposals", nil), "proposals", "Proposals"), httptest.NewRecorder()
		p.Proposals = []wire.Proposal{{Status: "open"}}
		check(t, p.render(w, problem))
		if strings.Contains(w.Body.String(), "none can vote") != (problem == nil) {
			t.Errorf("with the problem %v:\n%s", problem, w.Body)
		}
	}
}
