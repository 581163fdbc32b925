package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
)

func newTxDeclareStore() *cobra.Command {
	c := &cobra.Command{
		Use:   "declare-store DIR",
		Short: "Declare that an idempotency store has lost no key",
		Long: "Mark the idempotency store in DIR as having every key that can still be repeated on the node's network. A new key then " +
			"needs no --since, although the nodes lack old blocks. Run this once, by hand. Never run it on a store that replaces " +
			"a lost one, because the lost keys could pay again.",
		Example: "  tally tx declare-store ~/.tallystick/idempotency",
	}
	type declaration struct {
		Store     string `json:"store"`
		NetworkID string `json:"networkId"`
	}
	asGiven := func(dir string) (string, error) { return dir, nil }
	return lookupCommand(c, asGiven, func(node *client.Client, ctx context.Context, dir string) (declaration, error) {
		if err := node.DeclareStoreKept(ctx, client.DirectoryStore(dir)); err != nil {
			return declaration{}, keyFailure("", fromClient(err))
		}
		return declaration{dir, node.Network().ID}, nil
	}, func(d declaration) string {
		return fmt.Sprintf("The store %s is marked as kept on the network %s.\n", d.Store, d.NetworkID)
	})
}
