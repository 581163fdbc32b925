package ledger_test

import (
	"encoding/json"
	"reflect"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

const completion = "authorityChanged recoveryEnded:completed"

func TestKeyRecoveryTakesSevenDaysAndChangesOnlyTheKeys(t *testing.T) {
	s := newScene(t)
	s.do("alice", &ledger.Transfer{Legs: []ledger.Leg{goldLeg("alice", "m3", 50)}})
	s.do("m3", &ledger.AdmitAccount{Account: addr("customer")})
	s.do("m3", granting(9))
	s.do("m3", granting(9, toAdmit))
	s.do("alice", granting(9, spentBy("m3")))
	s.wantEvents(s.startRecovery(), "voteCast recoveryStarted proposalEnded")
	effect, member := s.Time+7*day, s.Member(t, "m3")
	payment := ledger.Body{Sender: addr("m3"), Nonce: 100, Op: &ledger.Transfer{Legs: []ledger.Leg{goldLeg("m3", "customer", 50)}}}
	s.runUntil(effect - 2)
	s.sendSigned(ledger.CodeUnauthorized, payment, "heir")

	result := s.Apply(t, s.Sign(t, "m3", new(ledger.CancelRecovery)))
	s.wantEvents(result.Events, "authorityChanged allowanceEnded:recovered allowanceEnded:recovered recoveryEnded:completed")
	if got := result.Results[0].Code; got != ledger.CodeUnauthorized {
		t.Errorf("a cancellation by the old key in the completing block: %s", got)
	}
	s.wantRecords("recovery/", 0)
	s.sendSigned(ledger.Applied, payment, "heir")
	s.sendSigned(ledger.Applied, ledger.Body{Sender: addr("m3"), Nonce: 101, Op: debiting(9)}, "heir")
	s.wantRecords("due/", 0)
	if customer, _ := s.Account(t, addr("customer")); customer.Member != addr("m3") || !reflect.DeepEqual(s.Member(t, "m3"), member) {
		t.Errorf("the member is %+v, and its customer %+v", s.Member(t, "m3"), customer)
	}
}

func TestKeyRecoveryNeedsTheHighestVotingThreshold(t *testing.T) {
	s := newScene(t)
	s.do("m0", recovering("m3"))
	s.wantEvents(s.do("m1", casting(1, ledger.ChoiceYes)), "voteCast")
	s.do("m0", &ledger.WithdrawProposal{Proposal: 1})

	s.Pass(t, needing("pauseAsset", 3, 4))
	s.wantEvents(s.startRecovery(), "voteCast")
	s.wantEvents(s.do("m3", casting(s.lastProposal(), ledger.ChoiceYes)), "voteCast recoveryStarted proposalEnded")
}

func TestOnlyMembersCanProposeOrCancelAKeyRecovery(t *testing.T) {
	s := newScene(t)
	s.want(ledger.CodeNotMember, "alice", recovering("m3"))
	s.startRecovery()
	s.want(ledger.CodeNotMember, "alice", new(ledger.CancelRecovery))
	s.want(ledger.CodeNoRecovery, "m0", new(ledger.CancelRecovery))
	// The members cannot freeze the admin account of m3, which would stop it from cancelling the recovery.
	s.want(ledger.CodeAdminAccount, "m0", proposing(&ledger.FreezeAccountAction{Account: addr("m3")}))
	s.wantRecords("recovery/", 1)
}

func TestRecoveryWaitingPeriodStartsAfterTheProposalDelay(t *testing.T) {
	s := newScene(t)
	op := recovering("m3")
	op.Delay = 500
	s.do("m0", op)
	s.do("m1", op)
	s.Vote(t, 1, ledger.ChoiceYes, "m1", "m2")
	s.Vote(t, 2, ledger.ChoiceYes, "m0", "m2")
	s.wantRecords("recovery/", 0)
	s.wantEvents(s.Wait(t, 500).Events, "recoveryStarted proposalEnded proposalEnded")
	if r, _ := s.recovery(); r.Effect != s.Time+7*day {
		t.Errorf("at time %d, the recovery is %+v", s.Time, r)
	}
	if p := wantStatus(t, s.Council, 2, ledger.ProposalFailed); p.Code != ledger.CodeRecoveryPending {
		t.Errorf("the second proposal failed with %s", p.Code)
	}
}

func TestKeyRecoveryEndsIfCancelledOrIfTheMembersKeysOrStatusChange(t *testing.T) {
	for name, tc := range map[string]struct {
		cancel func(*scene)
		cause  ledger.RecoveryEnd
	}{
		"cancelRecovery":        {send("m3", new(ledger.CancelRecovery)), ledger.RecoveryCancelled},
		"setKeys":               {send("m3", &ledger.SetKeys{Threshold: 1, Keys: goldenKeys()}), ledger.RecoveryKeysChanged},
		"suspension":            {vote(suspending("m3")), ledger.RecoveryMemberInactive},
		"removal":               {vote(removing("m3")), ledger.RecoveryMemberInactive},
		"suspend and reinstate": {func(s *scene) { s.Pass(s.t, suspending("m3"), reinstating("m3")) }, ledger.RecoveryMemberInactive},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t)
			s.do("m3", granting(9))
			s.startRecovery()
			s.Wait(t, ledger.RecoveryCheckInterval)
			var ended []ledger.Event
			s.Observe = func(_ *ledgertest.State, _ ledger.Block, result *ledger.BlockResult) {
				ended = append(ended, slices.DeleteFunc(allEvents(result), func(e ledger.Event) bool { return e.Type != ledger.EventRecoveryEnded })...)
			}
			tc.cancel(s)
			s.Wait(t, 8*day)
			s.wantEvents(ended, "recoveryEnded:"+string(tc.cause))
			s.wantRecords("recovery/", 0)
			s.wantRecords("allowance/", 1)
			s.wantRecords("due/", 1)
		})
	}
}

