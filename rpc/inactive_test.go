package rpc

import (
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

func (k *bank) propose(actions ...ledger.Action) {
	k.do(founder, &ledger.Propose{VotingPeriod: 3600, Actions: actions})
}

func TestAccountsOfAnInactiveMemberAreReportedAsInactive(t *testing.T) {
	k := newBankWithAllowances(t)
	h, one := k.unbound(), ledger.NewAmount(1)
	leg, hold := k.leg(alice, bob, 1, ""), k.hold(alice, bob, k.notary, 100)
	terms := ledger.Hold{From: alice, To: bob, Asset: leg.Asset, Amount: one, Expiry: genesisTime + 100}
	expect := func(reason string) {
		t.Helper()
		for _, method := range []string{"ledger_getAccount", "ledger_getAccountInfo"} {
			var now, then wire.Account
			h.result(t, &now, method, bob)
			h.result(t, &then, method, bob, 1)
			if now.Status != "active" || *now.CanAct != (reason == "") || now.InactiveReason != reason || then.CanAct != nil {
				t.Errorf("%s: want the reason %q, got %+v, and %+v at height 1", method, reason, now, then)
			}
		}
		var want []wire.InactivePayee
		if reason != "" {
			want = append(want, wire.InactivePayee{Account: bob, Reason: reason})
		}
		for _, op := range []ledger.Operation{
			transferOfLegs(leg, k.leg(alice, k.shop, 1, ""), leg), &ledger.TransferFrom{Legs: []ledger.Leg{leg}},
			&ledger.Settle{Legs: []ledger.Leg{leg}}, &ledger.Settle{Holds: []ledger.Hold{terms}}, new(ledger.CreateHold(terms)),
			&ledger.CaptureHold{Hold: hold, Amount: one}, &ledger.Issue{Asset: leg.Asset, To: bob, Amount: one},
			&ledger.IssueFor{Owner: alice, Asset: leg.Asset, To: bob, Amount: one},
			&ledger.Clawback{Asset: leg.Asset, From: alice, To: bob, Amount: one, Reason: 1},
		} {
			var s wire.Simulation
			h.result(t, &s, "ledger_simulate", k.body(k.notary, op))
			if s.InactivePayees == nil || !slices.Equal(s.InactivePayees, want) {
				t.Errorf("%T: want %v, got %+v", op, want, s)
			}
		}
	}
	expect("")
	k.propose(&ledger.AdmitMemberAction{Admin: bob, Name: "Bob"}, &ledger.SuspendMemberAction{Member: bob})
	expect(wire.MemberSuspended)
	k.propose(&ledger.RemoveMemberAction{Member: bob})
	expect(wire.MemberRemoved)
	k.do(founder, &ledger.AdmitAccount{Account: bob})
	expect("")
}

func TestGetProposalIncludesADryRunOnlyForPendingProposals(t *testing.T) {
	k := newBankWithAllowances(t)
	h := k.unbound()
	dryRun := func(id int) *wire.ProposalDryRun {
		var p wire.Proposal
		h.result(t, &p, "ledger_getProposal", id)
		return p.DryRun
	}
	k.propose(&ledger.AdmitMemberAction{Admin: bob, Name: "Bob"})
	upgrade := &ledger.ScheduleUpgradeAction{Version: 9, Height: uint64(ledger.LeastUpgradeHeight(k.node.Height() + 2)), Name: "-"}
	k.propose(&ledger.SuspendMemberAction{Member: bob}, upgrade)
	if ended, open := dryRun(1), dryRun(2); ended != nil || *open != (wire.ProposalDryRun{}) {
		t.Errorf("the ended proposal has %+v, and the open one %+v", ended, open)
	}
	k.node.commit(t)
	if got := dryRun(2); ledger.Code(got.Code) != ledger.CodeUpgradeHeight || got.Failed != 1 || got.Message == "" {
		t.Errorf("one block too late: %+v", got)
	}
	for _, method := range []string{"ledger_listProposals", "ledger_listOpenProposals"} {
		if got := string(h.call(t, method).Result); !strings.Contains(got, `"open"`) || strings.Contains(got, "dryRun") {
			t.Errorf("%s: %s", method, got)
		}
	}
}

func TestAllowanceToIssueAnAssetIsMarkedDormantWhenTheIssuerChanges(t *testing.T) {
	k := newBankWithAllowances(t)
	issuing := k.terms(k.shop, 5)
	issuing.Purpose = ledger.PurposeIssue
	k.do(alice, issuing)
	k.do(alice, k.terms(k.shop, 5))
	for _, issuer := range []crypto.Address{alice, k.notary} {
		if issuer != alice {
			k.do(alice, &ledger.ChangeIssuer{Asset: issuing.Asset, To: issuer})
		}
		list := askFor[wire.AllowancePage](k, k.shop, "ledger_listAllowances", wire.AllowanceFilter{Spender: &k.shop}).Items
		if len(list) != 2 || list[0].Dormant != (issuer != alice) || list[1].Dormant {
			t.Errorf("with the issuer %s: %+v", issuer, list)
		}
	}
}
