package ledger_test

import (
	"reflect"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

func councilMembers(t *testing.T, c *ledgertest.Council) map[crypto.Address]ledger.Member {
	members := map[crypto.Address]ledger.Member{}
	for _, name := range c.Members {
		members[ledgertest.Address(name)] = c.Member(t, name)
	}
	return members
}

func TestPreviewOfVotingPowersMatchesTheActualOutcome(t *testing.T) {
	for name, actions := range map[string][]ledger.Action{
		"remove three": {removing("m6"), resolving("unrelated"), removing("m7"), removing("m8")},
		"up and down":  {powering("m1", 100*million), powering("m2", 0), powering("m3", 50*million)},
		"one step":     {&ledger.SuspendMemberAction{Member: ledgertest.Address("m8")}},
		"lose a role":  {&ledger.SetRolesAction{Member: ledgertest.Address("m8"), Roles: ledger.RoleNames(ledger.RoleIssuer)}},
	} {
		t.Run(name, func(t *testing.T) {
			c := ledgertest.NewCouncil(t, equal(9)...)
			preview := ledger.PreviewPowers(councilMembers(t, c), actions)
			c.Pass(t, actions...)
			var actual [][]uint64
			for {
				var powers []uint64
				for _, m := range councilMembers(t, c) {
					if m.Power > 0 {
						powers = append(powers, m.Power)
					}
				}
				slices.Sort(powers)
				actual = append(actual, powers)
				if len(c.Wait(t, 1).Validators) == 0 {
					break
				}
			}
			for _, powers := range preview {
				slices.Sort(powers)
			}
			if !reflect.DeepEqual(preview, actual) {
				t.Errorf("preview %v, chain %v", preview, actual)
			}
		})
	}
}

func TestPreviewOfVotingPowersIsEmptyIfNoneWouldChange(t *testing.T) {
	members := councilMembers(t, ledgertest.NewCouncil(t, million, million, 0))
	for name, actions := range map[string][]ledger.Action{
		"unrelated action":     {resolving("unrelated")},
		"member with no power": {removing("m2")},
		"failing action":       {removing("m1"), removing("stranger")},
	} {
		if sets := ledger.PreviewPowers(members, actions); sets != nil {
			t.Errorf("%s: got %v", name, sets)
		}
	}
}
