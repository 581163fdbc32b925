package ledger_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// growthCodes lists the result codes that this file's tests cover, for the coverage check in everycode_test.go.
var growthCodes = []ledger.Code{ledger.CodeGrowthLimit, ledger.CodeProposalLimit}

func limiting(records uint64) *ledger.SetParameterAction {
	return &ledger.SetParameterAction{Name: ledger.ParameterMaxNewRecords, Value: records}
}

func proposalOf(actions ...ledger.Action) *ledger.Propose {
	return &ledger.Propose{Actions: actions, VotingPeriod: 3600}
}

func payingGold(from, to string, amount uint64) *ledger.Transfer {
	return &ledger.Transfer{Legs: []ledger.Leg{goldLeg(from, to, amount)}}
}

// limitedScene returns a test network at protocol 4 in which each member may add limit state records per day.
func limitedScene(t *testing.T, limit uint64) *scene {
	s := sceneAt(t, ledger.ProtocolGrowthLimit, equal(4)...)
	s.Pass(t, limiting(limit))
	return s
}

// holdGold creates a hold of 10 GOLD that lasts for 1,000 seconds, and returns its ID. The payer co-signs.
func (s *scene) holdGold(sender, payer, payee string) crypto.Address {
	s.t.Helper()
	body := s.Sign(s.t, sender, &ledger.CreateHold{From: addr(payer), To: addr(payee), Asset: goldAsset, Amount: units(10), Expiry: s.Time + 1000}).Body
	body.ValidUntil = s.Time + 10
	s.sendSigned(ledger.Applied, body, slices.Compact([]string{sender, payer})...)
	return s.Net.HoldID(body.Sender, body.Nonce, 0)
}

// exhaust admits accounts until the member reaches its daily limit on new state records.
func (s *scene) exhaust(member string) {
	s.t.Helper()
	for range 100 {
		if s.Send(s.t, member, &ledger.AdmitAccount{Account: addr(fmt.Sprint("customer ", s.Height))}) == ledger.CodeGrowthLimit {
			return
		}
	}
	s.t.Fatalf("%s did not reach its limit", member)
}

func (s *scene) wantUsed(member string, want uint64) {
	s.t.Helper()
	if got := s.Growth(s.t, addr(member)).Records; got != want {
		s.t.Fatalf("%s has used %d records, want %d", member, got, want)
	}
}

// upgradeTo4 votes for protocol 4, and applies its first block.
func (s *scene) upgradeTo4() *ledger.BlockResult {
	s.t.Helper()
	height := s.Height + 6
	s.Pass(s.t, &ledger.ScheduleUpgradeAction{Version: ledger.ProtocolGrowthLimit, Height: uint64(height), Name: "four"})
	for s.Height < height-1 {
		s.Wait(s.t, 1)
	}
	return s.Wait(s.t, 1)
}

func TestNewRecordsCountTowardsTheSponsoringMembersDailyLimit(t *testing.T) {
	s := limitedScene(t, 2)
	s.do("alice", payingGold("alice", "bob", 5))
	s.do("dave", payingGold("dave", "m1", 5))
	s.wantUsed("m0", 2)
	s.wantUsed("m1", 0)
	s.do("bob", payingGold("bob", "carol", 1)) // carol can receive funds although her sponsor m0 is at its limit
	midnight := s.Growth(t, addr("m0")).Renews()
	if midnight != chainStart+16*3600 {
		t.Fatalf("the budget renews at %d", midnight)
	}
	s.wantAt(midnight-1, ledger.CodeGrowthLimit, "alice", payingGold("alice", "m2", 1))
	if changes := s.ApplyAt(t, midnight).Changes; len(changes) > 0 {
		t.Errorf("the renewal changes the state of an idle chain: %q", changes)
	}
	s.wantAt(midnight, ledger.Applied, "alice", payingGold("alice", "m2", 1))
	s.wantUsed("m0", 1)
}

func TestRefillingAnEmptiedBalanceDoesNotCountAsStateGrowth(t *testing.T) {
	s := limitedScene(t, 3)
	for range 5 {
		s.do("alice", payingGold("alice", "bob", 5))
		s.do("bob", payingGold("bob", "alice", 5))
		s.do("bob", &ledger.CaptureHold{Hold: s.holdGold("alice", "alice", "bob"), Amount: units(10)})
		s.do("bob", payingGold("bob", "alice", 10))
	}
	s.wantUsed("m0", 1)
	s.wantUsed("m1", 0)
	// Bob's zero balance still has a state record, which must not prevent closing his account.
	s.do("m1", &ledger.CloseAccount{Account: addr("bob")})
}

