package clearsign

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

func TestOnlyIrreversibleOperationsAreDescribedAsPermanent(t *testing.T) {
	reversible := strings.Fields(`pauseAsset resumeAsset freezeAccount unfreezeAccount setMetadata approveHolder revokeHolder
		freezeHolder unfreezeHolder freezeBalance setNodes grantAllowance revokeAllowance revokeAllAllowances approve
		suspendMember reinstateMember setRoles setPower setParameter setThreshold cancelUpgrade`)
	for _, kind := range ledger.Kinds() {
		op := ledger.NewOperation(kind)
		fill(reflect.ValueOf(op).Elem(), 1)
		if got := Offline.Permanent(op); (len(got) == 0) != slices.Contains(reversible, kind.String()) {
			t.Errorf("the operation %s: %q", kind, got)
		}
	}
	for _, kind := range ledger.AllActionKinds() {
		got := Offline.Permanent(&ledger.Propose{Actions: ledger.ActionList{ledger.NewAction(kind)}})
		if (len(got) == 1) != slices.Contains(reversible, kind.String()) {
			t.Errorf("the action %s: %q", kind, got)
		}
	}
}

func TestDescriptionOfPermanentEffectsDependsOnTheOperationsFields(t *testing.T) {
	for _, c := range []struct {
		sentence      string
		with, without ledger.Operation
	}{
		{noArbiter, &ledger.CreateHold{}, &ledger.CreateHold{Arbiter: gold}},
		{noArbiter, &ledger.Settle{Holds: []ledger.Hold{{Arbiter: gold}, {}}}, &ledger.Settle{Holds: []ledger.Hold{{Arbiter: gold}}}},
		{PaymentIsFinal, &ledger.Transfer{Legs: []ledger.Leg{{Amount: ledger.MaxAmount}}}, &ledger.Transfer{Legs: []ledger.Leg{{}}}},
		{permanentActions[ledger.ActionResolution],
			&ledger.CastVote{Proposal: 3, Choice: ledger.ChoiceYes}, &ledger.CastVote{Proposal: 3, Choice: ledger.ChoiceNo}},
	} {
		if !slices.Contains(informed.Permanent(c.with), c.sentence) || slices.Contains(informed.Permanent(c.without), c.sentence) {
			t.Errorf("%q must be said of %+v, and not of %+v", c.sentence, c.with, c.without)
		}
	}
}
