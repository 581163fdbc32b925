package explorertest

import (
	"context"
	"maps"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// Successor returns a chain that continues from c's last state after an outage of an hour. Its members are m0, m1 and
// the new member m4. Its Source supplies the opening events in small parts, but At(0).Events has all of them.
func (c *Chain) Successor() *Chain {
	c.t.Helper()
	const outage = 3600
	last, state := c.At(c.Top()), c.state()
	params, err := ledger.DecodeParams(state[ledger.KeyParams])
	if err != nil {
		c.t.Fatal(err)
	}
	g := &ledger.Genesis{
		Protocol: c.protocol, NetworkID: c.net.ID + "-2", ChainID: c.net.ChainID + 1, Settlement: "COIN", Params: ledger.NewGenesisParams(params),
		Predecessor: &ledger.Predecessor{
			Format: ledger.SuccessorFormat, NetworkIDs: ledger.NetworkIDs{NetworkID: c.net.ID, ChainID: c.net.ChainID},
			Height: uint64(last.Height), BlockHash: last.Hash, BlockTime: last.Time, StateRoot: c.rootOf(state), Outage: outage,
			Settlement: c.net.Settlement, SettlementDecimals: c.net.SettlementDecimals,
		},
	}
	for _, name := range []string{"m0", "m1", "m4"} {
		g.Members = append(g.Members, ledger.GenesisMember{
			Admin: ledgertest.Address(name), Name: "Member " + name, Roles: []string{"validator", "issuer", "registrar"}, Power: 10_000_000,
			ConsensusKey: ledgertest.ConsensusKey(g.NetworkID + name), NodeIDs: []ledger.NodeID{ledgertest.NodeID(g.NetworkID + name)},
		})
	}
	var old ledger.SortedState
	for _, key := range slices.Sorted(maps.Keys(state)) {
		old = append(old, ledger.Change{Key: []byte(key), Value: state[key]})
	}
	built, err := g.BuildFrom(old)
	if err != nil {
		c.t.Fatal(err)
	}
	events, err := ledger.NewOpeningEvents(built.Changes)
	if err != nil {
		c.t.Fatal(err)
	}
	first := &explorer.Block{ExecutedBlock: ledger.ExecutedBlock{Time: last.Time + outage}, Params: &built.Params, Predecessor: g.Predecessor}
	for i := range events.Len() {
		first.Events = append(first.Events, events.At(i))
	}
	return &Chain{
		t: c.t, net: built.Network, protocol: c.protocol, random: c.random, nonces: maps.Clone(c.nonces), keys: c.keys,
		states: []ledger.MapState{applied(nil, built.Changes)}, blocks: []*explorer.Block{first}, grown: make(chan struct{}),
	}
}

// EventsPart returns up to limit events of a list, starting at an index, and reports whether more events follow.
func EventsPart(list ledger.EventList, from, limit int) (events []ledger.Event, more bool) {
	events = make([]ledger.Event, max(min(limit, list.Len()-from), 0))
	for i := range events {
		events[i] = list.At(from + i)
	}
	return events, from+limit < list.Len()
}

// inParts returns a successor's genesis block as a node supplies it.
func inParts(b explorer.Block) *explorer.Block {
	events := ledger.EventSlice(b.Events)
	b.Events, b.OpeningEvents = nil, func(ctx context.Context, from int) ([]ledger.Event, bool, error) {
		part, more := EventsPart(events, from, 7)
		return part, more, ctx.Err()
	}
	return &b
}

// NewSuccessor returns a successor that has only its genesis block. Its opening state has every status of an account
// and an asset, every holder control, partly spent allowances, and three holds of COIN from alice to bob. The removed
// member m2 sponsors the account "orphan".
func NewSuccessor(t testing.TB) *Chain {
	t.Helper()
	c := NewMandates(t).Chain
	address := ledgertest.Address
	amount := ledger.NewAmount
	do := func(by string, ops ...ledger.Operation) {
		t.Helper()
		var txs []*ledger.Tx
		for _, op := range ops {
			txs = append(txs, c.Sign(by, op, ""))
		}
		c.Apply(txs...)
	}
	do("m2", &ledger.AdmitAccount{Account: address("orphan")})
	for _, name := range []string{"frozen", "frozen by network", "frozen by both", "closed"} {
		do("m0", &ledger.AdmitAccount{Account: address(name)})
	}
	do("m0", &ledger.FreezeAccount{Account: address("frozen")},
		&ledger.FreezeAccount{Account: address("frozen by both")}, &ledger.CloseAccount{Account: address("closed")})
	for _, symbol := range []string{"PAUSED", "VOTED", "BOTH", "RETIRED", "GONE"} {
		do("m0", &ledger.CreateAsset{Symbol: symbol, Name: symbol, Cap: amount(1000), Flags: ledger.FlagRestricted})
	}
	do("m0", &ledger.ApproveHolder{Asset: c.AssetOf("PAUSED"), Account: address("bob")},
		&ledger.Issue{Asset: c.AssetOf("PAUSED"), To: address("bob"), Amount: amount(5)},
		&ledger.PauseAsset{Asset: c.AssetOf("PAUSED")}, &ledger.PauseAsset{Asset: c.AssetOf("BOTH")},
		&ledger.RetireAsset{Asset: c.AssetOf("RETIRED")}, &ledger.RetireAsset{Asset: c.AssetOf("GONE")})
	yes := &ledger.CastVote{Proposal: uint64(len(under(c.state(), "proposal/"))) + 1, Choice: ledger.ChoiceYes}
	do("m0", &ledger.Propose{VotingPeriod: 3600, Actions: ledger.ActionList{
		&ledger.FreezeAccountAction{Account: address("frozen by network")}, &ledger.FreezeAccountAction{Account: address("frozen by both")},
		&ledger.PauseAssetAction{Asset: c.AssetOf("VOTED")}, &ledger.PauseAssetAction{Asset: c.AssetOf("BOTH")},
		&ledger.PauseAssetAction{Asset: c.AssetOf("GONE")},
	}})
	do("m2", yes)
	do("m3", yes)
	bond := c.AssetOf("BOND")
	do("issuer", &ledger.FreezeHolder{Asset: bond, Account: address("bob")}, &ledger.FreezeBalance{Asset: bond, Account: address("bob"), Amount: amount(7)},
		&ledger.SetMetadata{Asset: bond, URI: "https://example.org/terms", Hash: crypto.Hash{1}})
	keys := []ledger.Key{{Address: address("dave"), Weight: 2}, {Address: address("second key"), Weight: 1}}
	slices.SortFunc(keys, func(a, b ledger.Key) int { return a.Address.Compare(b.Address) })
	do("dave", &ledger.SetKeys{Keys: keys, Threshold: 2})
	for range 3 {
		do("alice", &ledger.CreateHold{
			From:      address("alice"),
			To:        address("bob"),
			Asset:     c.net.Settlement,
			Amount:    amount(100),
			Expiry:    c.At(c.Top()).Time + 5000,
			Reference: "ORDER",
		})
	}
	do("bob", &ledger.CaptureHold{Hold: c.Holds()[0], Amount: amount(40)})
	return c.Successor()
}

// Holds returns the IDs of the open holds in ascending order.
func (c *Chain) Holds() (ids []crypto.Address) {
	for _, id := range under(c.state(), "hold/") {
		ids = append(ids, crypto.Address([]byte(id)))
	}
	return ids
}
