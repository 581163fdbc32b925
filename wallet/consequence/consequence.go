// Package consequence warns of the effects of a transaction that depend on the ledger's state, and that its fields do not
// show. The command line and the approvals service display these warnings before anyone signs.
//
// No warning prevents signing. The number of calls does not depend on the size of the ledger or of the transaction. A check
// that fails becomes a warning itself, unless the node denied it to the API key. Only an admission also reports a denial.
package consequence

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// maxNamed is the number of assets or accounts that one warning names.
const maxNamed = 10

// timeout keeps slow checks from using all the time of a command or a page.
const timeout = 10 * time.Second

var (
	errOffline   = errors.New("no node was asked; add --rpc")
	errOlderNode = errors.New("the node's release does not report this; ask a node of a later release")
)

// Transaction is what a user is about to sign.
type Transaction struct {
	Body            *ledger.Body
	Simulation      *wire.Simulation // nil if there is no node, or the call failed
	SimulationError error            // why the call failed
	SenderOnly      bool             // the user is known to sign for no account but the sender
}

// Simulate asks a node what body would do. This is the only call that the warnings for a payment need, and the caller
// also gets its Rejection.
func Simulate(ctx context.Context, node *client.Client, body *ledger.Body) Transaction {
	t := Transaction{Body: body}
	t.Simulation, t.SimulationError = node.Simulate(ctx, *body)
	return t
}

// Rejection returns what client.Client.Check would, for a result of Simulate.
func (t Transaction) Rejection() error {
	if t.SimulationError != nil {
		return t.SimulationError
	}
	return client.SimulatedRejection(t.Simulation)
}

// Warnings are texts for a signer, each of one or more lines. They can quote a node, so escape them for display.
type Warnings []string

// Text formats the warnings like the lines of a clearsign statement.
func (w Warnings) Text() string {
	var t strings.Builder
	for _, warning := range w {
		t.WriteString("warning     " + strings.ReplaceAll(warning, "\n", "\n            ") + "\n")
	}
	return t.String()
}

// Check returns the warnings for t. node is nil if the user is offline.
func (t Transaction) Check(ctx context.Context, node *client.Client) Warnings {
	ctx, cancel := awake.WithTimeout(ctx, timeout)
	defer cancel()
	c := &checker{ctx: ctx, node: node}
	switch op := t.Body.Op.(type) {
	case *ledger.AdmitAccount:
		c.admission(t, op.Account)
	case *ledger.UnfreezeAccount:
		c.unfreezingByRegistrar(op.Account)
	case *ledger.UnfreezeHolder:
		c.unfreezing(op.Account)
	case *ledger.CloseAccount:
		c.check("the account is an issuer, whose assets closing it would strand", func() error { return c.closing(op.Account) })
	case *ledger.FreezeBalance:
		if !op.Amount.IsZero() {
			c.check("the account has held funds, which this freeze does not cover", func() error { return c.freezing(op) })
		}
	case *ledger.Clawback:
		c.check("the account has held funds, which a clawback cannot take", func() error { return c.clawback(op) })
	case *ledger.ChangeIssuer:
		c.handover(t.Body.Sender, op)
	case *ledger.GrantAllowance:
		c.check("earlier spending already uses up this allowance", func() error { return c.grant(t.Body.Sender, op) })
	case *ledger.Propose:
		c.actions(op.Actions)
	case *ledger.CastVote:
		c.check(proposalFails, func() error { return c.vote(op) })
	}
	c.simulatedPayees(t)
	if !t.SenderOnly && len(t.Body.Authorisers()) > 1 {
		c.lifetime(t.Body.ValidUntil)
	}
	return c.warnings
}

// checker collects the warnings of one call.
type checker struct {
	ctx      context.Context
	node     *client.Client // nil if offline
	warnings Warnings
}

func (c *checker) warn(format string, args ...any) {
	c.warnings = append(c.warnings, fmt.Sprintf(format, args...))
}

// check runs a check that needs a node, and reports the question as unanswered if the check fails. It is silent if the
// API key may not ask.
func (c *checker) check(question string, run func() error) {
	err := errOffline
	if c.node != nil {
		err = run()
	}
	if err != nil && !client.IsNotPermitted(err) {
		c.warn("it is unknown whether %s: %v", question, err)
	}
}

// firstLines joins up to maxNamed lines, and counts the others.
func firstLines(lines []string) string {
	if len(lines) > maxNamed {
		return fmt.Sprintf("%s\nand %d more", strings.Join(lines[:maxNamed], "\n"), len(lines)-maxNamed)
	}
	return strings.Join(lines, "\n")
}