func TestUnsponsoredAccountsShareOneStateGrowthLimit(t *testing.T) {
	s := limitedScene(t, 3)
	s.Pass(t, &ledger.SetParameterAction{Name: "accountPolicy", Value: uint64(ledger.PolicyOpen)})
	s.do("stranger", payingGold("stranger", "erin", 5))
	s.want(ledger.CodeGrowthLimit, "erin", payingGold("erin", "frank", 1))
	s.do("alice", payingGold("alice", "frank", 1))
}

// The daily limit on new state records is lowered far below current usage, as it might be during an incident. Payments
// between existing balances, hold captures, freezes, key changes and votes must still work.
func TestEssentialOperationsStillSucceedAtTheStateGrowthLimit(t *testing.T) {
	s := limitedScene(t, 20)
	captured, released := s.holdGold("alice", "alice", "carol"), s.holdGold("alice", "alice", "carol")
	s.do("alice", granting(5))
	s.exhaust("m0")
	s.exhaust("m2")
	s.Pass(t, limiting(1))

	s.do("alice", payingGold("alice", "dave", 1))
	s.do("carol", &ledger.CaptureHold{Hold: captured, Amount: units(1)}) // creates a balance
	s.do("carol", &ledger.CaptureHold{Hold: captured, Amount: units(9)})
	s.do("carol", &ledger.ReleaseHold{Hold: released})
	s.do("alice", revoking())
	s.do("dave", &ledger.SetKeys{Threshold: 3, Keys: goldenKeys()})
	s.do("m0", &ledger.RotateValidatorKey{ConsensusKey: ledgertest.ConsensusKey("new")})
	s.do("m0", &ledger.FreezeAccount{Account: addr("dave")})
	s.do("issuer", &ledger.FreezeHolder{Asset: bondAsset, Account: addr("bob")}) // creates a holder record
	s.do("issuer", &ledger.PauseAsset{Asset: bondAsset})
	s.startRecovery()
	s.Pass(t, admitting("newcomer"))

	s.want(ledger.CodeGrowthLimit, "alice", payingGold("alice", "bob", 1))
	s.Pass(t, limiting(100))
	s.do("alice", payingGold("alice", "bob", 1))
}

func TestExemptionsFromTheStateGrowthLimitAreBounded(t *testing.T) {
	s := newScene(t)
	capture := &ledger.CaptureHold{Hold: s.holdGold("alice", "alice", "bob"), Amount: units(1)}
	s.upgradeTo4()
	s.Pass(t, limiting(11)) // freezes may exceed this limit by 10%, which rounds up to 2 records
	s.exhaust("m1")
	s.exhaust("m2")
	s.do("bob", capture) // a hold from before the upgrade can be captured at the limit, although that adds a record
	s.want(ledger.CodeGrowthLimit, "bob", payingGold("bob", "carol", 1))
	for _, name := range []string{"m0", "m1"} {
		s.do("issuer", &ledger.FreezeBalance{Asset: bondAsset, Account: addr(name), Amount: units(1)})
	}
	s.want(ledger.CodeGrowthLimit, "issuer", &ledger.FreezeHolder{Asset: bondAsset, Account: addr("bob")})
	// Alice already has a holder record, so the state does not grow.
	s.do("issuer", &ledger.FreezeHolder{Asset: bondAsset, Account: addr("alice")})

	var sent []ledgertest.Sent
	for i := range uint64(ledger.MaxDailyProposals) {
		sent = append(sent,
			ledgertest.Sent{By: "m1", Op: proposalOf(limiting(5))},
			ledgertest.Sent{By: "m1", Op: &ledger.WithdrawProposal{Proposal: uint64(s.lastProposal()) + i + 1}})
	}
	if codes := s.Block(t, sent...); slices.Max(codes) != ledger.Applied {
		t.Fatal(codes)
	}
	s.want(ledger.CodeProposalLimit, "m1", recovering("m3"))
	s.wantUsed("m1", 11) // withdrawing a proposal does not reduce the member's record count
}

// Holds and allowances count towards a member's daily limit on new state records only while they exist. The count is
// refunded when they end, regardless of who created them or how they ended.
func TestEndedHoldsAndAllowancesNoLongerCountAsStateGrowth(t *testing.T) {
	s := limitedScene(t, 4)
	s.do("alice", payingGold("alice", "bob", 5))
	s.do("m1", &ledger.AdmitAccount{Account: addr("erin")})
	refunded := func() { t.Helper(); s.wantUsed("m0", 1); s.wantUsed("m1", 1); s.wantUsed("m2", 0) }
	for _, sender := range []string{"alice", "bob", "issuer"} {
		s.do("bob", &ledger.CaptureHold{Hold: s.holdGold(sender, "alice", "bob"), Amount: units(10)})
		refunded()
		s.do("bob", &ledger.ReleaseHold{Hold: s.holdGold(sender, "alice", "bob")})
		refunded()
		s.holdGold(sender, "alice", "bob")
		s.Wait(t, 1000)
		refunded()
	}
	s.do("alice", approving(1))
	s.wantUsed("m0", 4)
	s.do("bob", &ledger.TransferFrom{Legs: []ledger.Leg{goldLeg("alice", "bob", 1)}})
	refunded()
	s.do("alice", granting(1, expiring(s.Time+10)))
	s.Wait(t, 10)
	refunded()
}

