package ledger_test

import (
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
