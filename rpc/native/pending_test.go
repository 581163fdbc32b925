package native

import (
	"fmt"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

func TestPendingReasonsHaveDistinctMessages(t *testing.T) {
	seen := map[string]bool{}
	for _, r := range wire.PendingReasons {
		if seen[r.Name] || seen[r.Meaning] || r.Meaning == "" {
			t.Errorf("%+v", r)
		}
		seen[r.Name], seen[r.Meaning] = true, true
		item := pendingItem(&PendingTx{Tx: &ledger.Tx{Body: ledger.Body{Op: &ledger.Transfer{}}}, Reason: r.Name})
		if item.Message != r.Meaning {
			t.Errorf("%s says %q", r.Name, item.Message)
		}
	}
}

func TestPeersAreMatchedToMembersByNodeID(t *testing.T) {
	alice, bob := crypto.Address{1}, crypto.Address{2}
	node := func(b byte) (id ledger.NodeID) {
		id[0] = b
		return id
	}
	g := ledger.Genesis{NetworkID: "peers-test", ChainID: 777_778, Settlement: "TALLY", Params: ledger.NewGenesisParams(ledger.DefaultParams())}
	g.Assets = []ledger.GenesisAsset{{Symbol: "TALLY", Name: "Tally", Issuer: alice}}
	g.Accounts = []ledger.GenesisAccount{{Address: alice, Member: alice}, {Address: bob, Member: bob}}
	for i, admin := range []crypto.Address{alice, bob} {
		g.Members = append(g.Members, ledger.GenesisMember{
			Admin: admin, Name: fmt.Sprintf("Bank %d", i), Roles: []string{"validator", "registrar"}, ConsensusKey: ledger.ConsensusKey{byte(i + 1)},
			Power: ledger.MinFoundingPower, NodeIDs: []ledger.NodeID{node(byte(2*i + 1)), node(byte(2*i + 2))},
		})
	}
	built, err := g.Build()
	if err != nil {
		t.Fatal(err)
	}
	state := ledger.MapState{}
	for _, c := range built.Changes {
		state[string(c.Key)] = c.Value
	}
	var peers []wire.Peer
	for b := range byte(5) {
		peers = append(peers, wire.Peer{NodeID: node(b).String()})
	}
	if err := nameMembers(state, peers, nil); err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{"", "Bank 0", "Bank 0", "Bank 1", "Bank 1"} {
		if p := peers[i]; p.MemberName != want || (p.Member == nil) != (want == "") {
			t.Errorf("peer %d: %+v, want %q", i, p, want)
		}
	}
	if *peers[1].Member != alice || *peers[3].Member != bob {
		t.Errorf("%s and %s", peers[1].Member, peers[3].Member)
	}
}
