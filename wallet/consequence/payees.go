package consequence

import (
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// AssessPayees returns the findings for wire.Simulation.InactivePayees.
func AssessPayees(inactive []wire.InactivePayee) Findings {
	var c checker
	c.payees(inactive)
	return c.findings
}

func (c *checker) simulatedPayees(t Transaction) {
	paying := []ledger.Kind{
		ledger.KindTransfer, ledger.KindTransferFrom, ledger.KindSettle, ledger.KindCreateHold, ledger.KindCaptureHold,
		ledger.KindIssue, ledger.KindIssueFor, ledger.KindClawback,
	}
	if !slices.Contains(paying, t.Body.Op.Kind()) {
		return
	}
	c.check("the payees can spend what they receive", func() error {
		if t.Simulation == nil {
			return t.SimulationError
		}
		c.payees(t.Simulation.InactivePayees)
		return nil
	})
}

func (c *checker) payees(inactive []wire.InactivePayee) {
	lines := map[Harm][]string{}
	for _, payee := range inactive {
		var h Harm // a suspension is temporary
		if payee.Reason == wire.MemberRemoved {
			h = RemovedPayee
		}
		lines[h] = append(lines[h], fmt.Sprintf("%s: %s", payee.Account, InactiveText(payee.Reason)))
	}
	for _, h := range []Harm{RemovedPayee, ""} {
		if len(lines[h]) > 0 {
			c.harm(h, "these payees can receive the funds, but can neither spend nor refund them:\n%s", firstLines(lines[h]))
		}
	}
}

// InactiveText explains wire.Account.InactiveReason.
func InactiveText(reason string) string {
	switch reason {
	case wire.MemberSuspended:
		return "its member is suspended, so it cannot act until the member is reinstated"
	case wire.MemberRemoved:
		return "its member was removed, so it cannot act until another registrar adopts it"
	}
	return "its status is " + reason
}
