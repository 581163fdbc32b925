//go:build long

package ledgertest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

func sorted(s *State) (records ledger.SortedState) {
	for _, e := range s.Under("") {
		records = append(records, ledger.Change{Key: []byte(e.Key), Value: e.Value})
	}
	return records
}

func successorMember(admin crypto.Address, name string) ledger.GenesisMember {
	return ledger.GenesisMember{
		Admin: admin, Name: name, Roles: []string{"validator", "registrar"}, Power: ledger.MinFoundingPower,
		ConsensusKey: ConsensusKey("successor of " + name), NodeIDs: []ledger.NodeID{NodeID(name)},
	}
}

// successorGenesis returns the genesis of a successor network, which starts from the state of c. It lists one new
// member.
func successorGenesis(t testing.TB, c *Chain, outage uint64) *ledger.Genesis {
	protocol, err1 := ledger.ReadProtocol(c.State)
	params, err2 := ledger.ReadParams(c.State)
	if err1 != nil || err2 != nil {
		t.Fatal(err1, err2)
	}
	return &ledger.Genesis{
		Protocol: protocol, NetworkID: "successor", ChainID: ledger.DeriveChainID("successor"), Settlement: "COIN", Params: ledger.NewGenesisParams(params),
		Members: []ledger.GenesisMember{successorMember(Address("newcomer"), "Newcomer")},
		Predecessor: &ledger.Predecessor{
			Format: ledger.SuccessorFormat, NetworkIDs: ledger.NetworkIDs{NetworkID: c.Net.ID, ChainID: c.Net.ChainID}, Height: 1, BlockTime: c.Time,
			Outage: outage, Settlement: c.Net.Settlement, SettlementDecimals: c.Net.SettlementDecimals,
		},
	}
}

// succeed builds a successor network: a new chain that starts from the state of old. It checks that the genesis events
// agree with the new state, except for former consensus keys, which the events omit.
func succeed(t testing.TB, old *Chain, g *ledger.Genesis) *Chain {
	t.Helper()
	text, err := json.Marshal(g)
	if err == nil {
		g, err = ledger.ParseGenesis(text)
	}
	if err != nil {
		t.Fatal(err)
	}
	built, err := g.BuildFrom(sorted(old.State))
	if err != nil {
		t.Fatal(err)
	}
	if net, params, err := g.Validate(); err != nil || *net != *built.Network || params != built.Params {
		t.Fatalf("Validate returns %+v and %+v (%v), which differ from the built state", net, params, err)
	}
	events, err := ledger.NewOpeningEvents(built.Changes)
	if err != nil {
		t.Fatal(err)
	}
	c := &Chain{
		Net: built.Network, Params: built.Params, State: NewState(built.Changes), Time: old.Time + ledger.UnixTime(g.Predecessor.Outage),
		book: newBook(), spent: old.spent,
	}
	checkChanges(t, &State{}, built.Changes)
	c.book.govern.params = built.Params
	for i := range events.Len() {
		c.book.record(t, []ledger.Event{events.At(i)})
	}
	for key, owner := range old.book.govern.owners { // the genesis events omit former consensus keys
		c.book.govern.owners[key] = owner
	}
	c.check(t)
	return c
}

