package node

import (
	"os"
	"testing"

	"github.com/tallystick/tallystick/node/setup/genesis"
)

// If the genesis document has no validator list, the validators are derived from the members, and blocks are produced.
func TestValidatorsAreDerivedFromMembersIfTheGenesisListsNone(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	home := net.files.Home(0)
	g, err := genesis.Read(home.GenesisFile())
	if err != nil {
		t.Fatal(err)
	}
	spec := genesis.Spec{Time: g.Doc.GenesisTime, Ledger: *g.Ledger, Cards: g.Cards}
	document, err := spec.Document()
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(home.GenesisFile(), document, 0o600); err != nil {
		t.Fatal(err)
	}
	net.startAll()
	if height := net.commit(0, 0); height == 0 {
		t.Error("no block")
	}
}
