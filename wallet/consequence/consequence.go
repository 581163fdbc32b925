// Package consequence finds the effects of a transaction that its fields do not show, because they depend on the ledger's
// state. The command line and the approvals service display these findings before anyone signs.
//
// A finding of irreversible damage names a Harm, and the transaction must not be signed until the user has accepted that
// name. Any other finding is only displayed.
//
// A check for harm that fails, is denied or has no node to ask counts as a finding of that harm. There are three exceptions,
// which keep routine work possible. Without a node, the signer of a draft relies on the assessment of the command that built
// it. A payment is not stopped because its payees could not be checked. The checks for CommittedReserve, SurvivingHolds and
// UnsafeKey stop nobody who has no node or may not ask. Any other check that fails becomes a warning, unless the node denied
// it to the API key.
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

// maxNamed is the number of assets or accounts that one finding names.
const maxNamed = 10

// maxPage is the largest page that a node serves.
const maxPage = 1000

// timeout keeps slow checks from using all the time of a command or a page.
const timeout = 10 * time.Second

var (
	errOffline  = errors.New("no node was asked; add --rpc")
	errBoundKey = errors.New("the API key may not check this; use a key that is not bound to accounts")
)

// Transaction is what a user is about to sign.
type Transaction struct {
	Body            *ledger.Body
	Simulation      *wire.Simulation // nil if there is no node, or the call failed
	SimulationError error            // why the call failed
	SenderOnly      bool             // the user is known to sign for no account but the sender
	FromDraft       bool             // Body is from a draft, which was assessed when it was built

	Proven []ledger.ConsensusKey // the new consensus keys whose possession the caller has verified
}

// Simulate asks a node what body would do. This is the only call that the findings for a payment need, and the caller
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

// Assess returns the findings for t. node is nil if the user is offline.
func (t Transaction) Assess(ctx context.Context, node *client.Client) Findings {
	return assess(ctx, node, func(c *checker) {
		c.checkedEarlier = t.FromDraft && node == nil
		c.operation(t)
		c.simulatedPayees(t)
		c.committedReserves(t)
		if t.Body.Op.Kind() == ledger.KindChooseDeposit {
			c.lifetime(t.Body.ValidUntil, choiceAdvice)
		} else if !t.SenderOnly && len(t.Body.Authorisers()) > 1 {
			c.lifetime(t.Body.ValidUntil, cosignerAdvice)
		}
	})
}

func (c *checker) operation(t Transaction) {
	sender := t.Body.Sender
	switch op := t.Body.Op.(type) {
	case *ledger.AdmitAccount:
		c.admission(t, op.Account)
	case *ledger.UnfreezeAccount:
		c.unfreezingByRegistrar(op.Account)
	case *ledger.UnfreezeHolder:
		c.unfreezing(op.Account)
	case *ledger.CloseAccount:
		c.checkHarm(StrandedAssets, "the account is an issuer, whose assets closing it would strand", func() error { return c.closing(op.Account) })
	case *ledger.RetireAsset:
		c.checkHarm(StrandedAssets, "anyone but the issuer holds the asset", func() error { return c.retiring(op.Asset) })
	case *ledger.FreezeBalance:
		c.freezing(t.Body, op)
	case *ledger.Clawback:
		c.check("the account has held funds, which a clawback cannot take", func() error { return c.clawback(op) })
	case *ledger.ChangeIssuer:
		c.handover(sender, op)
	case *ledger.SetKeys:
		c.keyChange(sender, op.Keys)
		c.choices(sender, op.Keys)
		c.signers(sender, op.Keys)
	case *ledger.ProposeRecovery:
		c.signers(op.Member, op.Keys)
	case *ledger.GrantAllowance:
		c.grant(sender, op)
		c.reserveAccess(t, op.Purpose, op.Asset)
	case *ledger.Approve:
		if !op.Amount.IsZero() {
			c.reserveAccess(t, ledger.PurposePay, op.Asset)
		}
	case *ledger.RevokeAllAllowances:
		c.check("the account has allowances to revoke", func() error { return c.revokingAll(sender) })
	case *ledger.RotateValidatorKey, *ledger.SetNodes:
		c.quorum(validatorChange{sender: sender, op: op, proven: t.Proven})
	case *ledger.Propose:
		c.support(validatorChange{op: op, proven: t.Proven}, op.Actions)
		c.actions(op.Actions)
	case *ledger.CastVote:
		c.vote(op)
	}
}

// checker collects the findings of one assessment.
type checker struct {
	ctx            context.Context
	node           *client.Client // nil if offline
	checkedEarlier bool           // a check for harm that cannot run is only a warning
	findings       Findings
}

func assess(ctx context.Context, node *client.Client, run func(*checker)) Findings {
	ctx, cancel := awake.WithTimeout(ctx, timeout)
	defer cancel()
	c := &checker{ctx: ctx, node: node}
	run(c)
	return c.findings
}

func (c *checker) harm(h Harm, format string, args ...any) {
	c.findings = append(c.findings, Finding{Harm: h, Text: fmt.Sprintf(format, args...)})
}

func (c *checker) warn(format string, args ...any) { c.harm("", format, args...) }

// note adds information under a label of up to 11 characters.
func (c *checker) note(label, format string, args ...any) {
	c.findings = append(c.findings, Finding{label: label, Text: fmt.Sprintf(format, args...)})
}

// ask runs a check that needs a node.
func (c *checker) ask(run func() error) error {
	if c.node == nil {
		return errOffline
	}
	return run()
}

// check runs a check for a warning, and reports the question as unanswered if the check fails. It is silent if the
// API key may not ask.
func (c *checker) check(question string, run func() error) {
	if err := c.ask(run); err != nil && !client.IsNotPermitted(err) {
		c.warn("it is unknown whether %s: %v", question, err)
	}
}

// checkHarm runs a check for h, and finds h if the check fails.
func (c *checker) checkHarm(h Harm, question string, run func() error) {
	err := c.ask(run)
	if err == nil {
		return
	}
	if client.IsNotPermitted(err) {
		err = errBoundKey
	}
	if c.checkedEarlier {
		h = ""
	}
	c.harm(h, "it is unknown whether %s: %v", question, err)
}

// checkVisible is like checkHarm, but like check if there is no node, or the API key may not ask.
func (c *checker) checkVisible(h Harm, question string, run func() error) {
	if c.node == nil {
		c.check(question, run)
	} else if err := run(); err != nil && !client.IsNotPermitted(err) {
		c.harm(h, "it is unknown whether %s: %v", question, err)
	}
}

// checkDeposits is like checkHarm, for a harm that needs ledger.ProtocolDeposits. Without a node it only warns, because
// another check of the same operation already refuses to sign blindly.
func (c *checker) checkDeposits(h Harm, question string, run func() error) {
	if c.node == nil {
		c.check(question, run)
		return
	}
	c.checkHarm(h, question, func() error {
		params, err := c.node.Params(c.ctx)
		if err != nil || params.Protocol < ledger.ProtocolDeposits {
			return err
		}
		return run()
	})
}

func isNotFound(err error) bool {
	e, ok := errors.AsType[*client.Error](err)
	return ok && e.Name == client.NameNotFound
}

// firstLines joins up to maxNamed lines, and counts the others.
func firstLines(lines []string) string {
	if len(lines) > maxNamed {
		return fmt.Sprintf("%s\nand %d more", strings.Join(lines[:maxNamed], "\n"), len(lines)-maxNamed)
	}
	return strings.Join(lines, "\n")
}
