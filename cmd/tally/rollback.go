package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/cmd/internal/program"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/api/explorerhost"
	"github.com/tallystick/tallystick/tools/recovery"
)

func newRollback() *cobra.Command {
	c := &cobra.Command{
		Use: "rollback", Short: "Revert the last block, to execute it with another release",
		Long: "Revert the state of the stopped node in --home by one block. " +
			"Use this command if a faulty release computed wrong results, " +
			"and then start a corrected release, which executes the block again. " +
			"The block and the last-sign state are kept. The node's keys and signer are not needed.\n\n" +
			"Run the command on every node that has the wrong results; all must report the same block. " +
			"A block's results cannot be changed once the next block is committed.",
		Example: "  tally rollback --home /srv/tally",
	}
	return localCommand(c, func(n localNode, _ []string) error {
		log := node.NewLogger(c.ErrOrStderr(), n.settings.Log)
		reverted, err := recovery.RollBack(context.WithoutCancel(c.Context()), n.settings,
			n.home, recovery.Options{Log: log, Version: build.Version}, explorerhost.RollBack)
		if err != nil {
			return err
		}
		return show(c, reverted, fmt.Sprintf("Rolled back block %d. It is executed again at the next start.\n\n"+
			"Next, once all other affected nodes have reported the same block:\n\n"+
			"  tally start --home %s\n", reverted.Height, program.ShellWord(n.home)))
	})
}
