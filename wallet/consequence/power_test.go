package consequence

import (
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/quorum"
)

func TestUnsafeVotingPowersAreReportedEvenAtIntermediateStepsOfAChange(t *testing.T) {
	var members []wire.Member
	for i := range byte(9) {
		members = append(members, wire.Member{
			Member: crypto.Address{i}, Status: "active", Roles: []string{"validator", "a future role"},
			ConsensusKey: &ledger.ConsensusKey{1, i}, NodeIDs: ledger.NodeIDs{{i}}, Power: 1_000_000, Target: 1_000_000,
		})
	}
	remove := func(i byte) ledger.Action { return &ledger.RemoveMemberAction{Member: crypto.Address{i}} }
	for _, c := range []struct {
		actions ledger.ActionList
		want    string // empty for no warning
	}{
		{ledger.ActionList{remove(0), remove(1)}, ""},
		{ledger.ActionList{remove(0), remove(1), remove(2)}, "at step 1 of 2 of this change, the voting powers (total 6000001) are exposed"},
		{ledger.ActionList{&ledger.SetPowerAction{Power: 1_000_001}}, "after this proposal, the voting powers (total 9000001) are exposed"},
	} {
		got := exposureText(ledger.PreviewPowers(quorum.Records(members), c.actions))
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%d actions: got %q, want %q", len(c.actions), got, c.want)
		}
	}
}
