package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/internal/safetext"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/consequence"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// acceptFlag is --accept, the only way to sign a transaction that can do irreversible harm.
type acceptFlag struct {
	command *cobra.Command
	harms   []consequence.Harm
}

func addAcceptFlag(c *cobra.Command) *acceptFlag {
	a := &acceptFlag{command: c}
	c.Flags().Var(a, "accept", "proceed despite the irreversible harms with these `NAMES`, which the command's refusal gives")
	return a
}

func (a *acceptFlag) Type() string { return "stringSlice" }

func (a *acceptFlag) String() string { return harmNames(a.harms) }

// Append marks the flag as a list, which may be repeated.
func (a *acceptFlag) Append(text string) error { return a.Set(text) }

func (a *acceptFlag) Set(text string) error {
	for name := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ',' }) {
		harm, err := consequence.ParseHarm(name)
		if err != nil {
			return err
		}
		a.harms = append(a.harms, harm)
	}
	return nil
}

func harmNames(harms []consequence.Harm) string {
	return joinItems(harms, ",", func(h consequence.Harm) string { return string(h) })
}

// check refuses if the findings include a harm that the flag does not name. The caller has shown the findings to a
// person, so the error repeats them only for a program.
func (a *acceptFlag) check(findings consequence.Findings) error {
	return a.refuse(findings, "nothing was signed")
}

// refuse is check with a choice of how the error starts.
func (a *acceptFlag) refuse(findings consequence.Findings, effect string) error {
	unaccepted := findings.Unaccepted(a.harms)
	if len(unaccepted) == 0 {
		return nil
	}
	harms := unaccepted.Harms()
	message := effect + ", because the transaction could " + joinItems(harms, ", and ", consequence.Harm.Risk)
	if asJSON(a.command) {
		message += ": " + strings.Join(unaccepted.Texts(), "\n")
	}
	hint := "to proceed anyway, repeat the command with --accept " + harmNames(harms)
	for _, f := range unaccepted {
		hint = joinClauses(hint, f.FollowUp)
	}
	return &failure{code: exitRefused, name: string(harms[0]), err: errors.New(message), hint: hint}
}

// printFindings prints findings on standard error. Like printStatement, it prints nothing for a program.
func printFindings(c *cobra.Command, findings consequence.Findings) {
	if yes, _ := c.Flags().GetBool("yes"); !yes || !asJSON(c) {
		fmt.Fprint(c.ErrOrStderr(), safetext.Escape(findings.Text()))
	}
}

// checkDraft prints the findings for a transaction that is about to be written to a file unsigned, and refuses as a
// signer would, because its signers may be offline. node is nil if this command is offline too.
func (a *acceptFlag) checkDraft(ctx context.Context, node *client.Client, body *ledger.Body, proven ...ledger.ConsensusKey) error {
	t := consequence.Transaction{Body: body}
	if node != nil {
		t = consequence.Simulate(ctx, node, body)
		if e := predictRejection(ctx, node, t); !awaitsAdmission(body, e) {
			warnOfRejection(a.command, e)
		}
	}
	t.SenderOnly, t.Proven = true, proven // a co-signer checks the expiry, which needs no node
	findings := t.Assess(ctx, node)
	if !asJSON(a.command) {
		printFindings(a.command, findings)
	}
	return a.check(findings)
}

// checkSending refuses to send a signed draft that has become harmful. It never stops a retry: a record, or a
// transaction that is pending or has an outcome, which may itself have caused the findings.
func (a *acceptFlag) checkSending(ctx context.Context, node *client.Client, t *txfile.File) error {
	if t.IsRecord {
		return nil
	}
	findings, _ := consequence.BeforeSending(ctx, node, &t.Body) // an error is also a finding, which the user can accept
	if len(findings) == 0 || isPendingOrDecided(ctx, node, t) {
		return nil
	}
	if !asJSON(a.command) {
		printFindings(a.command, findings)
	}
	if err := a.refuse(findings, "this command sent nothing"); err != nil {
		refusal := asFailure(err)
		refusal.payment.Outcome = wire.OutcomeUnknown // anyone who has the file can still send it
		return refusal
	}
	return nil
}

// isPendingOrDecided reports whether a node confirms that it has the transaction, or that no later block can include it.
func isPendingOrDecided(ctx context.Context, node *client.Client, t *txfile.File) bool {
	if hash := hashOf(t); hash != nil {
		if tx, err := node.Transaction(ctx, *hash); err == nil && tx != nil {
			return true
		}
	}
	outcome, err := readOutcome(ctx, node, t)
	return err == nil && outcome.Reason != wire.ReasonOpen
}
