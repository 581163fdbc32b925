package ledger_test

import (
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// banks is a scene in which GOLD is the reserve asset of two deposit assets. Member m0 has DEPA, whose issuer is
// bankA, and m1 has DEPB, whose issuer is bankB. Each issuer has 1,000 GOLD. Alice, carol and dave have chosen DEPA, and
// bob and erin DEPB. Alice has 5,000 DEPA.
type banks struct {
	*scene
	a, b crypto.Address
}

func bankScene(t testing.TB, protocol uint64) *scene {
	s := sceneAt(t, protocol, equal(4)...)
	for _, account := range [][2]string{{"m0", "bankA"}, {"m0", "onlineA"}, {"m1", "bankB"}, {"m1", "onlineB"}, {"m1", "erin"}, {"m3", "frank"}} {
		s.do(account[0], &ledger.AdmitAccount{Account: addr(account[1])})
	}
	s.do("issuer", issuing(goldAsset, "bankA", 1000))
	s.do("issuer", issuing(goldAsset, "bankB", 1000))
	return s
}

func newBanks(t testing.TB) *banks {
	s := &banks{scene: bankScene(t, ledger.ProtocolDeposits)}
	s.a = s.newDeposit("m0", "bankA", "DEPA")
	s.b = s.newDeposit("m1", "bankB", "DEPB")
	s.join("bankA", s.a, "alice", "carol", "dave", "bankA")
	s.join("bankB", s.b, "bob", "erin")
	s.do("bankA", issuing(s.a, "alice", 5000))
	return s
}

func depositOf(member, symbol string) *ledger.CreateDeposit {
	return &ledger.CreateDeposit{Symbol: symbol, Name: symbol, ReserveAsset: goldAsset, Member: addr(member)}
}

func choosing(asset crypto.Address) *ledger.ChooseDeposit {
	return &ledger.ChooseDeposit{Asset: asset}
}

func (s *scene) newDeposit(member, issuer, symbol string) crypto.Address {
	s.t.Helper()
	s.together(ledger.Applied, depositOf(member, symbol), issuer, member)
	return s.Asset(symbol)
}

// join approves accounts as holders of a deposit asset, which they then choose.
func (s *scene) join(issuer string, asset crypto.Address, accounts ...string) {
	s.t.Helper()
	for _, account := range accounts {
		s.do(issuer, &ledger.ApproveHolder{Asset: asset, Account: addr(account)})
		s.do(account, choosing(asset))
	}
}

// together applies an operation that all of the accounts sign, and that the first one sends.
func (s *scene) together(want ledger.Code, op ledger.Operation, signers ...string) {
	s.t.Helper()
	body := s.Sign(s.t, signers[0], op).Body
	body.ValidUntil = s.Time + 10
	s.sendSigned(want, body, signers...)
}

func issuing(asset crypto.Address, to string, amount uint64) *ledger.Issue {
	return &ledger.Issue{Asset: asset, To: addr(to), Amount: units(amount)}
}

func legOf(asset crypto.Address, from, to string, amount uint64) ledger.Leg {
	return ledger.Leg{From: addr(from), To: addr(to), Asset: asset, Amount: units(amount), Reference: "INV-1"}
}

func payingIn(asset crypto.Address, from, to string, amount uint64) *ledger.Transfer {
	return &ledger.Transfer{Legs: []ledger.Leg{legOf(asset, from, to, amount)}}
}

func delegating(asset crypto.Address, spender string, purpose ledger.Purpose, amount uint64) *ledger.GrantAllowance {
	return &ledger.GrantAllowance{Spender: addr(spender), Purpose: purpose, Asset: asset, Amount: units(amount), AnyPayee: true, Expiry: inAYear}
}

func (s *scene) wantHas(account, symbol string, want uint64) {
	s.t.Helper()
	if got := s.Balance(s.t, addr(account), symbol); got != units(want) {
		s.t.Fatalf("%s has %s %s, want %d", account, got, symbol, want)
	}
}

func (s *banks) holdFor(payee string, arbiter crypto.Address, amount uint64) crypto.Address {
	s.t.Helper()
	return s.do("alice", &ledger.CreateHold{From: addr("alice"), To: addr(payee), Arbiter: arbiter, Asset: s.a, Amount: units(amount), Expiry: inAYear})[0].Other
}

func (s *scene) sorted() (state ledger.SortedState) {
	for _, e := range s.State.Under("") {
		state = append(state, ledger.Change{Key: []byte(e.Key), Value: e.Value})
	}
	return state
}

func (s *scene) openingEvents() (events []ledger.Event) {
	s.t.Helper()
	list, err := ledger.NewOpeningEvents(s.sorted())
	if err != nil {
		s.t.Fatal(err)
	}
	for i := range list.Len() {
		events = append(events, list.At(i))
	}
	return events
}

// depositCodes are the result codes that the tests of deposit assets produce.
var depositCodes = []ledger.Code{
	ledger.CodeReserveIsDeposit, ledger.CodeNotDeposit, ledger.CodeDepositIssuer, ledger.CodeBankCannotReceive, ledger.CodeBankCannotSettle,
	ledger.CodeIssuerIsAdmin,
}
