package ledger_test

import (
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

func TestOnlyAMembersSponsoredAccountCreatesOneDepositAsset(t *testing.T) {
	s := newBanks(t)
	s.want(ledger.CodeUnauthorized, "frank", depositOf("m3", "DEPC"))
	s.together(ledger.CodeNotOwnAccount, depositOf("bob", "DEPC"), "frank", "bob")
	s.want(ledger.CodeNotOwnAccount, "frank", depositOf("frank", "DEPC"))
	s.want(ledger.CodeUnsupportedFlags, "frank", &ledger.CreateAsset{Symbol: "FAKE", Name: "Fake", Flags: ledger.FlagDeposit})
	s.together(ledger.CodeReserveIsDeposit, &ledger.CreateDeposit{Symbol: "TIER", Name: "Tier", ReserveAsset: s.a, Member: addr("m3")}, "frank", "m3")
	s.together(ledger.CodeDepositIssuer, depositOf("m1", "DEPB2"), "bankB", "m1")

	// Another asset of the same issuer is not a deposit asset.
	s.do("bankB", &ledger.CreateAsset{Symbol: "POINTS", Name: "Points"})
	s.want(ledger.CodeNotDeposit, "bob", choosing(s.Asset("POINTS")))

	// A bank that settles in another asset cannot pay these banks.
	s.do("m3", &ledger.CreateAsset{Symbol: "JUNK", Name: "Junk"})
	s.together(ledger.Applied, &ledger.CreateDeposit{Symbol: "DEPJ", Name: "Junk deposit", ReserveAsset: s.Asset("JUNK"), Member: addr("m3")}, "frank", "m3")
	s.do("frank", issuing(s.Asset("DEPJ"), "frank", 100))
	s.want(ledger.CodeRecipientNotApproved, "frank", payingIn(s.Asset("DEPJ"), "frank", "bob", 100))
}

func TestDepositIssuerCannotBeReplacedOrClosed(t *testing.T) {
	s := newBanks(t)
	s.together(ledger.CodeDepositIssuer, &ledger.ChangeIssuer{Asset: s.a, To: addr("dave")}, "bankA", "dave")
	s.do("alice", payingIn(s.a, "alice", "bob", 1000))
	s.want(ledger.CodeDepositIssuer, "m0", &ledger.CloseAccount{Account: addr("bankA")})
}

func TestDepositAssetStopsConvertingWhenItsMemberIsRemoved(t *testing.T) {
	s := newBanks(t)
	s.do("alice", payingIn(s.a, "alice", "bob", 300))
	hold := s.holdFor("bob", addr("dave"), 100)
	s.Pass(t, &ledger.RemoveMemberAction{Member: addr("m1")})
	x := s.newDeposit("m3", "frank", "DEPX")
	s.do("m3", &ledger.AdmitAccount{Account: addr("bob")})
	s.do("m3", &ledger.AdmitAccount{Account: addr("bankB")})
	s.do("frank", &ledger.ApproveHolder{Asset: x, Account: addr("bob")})
	s.want(ledger.CodeBankCannotReceive, "dave", &ledger.CaptureHold{Hold: hold, Amount: units(100)})
	s.want(ledger.CodeBankCannotReceive, "alice", payingIn(s.a, "alice", "bob", 1))
	s.want(ledger.CodeBankCannotSettle, "bob", payingIn(s.b, "bob", "alice", 300))

	// The issuer's keys can still wind the bank down.
	s.do("bankB", &ledger.Clawback{Asset: s.b, From: addr("bob"), To: addr("bankB"), Amount: units(300), Reason: 1})
	s.do("bankB", payingGold("bankB", "bob", 300))
	s.do("dave", &ledger.ReleaseHold{Hold: hold})
	s.wantHas("alice", "DEPA", 4700)
}

func TestDepositsAndDelegationStartAtTheUpgradeHeight(t *testing.T) {
	s := bankScene(t, ledger.ProtocolGrowthLimit)
	create, grant := s.SignTogether(t, depositOf("m0", "DEPA"), "bankA", "m0"), s.Sign(t, "issuer", delegating(goldAsset, "bob", ledger.PurposeRedeem, 1))
	results := s.Apply(t, create, grant).Results
	if results[0].Code != ledger.CodeMalformed || results[1].Code != ledger.CodeInvalidField || results[1].BodyHash != (crypto.Hash{}) {
		t.Fatalf("protocol 4 gives %+v", results)
	}
	height := s.Height + 6
	s.Pass(t, &ledger.ScheduleUpgradeAction{Version: ledger.ProtocolDeposits, Height: uint64(height), Name: "five"})
	for s.Height < height-1 {
		s.Wait(t, 1)
	}
	if codes := ledgertest.Codes(s.Apply(t, create, grant)); codes[0] != ledger.Applied || codes[1] != ledger.Applied {
		t.Fatalf("protocol 5 gives %v", codes)
	}
}

// Depositors leave a removed bank through another bank, which takes the reserve and issues their balances.
func TestRemovedBankCanBeWoundDown(t *testing.T) {
	s := newBanks(t)
	s.do("alice", payingIn(s.a, "alice", "bob", 300))
	s.Pass(t, &ledger.RemoveMemberAction{Member: addr("m1")})
	s.do("m0", &ledger.AdmitAccount{Account: addr("bankB")})
	s.do("m0", &ledger.AdmitAccount{Account: addr("bob")})
	s.join("bankA", s.a, "bob")
	s.do("bankB", &ledger.Clawback{Asset: s.b, From: addr("bob"), To: addr("bankB"), Amount: units(300), Reason: 1})
	s.do("bankB", &ledger.Redeem{Asset: s.b, From: addr("bankB"), Amount: units(300)})
	s.do("bankB", payingGold("bankB", "bankA", 1300))
	s.do("bankA", issuing(s.a, "bob", 300))
	s.do("m0", &ledger.CloseAccount{Account: addr("bankB")})
}
