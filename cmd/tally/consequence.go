package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/internal/safetext"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/wallet/consequence"
)

// warnOfConsequences prints the warnings for t. node is nil if the command is offline. Like printStatement, it prints
// nothing for a program.
func warnOfConsequences(ctx context.Context, c *cobra.Command, node *client.Client, t consequence.Transaction) {
	if yes, _ := c.Flags().GetBool("yes"); !yes || !asJSON(c) {
		printConsequences(ctx, c, node, t)
	}
}

func printConsequences(ctx context.Context, c *cobra.Command, node *client.Client, t consequence.Transaction) {
	fmt.Fprint(c.ErrOrStderr(), safetext.Escape(t.Check(ctx, node).Text()))
}

// warnOfDraft prints the warnings for a transaction that is written to a file unsigned.
func warnOfDraft(ctx context.Context, c *cobra.Command, node *client.Client, body *ledger.Body) {
	t := consequence.Simulate(ctx, node, body)
	warnOfRejection(c, predictRejection(ctx, node, t))
	t.SenderOnly = true // co-signers are warned when they sign
	if !asJSON(c) {
		warnOfConsequences(ctx, c, node, t)
	}
}