func allEvents(result *ledger.BlockResult) []ledger.Event {
	events := slices.Clone(result.Events)
	for _, r := range result.Results {
		events = append(events, r.Events...)
	}
	return events
}

func TestKeyRecoverySurvivesAFailedKeyChangeOrAProposedSuspension(t *testing.T) {
	s := newScene(t)
	s.startRecovery()
	s.want(ledger.CodeAuthorityUnchanged, "m3", new(ledger.SetKeys))
	s.do("m0", proposing(suspending("m3"))) // the suspension is proposed, but not passed
	s.Pass(t, suspending("m2"))
	s.wantRecords("recovery/", 1)
}

func TestKeyRecoveryRestartedAfterCancellationWaitsAFullSevenDays(t *testing.T) {
	s := newScene(t)
	s.startRecovery()
	s.runUntil(s.Time + 7*day - 2)
	s.wantEvents(s.do("m3", new(ledger.CancelRecovery)), "recoveryEnded:cancelled")
	s.startRecovery()
	if r, _ := s.recovery(); r.Effect != s.Time+7*day {
		t.Errorf("at time %d, the new recovery is %+v", s.Time, r)
	}
}

func TestChainHaltPostponesAPendingKeyRecovery(t *testing.T) {
	s := newScene(t)
	s.startRecovery()
	effect := s.Time + 7*day
	s.wantEvents(s.Wait(t, ledger.RecoveryHaltTime).Events, "")
	halt := func(seconds ledger.UnixTime) {
		t.Helper()
		r, _ := s.recovery()
		effect += seconds
		events := s.ApplyAt(t, r.Checked+seconds).Events
		if s.wantEvents(events, "recoveryPostponed"); len(events) != 1 || events[0].Until != effect {
			t.Fatalf("after a halt of %d s: %+v, want the effect at %d", seconds, events, effect)
		}
	}
	halt(ledger.RecoveryHaltTime + 1)
	halt(30 * day)
	s.runUntil(effect - 1)
	halt(day) // even a halt just before completion postpones the recovery
	s.runUntil(effect - 1)
	s.wantEvents(s.Wait(t, 1).Events, completion)
}

