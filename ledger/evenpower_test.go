package ledger_test

import (
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// watchPowers adds a check to every later block. Each voting power must be an even number, and a block must change less
// than a third of the total voting power.
func (s *scene) watchPowers() {
	s.Observe = func(before *ledgertest.State, block ledger.Block, _ *ledger.BlockResult) {
		var total, moved uint64
		for _, name := range s.Members {
			old, _, err := ledger.ReadMember(before, addr(name))
			now := s.Member(s.t, name)
			if err != nil || now.Power%2 != 0 || now.Target%2 != 0 {
				s.t.Fatalf("after block %d, %s is %+v (error %v)", block.Height, name, now, err)
			}
			total, moved = total+old.Power, moved+max(old.Power, now.Power)-min(old.Power, now.Power)
		}
		if 3*moved >= total {
			s.t.Errorf("block %d moves %d of a total power of %d", block.Height, moved, total)
		}
	}
}

// A block may change less than a third of the total voting power. With nine validators, that limit is (9,000,000 - 1) /
// 3, an odd number. Protocol 3 must round it down so that all powers stay even.
func TestVotingPowerChangesInEvenNumberedStepsFromProtocol3(t *testing.T) {
	for protocol, want := range map[uint64]uint64{1: 6_000_001, 2: 6_000_001, 3: 6_000_002} {
		s := sceneAt(t, protocol, equal(9)...)
		if protocol >= ledger.ProtocolAllowances {
			s.watchPowers()
		}
		s.Pass(t, removing("m6"), removing("m7"), removing("m8"))
		var total uint64
		for _, name := range s.Members {
			total += s.Member(t, name).Power
		}
		if total != want {
			t.Errorf("under protocol %d, the first step leaves a total of %d, want %d", protocol, total, want)
		}
		s.Settle(t)
		wantPower(t, s.Council, "m8", 0)
	}
}

func TestProtocol3UpgradeRoundsUpOddVotingPowers(t *testing.T) {
	s := sceneAt(t, 2, million+1, million, ledger.MaxPower-1, million+3)
	s.Pass(t, suspending("m3"))
	s.scheduleUpgrade()
	s.watchPowers()
	result := s.Wait(t, 1)
	s.wantEvents(result.Events, "upgradeApplied powerChanged powerChanged powerChanged powerMoved powerMoved")
	if len(result.Validators) != 2 {
		t.Errorf("the validator updates are %v, want two", result.Validators)
	}
	if changes := s.Wait(t, 1).Changes; len(changes) > 0 {
		t.Errorf("the next empty block changes %q", changes)
	}
	s.Pass(t, reinstating("m3"))
	for name, want := range map[string]uint64{"m0": million + 2, "m1": million, "m2": ledger.MaxPower, "m3": million + 4} {
		wantPower(t, s.Council, name, want)
	}
}

func TestVotingPowerReachesItsTargetAcrossAnUpgrade(t *testing.T) {
	s := sceneAt(t, 2, equal(4)...)
	s.Pass(t, powering("m0", 1000*million+1), powering("m1", 0))
	s.scheduleUpgrade()
	if m := s.Member(t, "m0"); m.Power == m.Target {
		t.Fatal("the change ended before the upgrade")
	}
	s.watchPowers()
	s.Settle(t)
	wantPower(t, s.Council, "m0", 1000*million+2)
	wantPower(t, s.Council, "m1", 0)
}

func TestProposalForOddVotingPowerFailsAfterTheUpgrade(t *testing.T) {
	s := sceneAt(t, 2, equal(4)...)
	id := s.Propose(t, "m0", powering("m3", million+1))
	s.scheduleUpgrade()
	s.Vote(t, id, ledger.ChoiceYes, "m1", "m2")
	if p := wantStatus(t, s.Council, id, ledger.ProposalFailed); p.Code != ledger.CodeOddPower {
		t.Errorf("the proposal failed with %s", p.Code)
	}
}

func TestSkippedUpgradeDoesNotMigrateTheState(t *testing.T) {
	s := sceneAt(t, 2, million+1, million, million, million)
	s.Pass(t, admitting("stranger"))
	s.scheduleUpgrade()
	s.wantEvents(s.ApplyBlock(t, ledger.Block{Time: s.Time + 1, WithoutUpgrade: true}).Events, "upgradeCancelled")
	s.wantRecords("unconfirmed/", 0)
	s.want(ledger.CodeMalformed, "alice", granting(9))
}

func TestProtocol3GenesisRejectsOddVotingPowers(t *testing.T) {
	_, err := parsedGenesis(t, sceneGenesis(ledger.ProtocolAllowances, million, million, million+1))
	if err == nil || !strings.Contains(err.Error(), "members[2]") || !strings.Contains(err.Error(), "must be even") {
		t.Errorf("the error is %v", err)
	}
}
