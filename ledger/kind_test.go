package ledger_test

import (
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// The highest-numbered operation and governance action in protocol 1. Higher numbers need a later protocol version.
const (
	lastFirstKind   = ledger.KindSetNodes
	lastFirstAction = ledger.ActionResolution
)

// Older releases cannot decode newer operations or governance actions, and return CodeMalformed without a body hash.
// Until the protocol upgrade, this release must return the same result, or the chain would fork.
func TestNewOperationsNeedAnUpgrade(t *testing.T) {
	c := ledgertest.NewChain(t, ledgertest.Genesis(ledger.PolicyOpen, "alice"))
	rapid.Check(t, func(rt *rapid.T) {
		body := ledgertest.AnyBody(rt, c.Net)
		isNew := body.Op.Kind() > lastFirstKind
		if propose, ok := body.Op.(*ledger.Propose); ok {
			for _, action := range propose.Actions {
				isNew = isNew || action.ActionKind() > lastFirstAction
			}
		}
		tx, _ := ledger.Sign(c.Net, body, ledger.SchemeBodyHash, ledgertest.Key("alice"))
		result, err := ledger.Simulate(c.Net, c.Time, c.State, tx)
		if err != nil {
			rt.Fatal(err)
		}
		if rejected := result.Code == ledger.CodeMalformed && result.BodyHash == [32]byte{}; rejected != isNew {
			rt.Fatalf("under the first protocol version, %s has the result %+v", body.Op.Kind(), result)
		}
	})
}

// protocolSizes gives the numbers of operations, actions and parameters that each protocol version has. Never change
// the row of a released version: a node of that release rejects any addition, so the chain would fork.
var protocolSizes = map[uint64]struct{ operations, actions, parameters int }{
	1: {29, 15, 8},
	2: {29, 15, 8},
	3: {38, 16, 8},
	4: {38, 16, 9},
	5: {40, 16, 9},
}

func TestNewOperationsAndActionsRequireALaterProtocolVersion(t *testing.T) {
	for _, version := range ledger.Protocols() {
		size, listed := protocolSizes[version]
		if !listed {
			t.Fatalf("add protocol %d to protocolSizes", version)
		}
		check := func(name string, from uint64, included bool) {
			if (from <= version) != included || from > ledger.Protocol {
				t.Errorf("%s is valid from protocol %d, which contradicts protocolSizes[%d]; an addition needs a new version in protocol.go",
					name, from, version)
			}
		}
		for i, k := range ledger.Kinds() {
			check("operation "+k.String(), k.Protocol(), i < size.operations)
		}
		for i, k := range ledger.AllActionKinds() {
			check("action "+k.String(), k.Protocol(), i < size.actions)
		}
		for i, name := range ledger.AllParameterNames() {
			check("parameter "+name, ledger.OperationProtocol(proposalOf(&ledger.SetParameterAction{Name: name})), i < size.parameters)
		}
	}
}

// An action that Params.needs does not know would pass with more than half of the votes, whatever the members have set.
func TestEveryActionHasAThresholdThatTheMembersControl(t *testing.T) {
	strict, params := ledger.Threshold{Numerator: 9, Denominator: 10}, ledger.DefaultParams()
	for i := range params.Thresholds {
		params.Thresholds[i] = strict
	}
	for _, k := range ledger.AllActionKinds() {
		if got := params.Threshold(ledger.ActionList{ledger.NewAction(k)}); got != strict {
			t.Errorf("action %s needs %v although every threshold is %v; add it to Params.needs", k, got, strict)
		}
		if _, stored := ledger.ParseActionKind(k.String()); stored != (k <= lastFirstAction) {
			t.Errorf("action %s changes the set of stored thresholds", k)
		}
	}
}

func TestNewOperationsThatProposeCountTowardsTheDailyProposalLimit(t *testing.T) {
	examples := map[ledger.Kind]ledger.Operation{ledger.KindPropose: proposalOf(limiting(5)), ledger.KindProposeRecovery: recovering("m3")}
	for _, k := range ledger.Kinds() {
		_, hasPeriod := reflect.TypeOf(ledger.NewOperation(k)).Elem().FieldByName("VotingPeriod")
		if !hasPeriod && !strings.HasPrefix(k.String(), "propose") {
			continue
		}
		if examples[k] == nil {
			t.Fatalf("add an example of %s to this test", k)
		}
		s := sceneAt(t, ledger.Protocol, equal(4)...)
		s.do("m1", examples[k])
		if got := s.Growth(t, addr("m1")).Proposals; got != 1 {
			t.Errorf("%s counts as %d proposals; add it to applyWithinBudget", k, got)
		}
	}
}