// An idle network may produce only one block per hour. That gap must not count as a chain halt, which would postpone a
// key recovery. The test covers the worst case: a block just before the ledger's periodic check for halts.
func TestHourlyBlocksDoNotPostponeAKeyRecovery(t *testing.T) {
	const heartbeat = 3600 + 60 // one hour, plus a minute to commit the block
	s := newScene(t)
	s.startRecovery()
	s.Wait(t, ledger.RecoveryCheckInterval-1)
	s.wantEvents(s.Wait(t, heartbeat).Events, "")
}

// A node produces another block whenever the state root changes. During a pending key recovery, empty blocks must
// therefore change the state only once per RecoveryCheckInterval.
func TestPendingRecoveryChangesStateOnlyOncePerCheckInterval(t *testing.T) {
	s := newScene(t)
	s.do("alice", granting(9, every(60)))
	s.startRecovery()
	for elapsed := 100; elapsed <= 3*ledger.RecoveryCheckInterval; elapsed += 100 {
		result := s.Wait(t, 100)
		if checks := elapsed%ledger.RecoveryCheckInterval == 0; checks != (len(result.Changes) > 0) || len(result.Events) > 0 {
			t.Errorf("after %d s, the block has %d changes and %d events", elapsed, len(result.Changes), len(result.Events))
		}
	}
}

// One block completes a key recovery, and also expires the member's allowance or suspends the member. The expiry or
// suspension is scheduled offset seconds after the recovery.
func TestKeyRecoveryAndOtherEventsDueInOneBlockRunInTimeOrder(t *testing.T) {
	expire := func(s *scene, at ledger.UnixTime) { s.do("m3", granting(9, expiring(at))) }
	suspend := func(s *scene, at ledger.UnixTime) {
		id := s.ProposeLater(s.t, "m0", uint64(at-s.Time-2), suspending("m3"))
		s.Vote(s.t, id, ledger.ChoiceYes, "m1", "m2")
	}
	for name, tc := range map[string]struct {
		schedule func(*scene, ledger.UnixTime)
		offset   ledger.UnixTime
		want     string
	}{
		"expiry at the same time":     {expire, 0, "allowanceEnded:expired " + completion},
		"later expiry":                {expire, 1, "authorityChanged allowanceEnded:recovered recoveryEnded:completed"},
		"suspension at the same time": {suspend, 0, "memberSuspended recoveryEnded:memberInactive proposalEnded powerMoved"},
		"later suspension":            {suspend, 1, completion + " memberSuspended proposalEnded powerMoved"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t)
			s.startRecovery()
			effect := s.Time + 7*day
			tc.schedule(s, effect+tc.offset)
			s.runUntil(effect - 1)
			s.wantEvents(s.Wait(t, 10).Events, tc.want)
			s.wantRecords("due/", 0)
			s.wantEvents(s.Wait(t, 10).Events, "")
		})
	}
}

// confirmations returns the governance operations with which the newly admitted member "stranger" can confirm its
// membership.
func confirmations() map[string]func(*scene) {
	return map[string]func(*scene){
		"propose":            send("stranger", proposing(resolving("We agree."))),
		"rotateValidatorKey": send("stranger", &ledger.RotateValidatorKey{ConsensusKey: ledgertest.ConsensusKey("another")}),
		"setNodes":           send("stranger", &ledger.SetNodes{NodeIDs: ledger.NodeIDs{{7}}}),
		"castVote": func(s *scene) {
			s.do("stranger", casting(s.Propose(s.t, "m0", resolving("We agree.")), ledger.ChoiceNo))
		},
	}
}

// wantUnconfirmed checks whether the member "stranger" has yet to confirm its membership, which prevents recovery of
// its admin keys. It also checks that a genesis member's keys can be recovered.
func (s *scene) wantUnconfirmed(want bool) {
	s.t.Helper()
	code := ledger.Applied
	if want {
		code = ledger.CodeMemberUnconfirmed
	}
	got, err := ledger.ReadUnconfirmed(s.State, addr("stranger"))
	if err != nil || got != want {
		s.t.Errorf("unconfirmed is %t (error %v), want %t", got, err, want)
	}
	if stranger, founder := s.try("m1", recovering("stranger")), s.try("m1", recovering("m3")); stranger != code || founder != ledger.Applied {
		s.t.Errorf("recovering the new member gets %s, want %s; recovering a founder gets %s", stranger, code, founder)
	}
}

