package ledger_test

import (
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

// A node with a damaged state must stop with an error, rather than compute a result that other nodes do not.
func TestApplyFailsOnCorruptAllowanceOrRecoveryRecords(t *testing.T) {
	s := newScene(t)
	s.do("alice", granting(9, expiring(chainStart+100)))
	s.startRecovery()
	a, _ := s.allowance()
	for name, key := range map[string][]byte{
		"allowance":    ledger.KeyAllowance(a.ID()),
		"owner's slot": ledger.KeyAllowanceSlot(a.Owner, 0),
		"recovery":     ledger.KeyRecovery(addr("m3")),
	} {
		for want, value := range map[string][]byte{"state is corrupt": nil, "not well formed": {0xc0}} {
			state := s.State.Clone()
			state.Write([]ledger.Change{{Key: key, Value: value}})
			_, err := ledger.Apply(s.Net, ledger.Block{Height: s.Height + 1, Time: s.Time + ledger.RecoveryCheckInterval}, state)
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s with the value %x: %v, want an error with %q", name, value, err, want)
			}
		}
	}
}

func TestUpgradeBlockFailsIfAStoredProposalIsCorrupt(t *testing.T) {
	s := sceneAt(t, 2, equal(4)...)
	s.scheduleUpgrade()
	s.State.Write([]ledger.Change{{Key: ledger.KeyProposal(1), Value: []byte{0xc0}}})
	if _, err := ledger.Apply(s.Net, ledger.Block{Height: s.Height + 1, Time: s.Time + 1}, s.State); err == nil {
		t.Error("the upgrade ignores a proposal that it cannot read")
	}
}
