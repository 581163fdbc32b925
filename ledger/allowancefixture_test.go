package ledger_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// The start of every ledgertest chain is 08:00 UTC on 15 January 2027.
const (
	chainStart ledger.UnixTime = 1_800_000_000
	day                        = 24 * 3600
	inAYear                    = chainStart + 365*day
)

var (
	addr  = ledgertest.Address
	units = ledger.NewAmount

	goldAsset = goldenNet(discard{}).AssetAddress(crypto.Address{}, 1)
	bondAsset = goldenNet(discard{}).AssetAddress(crypto.Address{}, 2)
)

// scene is a test network with four members, m0 to m3. Member m0 sponsors the accounts alice, carol and dave, and m1
// sponsors bob. In most tests, alice grants an allowance to bob, who uses it to pay carol.
//
// The account "issuer" issues two assets. Alice and dave each have 10,000 GOLD. BOND is freezable, restricted to
// approved holders, and capped at 500 units. Alice has 100 BOND, and carol is also an approved holder.
type scene struct {
	*ledgertest.Council
	t testing.TB
}

func sceneGenesis(protocol uint64, powers ...uint64) *ledger.Genesis {
	g := ledgertest.CouncilGenesis(powers...)
	g.Protocol = protocol
	g.Accounts[0].Member = addr("m2") // account 0 is "issuer"
	for _, name := range []string{"alice", "carol", "dave"} {
		g.Accounts = append(g.Accounts, ledger.GenesisAccount{Address: addr(name), Member: addr("m0")})
	}
	g.Accounts = append(g.Accounts, ledger.GenesisAccount{Address: addr("bob"), Member: addr("m1")})
	g.Assets = append(g.Assets, ledger.GenesisAsset{
		Symbol: "BOND", Name: "Bond", Issuer: addr("issuer"), Cap: units(500), Flags: ledger.FlagFreezable | ledger.FlagRestricted,
	})
	g.Holders = []ledger.GenesisHolder{{Account: addr("alice"), Symbol: "BOND"}, {Account: addr("carol"), Symbol: "BOND"}}
	g.Balances = append(g.Balances,
		ledger.GenesisBalance{Account: addr("alice"), Symbol: "GOLD", Amount: units(10_000)},
		ledger.GenesisBalance{Account: addr("dave"), Symbol: "GOLD", Amount: units(10_000)},
		ledger.GenesisBalance{Account: addr("alice"), Symbol: "BOND", Amount: units(100)})
	return g
}

func newScene(t testing.TB) *scene { return sceneAt(t, ledger.ProtocolAllowances, equal(4)...) }

func sceneAt(t testing.TB, protocol uint64, powers ...uint64) *scene {
	return &scene{ledgertest.NewCouncilOf(t, sceneGenesis(protocol, powers...)), t}
}

// want applies op in its own block, sent by the named account. It checks the result code and returns the events.
func (s *scene) want(want ledger.Code, by string, op ledger.Operation) []ledger.Event {
	s.t.Helper()
	return s.wantAt(s.Time+1, want, by, op)
}

func (s *scene) wantAt(time ledger.UnixTime, want ledger.Code, by string, op ledger.Operation) []ledger.Event {
	s.t.Helper()
	result := s.ApplyAt(s.t, time, s.Sign(s.t, by, op)).Results[0]
	if result.Code != want {
		s.t.Fatalf("%s from %s at %d: %s, want %s", op.Kind(), by, time, result.Code, want)
	}
	return result.Events
}

// do applies an operation, and fails the test if the ledger refuses it.
func (s *scene) do(by string, op ledger.Operation) []ledger.Event {
	s.t.Helper()
	return s.want(ledger.Applied, by, op)
}