// checkSuccessor builds a successor network from the state of old, keeping a random subset of the members. It checks
// which state records are kept, changed and dropped.
func checkSuccessor(rt *rapid.T, t *testing.T, old *Chain) {
	outage := rapid.SampledFrom([]uint64{0, 5, 20, 30 * 24 * 3600}).Draw(rt, "outage")
	g := successorGenesis(t, old, outage)
	if g.Protocol > ledger.Protocol {
		return // the test has upgraded to a version that does not exist
	}
	for _, e := range old.State.Under("member/") {
		if m, _ := ledger.DecodeMember(e.Value); m.Status != ledger.MemberRemoved && rapid.Bool().Draw(rt, "survives") {
			g.Members = append(g.Members, successorMember(crypto.Address([]byte(e.Key)), m.Name))
		}
	}
	c := succeed(t, old, g)
	for _, prefix := range []string{
		"account/", "balance/", "asset/", "symbol/", "metadata/", "holder/",
		"allowance/", "allowances/", "deposit/", "choice/", "commitment/", "params", "protocol", "maxNewRecords",
	} {
		after := slices.DeleteFunc(c.State.Under(prefix), func(e Entry) bool { return e.Key == string(g.Members[0].Admin[:]) })
		if !slices.EqualFunc(old.State.Under(prefix), after, func(a, b Entry) bool { return a.Key == b.Key && bytes.Equal(a.Value, b.Value) }) {
			t.Fatalf("the records under %q changed", prefix)
		}
	}
	if !slices.EqualFunc(old.State.Under("hold/"), c.State.Under("hold/"), func(a, b Entry) bool {
		before, _ := ledger.DecodeHold(a.Value)
		after, _ := ledger.DecodeHold(b.Value)
		before.Expiry += ledger.UnixTime(outage)
		return a.Key == b.Key && before == after
	}) {
		t.Fatal("the holds are not the old holds, extended by the outage")
	}
	for _, e := range c.State.Under("member/") {
		m, _ := ledger.DecodeMember(e.Value)
		listed := slices.ContainsFunc(g.Members, func(m ledger.GenesisMember) bool { return string(m.Admin[:]) == e.Key })
		if listed && (m.Status != ledger.MemberActive || m.Power == 0) || !listed && (m.Status != ledger.MemberRemoved || m.Power != 0 || len(m.Nodes) > 0) {
			t.Fatalf("a member with listed=%t is %+v", listed, m)
		}
	}
	if left := slices.Concat(
		c.State.Under("growth/"),
		c.State.Under("holdSponsor/"),
		c.State.Under("placeholder/"),
		c.State.Under("punishment/"),
	); len(left) > 0 {
		t.Fatalf("these records were not dropped: %q", left)
	}
	c.ApplyAt(t, c.Time+ledger.MaxAllowanceTime)
	if left := slices.Concat(c.State.Under("hold/"), c.State.Under("commitment/"), c.State.Under("allowance/"), c.State.Under("due/")); len(left) > 0 {
		t.Fatalf("these records did not expire: %q", left)
	}
}

// predecessorChain returns a network with the members m0 to m2, of which m2 is removed. Member m1 has an open proposal,
// and sponsors the account "customer". That account is the payee of a hold.
func predecessorChain(t *testing.T) *Council {
	g := CouncilGenesis(1_000_000, 1_000_000, 1_000_000)
	g.Protocol = ledger.ProtocolAllowances
	c := NewCouncilOf(t, g)
	c.Pass(t, &ledger.RemoveMemberAction{Member: Address("m2")})
	codes := slices.Concat(
		c.Block(t, Sent{"m1", &ledger.AdmitAccount{Account: Address("customer")}}),
		c.Block(t, Sent{"stranger", &ledger.CreateHold{
			From:   Address("stranger"),
			To:     Address("customer"),
			Asset:  c.Asset("GOLD"),
			Amount: ledger.NewAmount(7),
			Expiry: c.Time + 100,
		}}))
	if !slices.Equal(codes, []ledger.Code{ledger.Applied, ledger.Applied}) {
		t.Fatal(codes)
	}
	c.Propose(t, "m1", &ledger.ResolutionAction{Text: "unfinished"})
	return c
}

func TestReadmittedAccountCanCaptureItsHoldOnASuccessorNetwork(t *testing.T) {
	old := predecessorChain(t)
	g := successorGenesis(t, old.Chain, 1000) // a 1,000-second outage, which outlasts the hold's original expiry
	g.Members = append(g.Members, successorMember(Address("m0"), "Member m0"))
	c := &Council{Chain: succeed(t, old.Chain, g), nonces: old.nonces}
	capture := c.Sign(t, "customer", &ledger.CaptureHold{Hold: old.Net.HoldID(Address("stranger"), 0, 0), Amount: ledger.NewAmount(7)})
	got := slices.Concat(Codes(c.Apply(t, capture)), c.Block(t, Sent{"m0", &ledger.AdmitAccount{Account: Address("customer")}}), Codes(c.Apply(t, capture)))
	if want := []ledger.Code{ledger.CodeSenderInactive, ledger.Applied, ledger.Applied}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if id := c.Propose(t, "m0", &ledger.ResolutionAction{Text: "again"}); id != 1 {
		t.Errorf("the first proposal has the number %d", id)
	}
}

