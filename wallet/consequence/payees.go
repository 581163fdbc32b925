package consequence

import (
	"context"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

const payeesAct = "the payees can spend what they receive"

// AssessPayees returns the findings for wire.Simulation.InactivePayees. It calls the node only if the list is nil.
func AssessPayees(ctx context.Context, node *client.Client, inactive []wire.InactivePayee) Findings {
	return assess(ctx, node, func(c *checker) {
		c.check(payeesAct, func() error { return c.payees(inactive) })
	})
}

func (c *checker) simulatedPayees(t Transaction) {
	paying := []ledger.Kind{
		ledger.KindTransfer, ledger.KindTransferFrom, ledger.KindSettle, ledger.KindCreateHold, ledger.KindCaptureHold,
		ledger.KindIssue, ledger.KindIssueFor, ledger.KindClawback,
	}
	if !slices.Contains(paying, t.Body.Op.Kind()) {
		return
	}
	c.check(payeesAct, func() error {
		if t.Simulation == nil {
			return t.SimulationError
		}
		return c.payees(t.Simulation.InactivePayees)
	})
}

func (c *checker) payees(inactive []wire.InactivePayee) error {
	if inactive == nil { // an older node; only an inactive member can have such accounts
		members, err := c.node.AllMembers(c.ctx)
		if slices.ContainsFunc(members, func(m wire.Member) bool { return m.Status != ledger.MemberActive.String() }) {
			return fmt.Errorf("a member is suspended or removed, and %w", errOlderNode)
		}
		return err
	}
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
	return nil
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
