package ledger_test

import (
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

func TestHoldBetweenBanksCommitsReservesUntilItEnds(t *testing.T) {
	s := newBanks(t)
	s.holdFor("carol", crypto.Address{}, 3000) // within the bank, so it commits nothing
	hold := s.holdFor("bob", crypto.Address{}, 600)
	s.want(ledger.CodeBankCannotSettle, "alice", payingIn(s.a, "alice", "erin", 401))
	s.want(ledger.CodeBankCannotSettle, "alice", &ledger.CreateHold{From: addr("alice"), To: addr("erin"), Asset: s.a, Amount: units(401), Expiry: inAYear})
	s.do("alice", payingIn(s.a, "alice", "erin", 400))

	// A capture needs no budget.
	s.Pass(t, limiting(1))
	s.exhaust("m1")
	events := s.do("bob", &ledger.CaptureHold{Hold: hold, Amount: units(500)})
	if s.wantEvents(events, "holdPaidOut reservesMoved paidIn"); events[2].Other != hold || events[2].Account != addr("alice") {
		t.Fatalf("the credit is %+v", events[2])
	}
	s.wantHas("bob", "DEPB", 500)
	s.want(ledger.CodeBankCannotSettle, "alice", payingIn(s.a, "alice", "erin", 1))
	s.do("bob", &ledger.ReleaseHold{Hold: hold})
	s.do("alice", payingIn(s.a, "alice", "erin", 100))
	s.wantRecords("commitment/", 0)
}

// An exchange under an arbiter: the held deposit converts in the same transaction that delivers the other asset.
func TestCaptureConvertsWithinASettlement(t *testing.T) {
	s := newBanks(t)
	coin := s.Asset("COIN")
	s.do("issuer", issuing(coin, "bob", 1))
	hold := s.holdFor("bob", addr("dave"), 1000)
	exchange := &ledger.Settle{Captures: []ledger.Capture{{Hold: hold, By: addr("dave"), Amount: units(1000)}}, Legs: []ledger.Leg{legOf(coin, "bob", "alice", 1)}}
	s.together(ledger.Applied, exchange, "dave", "bob")
	s.wantHas("bob", "DEPB", 1000)
	s.wantHas("bankA", "GOLD", 0)
	s.wantRecords("commitment/", 0)
}

func TestSuccessorNetworkKeepsACommittedHoldAndItsReserves(t *testing.T) {
	s := newBanks(t)
	hold := s.holdFor("bob", crypto.Address{}, 1000)
	g := &ledger.Genesis{
		Protocol: ledger.ProtocolDeposits, NetworkID: "successor", ChainID: ledger.DeriveChainID("successor"), Settlement: "COIN",
		Params: ledger.NewGenesisParams(s.Params), Members: sceneGenesis(ledger.ProtocolDeposits, equal(4)...).Members,
		Predecessor: &ledger.Predecessor{
			Format: ledger.SuccessorFormat, NetworkIDs: ledger.NetworkIDs{NetworkID: s.Net.ID, ChainID: s.Net.ChainID}, Height: 1,
			BlockTime: s.Time, Settlement: s.Net.Settlement, SettlementDecimals: s.Net.SettlementDecimals,
		},
	}
	for i := range g.Members {
		g.Members[i].ConsensusKey = ledgertest.ConsensusKey("successor of " + g.Members[i].Name)
	}
	built, err := g.BuildFrom(s.sorted())
	if err != nil {
		t.Fatal(err)
	}
	run := func(by string, op ledger.Operation) ledger.TxResult {
		account, _ := s.Account(t, addr(by))
		body := ledger.Body{Sender: addr(by), Nonce: account.Window.Next, Op: op}
		result, err := ledger.SimulateBody(built.Network, s.Time+1, ledgertest.NewState(built.Changes), &body, nil)
		if err != nil {
			t.Fatal(err)
		}
		return result
	}
	if r := run("alice", payingIn(s.a, "alice", "erin", 1)); r.Code != ledger.CodeBankCannotSettle {
		t.Fatalf("the payment gives %+v", r)
	}
	if r := run("bob", &ledger.CaptureHold{Hold: hold, Amount: units(1000)}); len(r.Events) != 3 || r.Events[2].Asset != s.b {
		t.Fatalf("the capture gives %+v", r)
	}
}

func TestBankCanReleaseAHoldThatLocksItsReserve(t *testing.T) {
	s := newBanks(t)
	s.do("bankA", issuing(s.a, "carol", 10))
	hold := s.holdFor("bob", crypto.Address{}, 1000)
	s.want(ledger.CodeBankCannotSettle, "carol", payingIn(s.a, "carol", "erin", 1))
	s.do("bankA", &ledger.FreezeHolder{Asset: s.a, Account: addr("alice")})
	s.do("bankA", &ledger.ReleaseHold{Hold: hold})
	s.do("carol", payingIn(s.a, "carol", "erin", 1))
}

func TestCaptureFollowsThePayeesCurrentChoice(t *testing.T) {
	for name, spoil := range map[string]func(*banks){
		"a thief chooses": func(s *banks) {
			s.do("m3", &ledger.AdmitAccount{Account: addr("thief")})
			s.join("thief", s.newDeposit("m3", "thief", "DEPX"), "bob")
		},
		"the bank retires": func(s *banks) { s.do("bankB", &ledger.RetireAsset{Asset: s.b}) },
		"the bank is removed": func(s *banks) {
			s.Pass(s.t, &ledger.RemoveMemberAction{Member: addr("m1")})
			s.do("m3", &ledger.AdmitAccount{Account: addr("bob")})
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newBanks(t)
			before := s.holdFor("bob", addr("dave"), 600)
			spoil(s)
			s.join("frank", s.newDeposit("m3", "frank", "DEPC"), "bob")
			s.wantEvents(s.do("dave", &ledger.CaptureHold{Hold: before, Amount: units(500)}), "holdPaidOut reservesMoved paidIn")
			s.wantHas("bob", "DEPC", 500)

			// A payee that joins the payer's bank needs no reserves, and the commitment still ends.
			s.join("bankA", s.a, "bob")
			s.wantEvents(s.do("dave", &ledger.CaptureHold{Hold: before, Amount: units(100)}), "holdCaptured")
			s.wantRecords("commitment/", 0)
		})
	}
}

