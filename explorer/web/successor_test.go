//go:build long

package web

import (
	"net/http"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

func TestPagesIdentifyThePreviousNetworkAndItsImportedState(t *testing.T) {
	chain := explorertest.NewSuccessor(t)
	q := indextest.Indexed(t, explorertest.SQLite(t), chain)
	opening, err := q.Movements(t.Context(), query.MovementFilter{Type: "issue"}, query.Page{})
	if err != nil {
		t.Fatal(err)
	}
	pages, rest := newPages(q), api.New(api.Options{Queries: q})
	p := chain.At(0).Predecessor
	missing := crypto.Hash{1}.String()
	alice := "/accounts/" + ledgertest.Address("alice").String()
	identity, notListed := []string{p.NetworkID, p.BlockHash.String(), p.StateRoot.String()}, []string{"are not listed"}
	for target, want := range map[string][]string{
		"/blocks/0":                             identity,
		api.Prefix + "/blocks/0":                identity,
		api.Prefix + "/status":                  identity,
		"/transactions/" + missing:              notListed,
		api.Prefix + "/transactions/" + missing: notListed,
		"/search?q=nothinglikethis":             notListed,
		"/payments":                             notListed,
		"/transactions?reference=PAID":          notListed,
		alice + "/statement?asset=COIN":         notListed,
		alice:                                   {"initial funding"},
		alice + "?at=2020-01-01":                {"before this network started"},
		"/assets/COIN":                          {"initial funding", "opening hold"},
		"/payments/" + opening.Items[0].ID:      {"Initial funding"},
		"/holds/" + chain.Holds()[0].String():   {"carried over"},
	} {
		var handler http.Handler = pages
		if strings.HasPrefix(target, api.Prefix) {
			handler = rest
		}
		w := get(handler, target)
		for _, text := range want {
			if !strings.Contains(w.Body.String(), text) {
				t.Errorf("%s (status %d) does not contain %q", target, w.Code, text)
			}
		}
	}
}