// Nodes rebuild a successor network's initial state and events when they replay from genesis, so the hashes of both
// must never change.
func TestSuccessorNetworkGenesisHashesAreUnchanged(t *testing.T) {
	old := predecessorChain(t)
	built, err := successorGenesis(t, old.Chain, 1000).BuildFrom(sorted(old.State))
	if err != nil {
		t.Fatal(err)
	}
	list, err := ledger.NewOpeningEvents(built.Changes)
	if err != nil {
		t.Fatal(err)
	}
	var events []ledger.Event
	for i := range list.Len() {
		events = append(events, list.At(i))
	}
	got := fmt.Sprint(crypto.Keccak256(fmt.Appendf(nil, "%x", built.Changes)), ledger.BlockEventsDigest(events))
	if want := "0x174c8841116cc34f24f8cb56154ebc20f35ed613b7c538872a969395b5cd94ea " +
		"0x67c44531c6a062d67a5882a5daa08724cbdd3dccbd298ac7cde6d87b32424ee9"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestInvalidSuccessorNetworkGenesisIsRejected(t *testing.T) {
	old := predecessorChain(t)
	for want, spoil := range map[string]func(g *ledger.Genesis){
		"networkId: \"ledgertest\" belongs to an earlier": func(g *ledger.Genesis) { g.NetworkID = old.Net.ID },
		"belongs to the earlier network \"ledgertest\"":   func(g *ledger.Genesis) { g.ChainID = old.Net.ChainID },
		"belongs to the earlier network \"first\"": func(g *ledger.Genesis) {
			g.Predecessor.Earlier = []ledger.NetworkIDs{{NetworkID: "first", ChainID: g.ChainID}}
		},
		"install a newer release":     func(g *ledger.Genesis) { g.Predecessor.Format = "tallystick-successor-2" },
		"out of range":                func(g *ledger.Genesis) { g.Predecessor.Outage = 1 << 63 },
		"must be empty":               func(g *ledger.Genesis) { g.Balances = make([]ledger.GenesisBalance, 1) },
		"none has voting power":       func(g *ledger.Genesis) { g.Members = nil },
		"predecessor: does not match": func(g *ledger.Genesis) { g.Predecessor.NetworkID = "other" },
		"settlement: does not match":  func(g *ledger.Genesis) { g.Settlement = "GOLD" },
		"params: does not match":      func(g *ledger.Genesis) { g.Params.MaxNewAccounts++ },
		"protocol: does not match":    func(g *ledger.Genesis) { g.Protocol = 0 },
		"listed twice":                func(g *ledger.Genesis) { g.Members = append(g.Members, successorMember(Address("m0"), "Newcomer")) },
		"is odd":                      func(g *ledger.Genesis) { g.Members[0].Power++ },
		"has been used before":        func(g *ledger.Genesis) { g.Members[0].ConsensusKey = ConsensusKey("m1") },
		"was removed":                 func(g *ledger.Genesis) { g.Members[0].Admin = Address("m2") },
		"has a sponsor":               func(g *ledger.Genesis) { g.Members[0].Admin = Address("customer") },
		"is an asset":                 func(g *ledger.Genesis) { g.Members[0].Admin = old.Asset("GOLD") },
		"zero address":                func(g *ledger.Genesis) { g.Members[0].Admin = crypto.Address{} },
		"predecessor: is missing":     func(g *ledger.Genesis) { g.Predecessor = nil },
	} {
		g := successorGenesis(t, old.Chain, 0)
		spoil(g)
		if _, err := g.BuildFrom(sorted(old.State)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got the error %v, want %q", err, want)
		}
	}
	g := successorGenesis(t, old.Chain, 0)
	if _, err := g.Build(); err == nil {
		t.Error("Build accepted a successor, whose state it cannot know")
	}
	if _, err := g.BuildFrom(sorted(old.State).With([]ledger.Change{{Key: []byte("later/1"), Value: []byte{1}}})); err == nil {
		t.Error("a record of an unknown table was accepted")
	}
}