func TestOnlyCommittedHoldsUseCommittedReserves(t *testing.T) {
	s := newBanks(t)
	inside, across := s.holdFor("carol", crypto.Address{}, 1000), s.holdFor("bob", crypto.Address{}, 900)
	s.join("bankB", s.b, "carol")
	s.want(ledger.CodeBankCannotSettle, "carol", &ledger.CaptureHold{Hold: inside, Amount: units(101)})
	s.do("carol", &ledger.CaptureHold{Hold: inside, Amount: units(100)})
	s.do("bob", &ledger.CaptureHold{Hold: across, Amount: units(900)})
	s.wantHas("bankA", "GOLD", 0)
}

func TestCommittedHoldCanBeCapturedAfterControlsAreLifted(t *testing.T) {
	s := newBanks(t)
	hold := s.holdFor("bob", addr("dave"), 1000)
	capture := &ledger.CaptureHold{Hold: hold, Amount: units(1000)}
	s.want(ledger.CodeAccountHasHolds, "m1", &ledger.CloseAccount{Account: addr("bob")})
	s.want(ledger.CodeAssetHasHolds, "bankA", &ledger.RetireAsset{Asset: s.a})
	s.want(ledger.CodeInsufficientBalance, "bankA", &ledger.Clawback{Asset: s.a, From: addr("alice"), To: addr("bankA"), Amount: units(4001), Reason: 1})
	s.do("bankB", &ledger.PauseAsset{Asset: s.b})
	s.want(ledger.CodeBankCannotReceive, "dave", capture)
	s.do("bankB", &ledger.ResumeAsset{Asset: s.b})
	s.Pass(t, &ledger.SuspendMemberAction{Member: addr("m1")})
	s.want(ledger.CodeBankCannotReceive, "dave", capture)
	s.Pass(t, &ledger.ReinstateMemberAction{Member: addr("m1")})
	s.do("bankA", payingGold("bankA", "m0", 1))
	s.want(ledger.CodeBankCannotSettle, "dave", capture)
	s.do("issuer", issuing(goldAsset, "bankA", 1))
	s.do("dave", capture)
}

// The choices no longer show which holds are committed, because both payees have changed their banks.
func TestOpeningEventsNameTheDepositsChoicesAndCommittedHolds(t *testing.T) {
	s := newBanks(t)
	s.holdFor("carol", crypto.Address{}, 10)
	committed := s.holdFor("bob", addr("dave"), 10)
	s.join("bankA", s.a, "bob")
	s.join("bankB", s.b, "carol")
	byType := map[ledger.EventType][]ledger.Event{}
	for _, e := range s.openingEvents() {
		if e.Type == ledger.EventHoldCommitted && len(byType[ledger.EventHoldCreated]) != 2 {
			t.Error("holdCommitted precedes a holdCreated")
		}
		byType[e.Type] = append(byType[e.Type], e)
	}
	want := ledger.Event{Type: ledger.EventHoldCommitted, Other: committed, From: addr("alice"), To: addr("bob"), Account: addr("dave"), Asset: s.a}
	if got := byType[ledger.EventHoldCommitted]; !slices.Equal(got, []ledger.Event{want}) {
		t.Errorf("the commitments are %+v, want %+v", got, want)
	}
	if deposits, choices := len(byType[ledger.EventDepositCreated]), len(byType[ledger.EventDepositChosen]); deposits != 2 || choices != 6 {
		t.Errorf("there are %d deposit assets and %d choices, want 2 and 6", deposits, choices)
	}

	s.State.Write([]ledger.Change{{Key: ledger.KeyHold(committed)}})
	if _, err := ledger.NewOpeningEvents(s.sorted()); err == nil {
		t.Error("a commitment without its hold was accepted")
	}
}