// doEverythingButConsent performs operations that must not confirm the membership of "stranger": a transfer, a refused
// vote, and other members' proposals about it.
func (s *scene) doEverythingButConsent() {
	s.t.Helper()
	s.do("stranger", &ledger.Transfer{Legs: []ledger.Leg{goldLeg("stranger", "alice", 1)}})
	s.want(ledger.CodeUnknownProposal, "stranger", casting(99, ledger.ChoiceYes))
	s.Pass(s.t, powering("stranger", 2*million), suspending("stranger"), reinstating("stranger"))
}

func TestNewMembersKeysCannotBeRecoveredUntilItConfirmsMembership(t *testing.T) {
	routes := confirmations()
	routes["proposeRecovery"] = send("stranger", recovering("m0"))
	for name, confirm := range routes {
		t.Run(name, func(t *testing.T) {
			s := newScene(t)
			s.Pass(t, admitting("stranger"))
			s.doEverythingButConsent()
			s.want(ledger.CodeNoRecovery, "stranger", new(ledger.CancelRecovery))
			s.wantUnconfirmed(true)
			confirm(s)
			s.wantUnconfirmed(false)
		})
	}
}

func TestUpgradeMarksMembersThatNeverConfirmedTheirMembership(t *testing.T) {
	routes := confirmations()
	routes["none"] = (*scene).doEverythingButConsent
	for name, confirm := range routes {
		t.Run(name, func(t *testing.T) {
			s := sceneAt(t, 2, equal(4)...)
			s.Pass(t, admitting("stranger"))
			confirm(s)
			s.scheduleUpgrade()
			s.wantRecords("unconfirmed/", 0)
			s.Wait(t, 1)
			s.wantUnconfirmed(name == "none")
		})
	}
}

func TestMemberAdmittedInTheUpgradeBlockStartsUnconfirmed(t *testing.T) {
	s := sceneAt(t, ledger.FirstProtocol, equal(4)...)
	s.Vote(t, s.ProposeLater(t, "m0", 100, admitting("stranger")), ledger.ChoiceYes, "m1", "m2")
	s.scheduleUpgrade()
	s.Wait(t, 100)
	s.wantUnconfirmed(true)
}

// Propose must reject a recoverAdmin action. Its EIP-712 typed data does not include that action, so a signature would
// not cover the action's fields.
func TestOrdinaryProposalCannotContainAKeyRecoveryAction(t *testing.T) {
	s := newScene(t)
	action := recovering("m3").Action()
	body := ledger.Body{Sender: addr("m0"), Op: proposing(resolving("We agree."), action)}
	if got := ledger.CheckBody(s.Net, &body); got != ledger.CodeInvalidField {
		t.Errorf("CheckBody: %s", got)
	}
	if _, got := ledger.Decode(s.Net, ledger.EncodeNative(s.Net, &body, nil)); got != ledger.CodeMalformed {
		t.Errorf("Decode: %s", got)
	}
	if err := json.Unmarshal(mustJSON(t, body), new(ledger.Body)); err == nil {
		t.Error("the JSON form is accepted")
	}
	if got := s.try("m0", proposing(needing("recoverAdmin", 3, 4))); got != ledger.CodeInvalidField {
		t.Errorf("setThreshold for recoverAdmin: %s", got)
	}
}

func TestKeyRecoveryActionCanBeDecodedFromEventsAndFromState(t *testing.T) {
	s := newScene(t)
	want := ledger.ActionList{recovering("m3").Action()}
	fromEvent, err := ledger.ParseActions(s.do("m0", recovering("m3"))[0].Reference)
	if err != nil {
		t.Fatal(err)
	}
	var fromJSON ledger.ActionList
	if err := json.Unmarshal(mustJSON(t, want), &fromJSON); err != nil {
		t.Fatal(err)
	}
	for _, got := range []ledger.ActionList{fromEvent, fromJSON, s.Proposal(t, 1).Actions} {
		if !reflect.DeepEqual(got, want) {
			t.Errorf("the actions are %s, want %s", mustJSON(t, got), mustJSON(t, want))
		}
	}
}