func TestDefaultGrowthLimitAllowsAMillionNewCustomersPerDay(t *testing.T) {
	s := sceneAt(t, ledger.ProtocolGrowthLimit, equal(4)...)
	s.do("m2", &ledger.AdmitAccount{Account: addr("erin")})
	s.do("issuer", &ledger.ApproveHolder{Asset: bondAsset, Account: addr("erin")})
	s.do("issuer", &ledger.Issue{Asset: bondAsset, To: addr("erin"), Amount: units(1)})
	s.holdGold("bob", "alice", "dave")
	customer, hold := s.Growth(t, addr("m2")).Records, s.Growth(t, addr("m1")).Records
	const openHolds = 500 * 600 // 500 new holds per second, each open for ten minutes
	if limit, err := ledger.ReadMaxNewRecords(s.State); err != nil || customer != 3 || hold != 3 || 1_000_000*customer+openHolds*hold > limit {
		t.Errorf("a customer takes %d records and a hold %d, with a limit of %d (%v)", customer, hold, limit, err)
	}
}

func TestBlockResultsReportStateGrowthUnderEveryProtocolVersion(t *testing.T) {
	for _, protocol := range ledger.Protocols() {
		s, total := sceneAt(t, protocol, equal(4)...), map[crypto.Address]int64{}
		s.Observe = func(_ *ledgertest.State, _ ledger.Block, result *ledger.BlockResult) {
			for member, n := range result.Growth {
				total[member] += n
			}
		}
		s.do("stranger", payingGold("stranger", "bob", 1))
		s.holdGold("bob", "alice", "bob")
		s.Wait(t, 1000)
		s.holdGold("alice", "alice", "bob")
		s.want(ledger.CodeInsufficientBalance, "bob", &ledger.Transfer{Legs: []ledger.Leg{goldLeg("bob", "carol", 1), goldLeg("bob", "m0", 1)}})
		maps.DeleteFunc(total, func(_ crypto.Address, n int64) bool { return n == 0 })
		if want := (map[crypto.Address]int64{{}: 1, addr("m0"): 2}); !maps.Equal(total, want) {
			t.Errorf("protocol %d reports %v, want %v", protocol, total, want)
		}
	}
}

// Before protocol 4, a proposal to set maxNewRecords must be rejected exactly like a proposal to set an unknown
// parameter.
func TestStateGrowthLimitCannotBeSetBeforeProtocol4(t *testing.T) {
	s := newScene(t)
	for _, name := range []string{"maxNewRecords", "maxNewRecordz"} {
		tx := s.Sign(t, "m3", proposalOf(limiting(5)))
		tx.Op.(*ledger.Propose).Actions[0].(*ledger.SetParameterAction).Name = name
		other := *s.Net
		other.ChainID++
		for net, want := range map[*ledger.Network]ledger.Code{s.Net: ledger.CodeInvalidField, &other: ledger.CodeWrongNetwork} {
			decoded, _ := ledger.Decode(s.Net, ledger.EncodeNative(net, &tx.Body, tx.Signatures))
			verdict, err := ledger.CheckBlock(s.Net, ledger.Block{Time: s.Time, Txs: []*ledger.Tx{decoded}}, s.State)
			if got := s.Apply(t, decoded).Results[0]; got.Code != want || got.BodyHash != (crypto.Hash{}) || verdict.Code != want || err != nil {
				t.Errorf("%s: the result is %+v and the block's verdict %s (%v), want %s", name, got, verdict.Code, err, want)
			}
		}
	}
	s.wantEvents(s.upgradeTo4().Events, "upgradeApplied parameterChanged")
	s.want(ledger.CodeNoChange, "m0", proposalOf(limiting(ledger.DefaultMaxNewRecords)))
	s.want(ledger.CodeParameterRange, "m0", proposalOf(limiting(0)))
	s.want(ledger.CodeParameterRange, "m0", proposalOf(limiting(1_000_000_001)))
	s.Pass(t, limiting(1_000_000_000))
}