// sendSigned signs a transaction body with the named keys, applies it, and checks its result code.
func (s *scene) sendSigned(want ledger.Code, body ledger.Body, signers ...string) {
	s.t.Helper()
	var keys []*crypto.PrivateKey
	for _, name := range signers {
		keys = append(keys, ledgertest.Key(name))
	}
	tx, _ := ledger.Sign(s.Net, body, ledger.SchemeBodyHash, keys...)
	if got := s.Apply(s.t, tx).Results[0].Code; got != want {
		s.t.Fatalf("%s signed by %s: %s, want %s", body.Op.Kind(), signers, got, want)
	}
}

// try returns the result code that an operation would get in the next block, without changing the state.
func (s *scene) try(by string, op ledger.Operation) ledger.Code {
	s.t.Helper()
	account, _ := s.Account(s.t, addr(by))
	body := ledger.Body{Sender: addr(by), Nonce: ledger.Nonce(account.Window.Next), Op: op}
	result, err := ledger.SimulateBody(s.Net, s.Time+1, s.State, &body, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	return result.Code
}

// allowance returns the GOLD allowance from alice to bob, as of the last block.
func (s *scene) allowance() (ledger.Allowance, bool) {
	s.t.Helper()
	id := ledger.AllowanceID{Owner: addr("alice"), Spender: addr("bob"), Purpose: ledger.PurposePay, Asset: goldAsset}
	a, ok, err := ledger.ReadAllowance(s.State, id, s.Time)
	if err != nil {
		s.t.Fatal(err)
	}
	return a, ok
}

// wantRemaining checks the GOLD allowance from alice to bob, which must exist.
func (s *scene) wantRemaining(want uint64) ledger.Allowance {
	s.t.Helper()
	a, ok := s.allowance()
	if !ok || a.Remaining() != units(want) {
		s.t.Fatalf("the allowance is %+v (exists: %t), want %d remaining", a, ok, want)
	}
	return a
}

// wantRecords checks the number of state keys with a prefix.
func (s *scene) wantRecords(prefix string, want int) {
	s.t.Helper()
	if got := len(s.State.Under(prefix)); got != want {
		s.t.Errorf("%d records under %q, want %d", got, prefix, want)
	}
}

// wantEvents compares events with a space-separated list of event names. Events that end an allowance or a recovery
// include the reason, as in "allowanceEnded:expired".
func (s *scene) wantEvents(events []ledger.Event, want string) {
	s.t.Helper()
	var names []string
	for _, e := range events {
		name := e.Type.Name()
		if e.Type == ledger.EventAllowanceEnded || e.Type == ledger.EventRecoveryEnded {
			name += ":" + e.Symbol
		}
		names = append(names, name)
	}
	if got := strings.Join(names, " "); got != want {
		s.t.Errorf("the events are %q, want %q", got, want)
	}
}

// term is a functional option that modifies a GrantAllowance operation.
type term func(*ledger.GrantAllowance)

// granting returns an allowance grant with the given options applied. By default, bob may pay GOLD to anyone for a
// year.
func granting(amount uint64, terms ...term) *ledger.GrantAllowance {
	g := &ledger.GrantAllowance{Spender: addr("bob"), Purpose: ledger.PurposePay, Asset: goldAsset, Amount: units(amount), AnyPayee: true, Expiry: inAYear}
	for _, change := range terms {
		change(g)
	}
	return g
}

func monthly(g *ledger.GrantAllowance) { g.Monthly = true }
func ofBond(g *ledger.GrantAllowance)  { g.Asset = bondAsset }
func toIssue(g *ledger.GrantAllowance) { g.Purpose = ledger.PurposeIssue }
func toAdmit(g *ledger.GrantAllowance) { g.Purpose, g.Asset = ledger.PurposeAdmit, crypto.Address{} }

func every(seconds uint64) term { return func(g *ledger.GrantAllowance) { g.Period = seconds } }
func expiring(expiry ledger.UnixTime) term {
	return func(g *ledger.GrantAllowance) { g.Expiry = expiry }
}
func spentBy(name string) term { return func(g *ledger.GrantAllowance) { g.Spender = addr(name) } }

func onlyTo(names ...string) term {
	return func(g *ledger.GrantAllowance) {
		g.AnyPayee = false
		for _, name := range names {
			g.Payees = append(g.Payees, addr(name))
		}
		slices.SortFunc(g.Payees, crypto.Address.Compare)
	}
}

func goldLeg(from, to string, amount uint64) ledger.Leg {
	return ledger.Leg{From: addr(from), To: addr(to), Asset: goldAsset, Amount: units(amount)}
}

// debiting returns a transferFrom with one leg of GOLD from alice to carol for each amount.
func debiting(amounts ...uint64) *ledger.TransferFrom {
	op := new(ledger.TransferFrom)
	for _, amount := range amounts {
		op.Legs = append(op.Legs, goldLeg("alice", "carol", amount))
	}
	return op
}

func approving(amount uint64) *ledger.Approve {
	return &ledger.Approve{Asset: goldAsset, Spender: addr("bob"), Amount: units(amount)}
}

func revoking() *ledger.RevokeAllowance {
	return &ledger.RevokeAllowance{Spender: addr("bob"), Purpose: ledger.PurposePay, Asset: goldAsset}
}

// fillAllowances gives the owner MaxAllowances allowances, none of them to bob. The spenders are new accounts.
func (s *scene) fillAllowances(owner string, terms ...term) {
	s.t.Helper()
	var sent []ledgertest.Sent
	for i := range ledger.MaxAllowances {
		grant := granting(1, terms...)
		grant.Spender = crypto.Address{0xee, byte(i)}
		sent = append(sent, ledgertest.Sent{By: "m0", Op: &ledger.AdmitAccount{Account: grant.Spender}}, ledgertest.Sent{By: owner, Op: grant})
	}
	if codes := s.Block(s.t, sent...); slices.Max(codes) != ledger.Applied {
		s.t.Fatal(codes)
	}
}

// recovering returns a proposal to replace the keys of a member's admin account with the test key named "heir".
func recovering(member string) *ledger.ProposeRecovery {
	return &ledger.ProposeRecovery{Member: addr(member), Threshold: 1, Keys: []ledger.Key{{Address: addr("heir"), Weight: 1}}, VotingPeriod: 3600}
}

// lastProposal returns the highest proposal ID.
func (s *scene) lastProposal() ledger.ProposalID {
	s.t.Helper()
	id, err := ledger.ReadLastProposal(s.State)
	if err != nil {
		s.t.Fatal(err)
	}
	return id
}

// startRecovery passes a proposal to replace the admin keys of member m3, and returns the events of the deciding vote.
func (s *scene) startRecovery() []ledger.Event {
	s.t.Helper()
	s.do("m0", recovering("m3"))
	s.do("m1", casting(s.lastProposal(), ledger.ChoiceYes))
	return s.do("m2", casting(s.lastProposal(), ledger.ChoiceYes))
}

// recovery returns the pending admin key recovery of member m3, and whether there is one.
func (s *scene) recovery() (ledger.Recovery, bool) {
	s.t.Helper()
	r, ok, err := ledger.ReadRecovery(s.State, addr("m3"))
	if err != nil {
		s.t.Fatal(err)
	}
	return r, ok
}

// runUntil applies empty blocks up to the given time, and checks that they emit no events. Blocks are at most
// RecoveryHaltTime apart, because a longer gap counts as a chain halt and postpones a pending key recovery.
func (s *scene) runUntil(time ledger.UnixTime) {
	s.t.Helper()
	for s.Time < time {
		next := s.Time
		if r, pending := s.recovery(); pending {
			next = r.Checked
		}
		s.wantEvents(s.ApplyAt(s.t, min(next+ledger.RecoveryHaltTime, time)).Events, "")
	}
}

// scheduleUpgrade schedules an upgrade to protocol 3 for the next block.
func (s *scene) scheduleUpgrade() {
	s.t.Helper()
	height := s.Height + 10
	s.Pass(s.t, &ledger.ScheduleUpgradeAction{Version: ledger.ProtocolAllowances, Height: uint64(height), Name: "three"})
	for s.Height < height-1 {
		s.Wait(s.t, 1)
	}
}
