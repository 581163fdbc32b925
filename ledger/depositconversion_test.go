package ledger_test

import (
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

func TestEveryKindOfPaymentConvertsBetweenBanks(t *testing.T) {
	s := newBanks(t)
	s.wantEvents(s.do("alice", payingIn(s.a, "alice", "carol", 10)), "transfer")
	s.wantEvents(s.do("alice", payingIn(s.a, "alice", "bob", 300)), "paidOut reservesMoved paidIn")
	s.wantEvents(s.do("bob", payingIn(s.b, "bob", "alice", 100)), "paidOut reservesMoved paidIn") // a refund
	s.wantHas("alice", "DEPA", 4790)
	s.wantHas("bob", "DEPB", 200)
	s.wantHas("bob", "DEPA", 0)
	s.wantHas("bankA", "GOLD", 800)
	s.wantHas("bankB", "GOLD", 1200)

	s.do("alice", delegating(s.a, "bob", ledger.PurposePay, 50))
	s.wantEvents(s.do("bob", &ledger.TransferFrom{Legs: []ledger.Leg{legOf(s.a, "alice", "bob", 50)}}), "allowanceUsed paidOut reservesMoved paidIn allowanceEnded:exhausted")

	call := ledgertest.EthereumInner(s.Net, ledger.EnvelopeDynamicFee, 1, addr("erin"), s.a, units(7))
	tx, _ := ledger.Decode(s.Net, ledgertest.EthereumRaw(s.Net, ledgertest.Key("carol"), call))
	s.wantEvents(s.Apply(t, tx).Results[0].Events, "paidOut reservesMoved paidIn")
	s.wantHas("erin", "DEPB", 7)

	// Delivery versus payment: bob sells COIN to alice.
	s.do("issuer", issuing(s.Asset("COIN"), "bob", 1))
	s.together(ledger.Applied, &ledger.Settle{Legs: []ledger.Leg{legOf(s.Asset("COIN"), "bob", "alice", 1), legOf(s.a, "alice", "bob", 20)}}, "alice", "bob")
	s.wantHas("bob", "DEPB", 270)
}

func TestEachControlOfEitherBankRefusesAConversion(t *testing.T) {
	freeze := func(by string, asset func(*banks) crypto.Address, account string) func(*banks) {
		return func(s *banks) { s.do(by, &ledger.FreezeHolder{Asset: asset(s), Account: addr(account)}) }
	}
	a, b := func(s *banks) crypto.Address { return s.a }, func(s *banks) crypto.Address { return s.b }
	for name, c := range map[string]struct {
		prepare func(*banks)
		want    ledger.Code
	}{
		"no liquidity":         {func(s *banks) { s.do("bankA", payingGold("bankA", "m0", 901)) }, ledger.CodeBankCannotSettle},
		"paying issuer frozen": {func(s *banks) { s.do("m0", &ledger.FreezeAccount{Account: addr("bankA")}) }, ledger.CodeBankCannotSettle},
		"settlement paused":    {func(s *banks) { s.do("issuer", &ledger.PauseAsset{Asset: goldAsset}) }, ledger.CodeBankCannotSettle},
		"paying asset paused":  {func(s *banks) { s.do("bankA", &ledger.PauseAsset{Asset: s.a}) }, ledger.CodeAssetPaused},
		"target paused":        {func(s *banks) { s.do("bankB", &ledger.PauseAsset{Asset: s.b}) }, ledger.CodeBankCannotReceive},
		"target retired":       {func(s *banks) { s.do("bankB", &ledger.RetireAsset{Asset: s.b}) }, ledger.CodeBankCannotReceive},
		"target's supply is full": {func(s *banks) {
			s.do("bankB", &ledger.Issue{Asset: s.b, To: addr("erin"), Amount: ledger.MaxAmount})
		}, ledger.CodeBankCannotReceive},
		"target issuer frozen": {func(s *banks) { s.do("m1", &ledger.FreezeAccount{Account: addr("bankB")}) }, ledger.CodeBankCannotReceive},
		"payee's bank stopped": {func(s *banks) { s.Pass(s.t, &ledger.SuspendMemberAction{Member: addr("m1")}) }, ledger.CodeBankCannotReceive},
		"A freezes the payer":  {freeze("bankA", a, "alice"), ledger.CodeSourceFrozen},
		"B freezes the payer":  {freeze("bankB", b, "alice"), ledger.CodeSourceFrozen},
		"A freezes the payee":  {freeze("bankA", a, "bob"), ledger.CodeRecipientFrozen},
		"B freezes the payee":  {freeze("bankB", b, "bob"), ledger.CodeRecipientFrozen},
		"payer's amount frozen": {func(s *banks) {
			s.do("bankA", &ledger.FreezeBalance{Asset: s.a, Account: addr("alice"), Amount: units(4901)})
		}, ledger.CodeBalanceFrozen},
	} {
		t.Run(name, func(t *testing.T) {
			s := newBanks(t)
			c.prepare(s)
			s.want(c.want, "alice", payingIn(s.a, "alice", "bob", 100))
			s.wantHas("alice", "DEPA", 5000)
			s.wantHas("bankB", "GOLD", 1000)
		})
	}
	s := newBanks(t)
	s.want(ledger.CodeRecipientNotApproved, "alice", payingIn(s.a, "alice", "frank", 1)) // frank has no bank
	s.want(ledger.CodeRecipientNotApproved, "bankA", issuing(s.a, "bob", 1))
	s.do("bankB", &ledger.RevokeHolder{Asset: s.b, Account: addr("bob")})
	s.want(ledger.CodeRecipientNotApproved, "alice", payingIn(s.a, "alice", "bob", 1))
}

func TestOnlyThePayeeChoosesItsBank(t *testing.T) {
	s := newBanks(t)
	x := s.newDeposit("m3", "frank", "DEPX")

	// Admitting and approving an address does not attract its payments.
	s.do("m3", &ledger.AdmitAccount{Account: addr("shop")})
	s.do("frank", &ledger.ApproveHolder{Asset: x, Account: addr("shop")})
	s.want(ledger.CodeRecipientNotApproved, "alice", payingIn(s.a, "alice", "shop", 10))
	s.want(ledger.CodeRecipientNotApproved, "shop", choosing(s.b))
	s.join("bankB", s.b, "shop")
	s.do("alice", payingIn(s.a, "alice", "shop", 10))
	s.wantHas("shop", "DEPB", 10)

	// A customer changes its bank, and moves its balance by paying itself.
	s.join("bankA", s.a, "shop")
	s.do("shop", payingIn(s.b, "shop", "shop", 10))
	s.wantHas("shop", "DEPA", 10)

	// Without a choice, an account receives the paid asset if it is an approved holder.
	s.do("bankA", &ledger.ApproveHolder{Asset: s.a, Account: addr("frank")})
	s.wantEvents(s.do("alice", payingIn(s.a, "alice", "frank", 10)), "transfer")
}

// Each payment fits the reserve when it is admitted. The block is valid, and refuses the second.
func TestPaymentsInOneBlockCompeteForTheReserve(t *testing.T) {
	s := newBanks(t)
	s.do("bankA", issuing(s.a, "dave", 600))
	first, second := payingIn(s.a, "alice", "bob", 600), payingIn(s.a, "dave", "bob", 600)
	if s.try("alice", first) != ledger.Applied || s.try("dave", second) != ledger.Applied {
		t.Fatal("a simulation fails")
	}
	codes := s.Block(t, ledgertest.Sent{By: "alice", Op: first}, ledgertest.Sent{By: "dave", Op: second})
	if !slices.Equal(codes, []ledger.Code{ledger.Applied, ledger.CodeBankCannotSettle}) {
		t.Fatal(codes)
	}
}

func TestConversionsObeyTheReserveAssetsControls(t *testing.T) {
	s := &banks{scene: bankScene(t, ledger.ProtocolDeposits)}
	for _, b := range [][4]string{{"m0", "bankA", "DEPA", "alice"}, {"m1", "bankB", "DEPB", "bob"}} {
		s.together(ledger.Applied, &ledger.CreateDeposit{Symbol: b[2], Name: b[2], ReserveAsset: bondAsset, Member: addr(b[0])}, b[1], b[0])
		s.do(b[1], &ledger.ApproveHolder{Asset: s.Asset(b[2]), Account: addr(b[3])})
		s.do(b[3], &ledger.ChooseDeposit{Asset: s.Asset(b[2])})
	}
	s.a = s.Asset("DEPA")
	s.do("bankA", issuing(s.a, "alice", 100))
	s.do("issuer", &ledger.ApproveHolder{Asset: bondAsset, Account: addr("bankA")})
	s.do("issuer", issuing(bondAsset, "bankA", 100))
	s.want(ledger.CodeBankCannotReceive, "alice", payingIn(s.a, "alice", "bob", 10))
	s.do("issuer", &ledger.ApproveHolder{Asset: bondAsset, Account: addr("bankB")})
	s.do("issuer", &ledger.FreezeBalance{Asset: bondAsset, Account: addr("bankA"), Amount: units(91)})
	s.want(ledger.CodeBankCannotSettle, "alice", payingIn(s.a, "alice", "bob", 10))
	s.do("alice", payingIn(s.a, "alice", "bob", 8))
	s.do("issuer", &ledger.FreezeHolder{Asset: bondAsset, Account: addr("bankA")})
	s.want(ledger.CodeBankCannotSettle, "alice", payingIn(s.a, "alice", "bob", 1))
}

// A wallet signs the choice as typed data before its account exists, and the bank's online key does the rest.
func TestOnboardingNeedsOneSignatureFromTheCustomer(t *testing.T) {
	s := newBanks(t)
	choice, _ := ledger.Sign(s.Net, ledger.Body{Sender: addr("new"), ValidUntil: s.Time + 60, Op: choosing(s.b)}, ledger.SchemeTypedData, ledgertest.Key("new"))
	s.do("m1", &ledger.GrantAllowance{Spender: addr("onlineB"), Purpose: ledger.PurposeAdmit, Amount: units(9), AnyPayee: true, Expiry: inAYear})
	s.do("bankB", delegating(s.b, "onlineB", ledger.PurposeApprove, 9))
	before := s.Growth(t, addr("m1")).Records
	s.Block(t,
		ledgertest.Sent{By: "onlineB", Op: &ledger.AdmitFor{Owner: addr("m1"), Account: addr("new")}},
		ledgertest.Sent{By: "onlineB", Op: &ledger.ApproveHolder{Asset: s.b, Account: addr("new")}})
	s.wantEvents(s.Apply(t, choice).Results[0].Events, "depositChosen")
	s.wantUsed("m1", before+4)
	s.do("alice", payingIn(s.a, "alice", "new", 1))
}
