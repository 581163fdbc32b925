package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/cmd/internal/helptext"
	"github.com/tallystick/tallystick/cmd/internal/nodecmd"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/blockreaders"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/validator"
)

// nodeOptions returns the options of a node that has every service.
func nodeOptions() node.Options {
	return node.Options{Version: build.Version, BlockReaders: new(blockreaders.Services)}
}

// localNode is the node in --home.
type localNode struct {
	home     string
	settings config.Config
}

func (n localNode) dir() nodehome.Dir { return nodehome.Dir(n.home) }

// localCommand adds --home to c. The command loads the node's settings from that directory and calls f.
func localCommand(c *cobra.Command, f func(n localNode, arguments []string) error) *cobra.Command {
	home := nodecmd.HomeFlag(c)
	return withAction(c, func(_ *cobra.Command, arguments []string) error {
		settings, err := nodecmd.LoadConfig(*home)
		if err != nil {
			return err
		}
		return f(localNode{*home, settings}, arguments)
	})
}

// forkWarning is part of the help of resume-votes, and is printed whenever that command succeeds.
const forkWarning = "Warning: if any node, backup or archive already has a block at that height, continuing " +
	"forks the chain and voids the receipts issued from that block on. See docs/recover/not-voting.md#resuming-voting."

func newResumeVotes() *cobra.Command {
	c := &cobra.Command{
		Use:   "resume-votes",
		Short: "Resume a validator's paused voting when the chain is halted",
		Long: "Let the validator in --home, whose node is stopped, vote on --height.\n\n" +
			"A validator whose data is older than its last vote, as after a restore, pauses voting until the others have committed a few blocks. " +
			"This command is needed only if the chain is halted without its vote. Run it once the operators of all validators have confirmed that\n\n" +
			"  1. no validator, replica, backup or archive has a block at that height;\n" +
			"  2. no other machine runs with this validator's key.\n\n" +
			"With --height 1, it also lets a founder that has no last-sign state start a new network without waiting for its peers.\n\n" +
			"With --abandon-blocks, it instead gives up blocks that the node's receipt index, ledger, snapshots, explorer, backups or archives have shown to be lost. " +
			"Their receipts become void, so first look for a copy on every node, and in every backup and archive.\n\n" +
			"The node's log and `tally status` show the height. The command fails if the archive in storage.archive has that block or cannot be read, " +
			"or if the validator precommitted that block before it lost its data. It checks no other node or archive.\n\n" + forkWarning,
		Example: "  tally resume-votes --home /srv/tally --height 812",
	}
	home := nodecmd.HomeFlag(c)
	height := c.Flags().Uint64("height", 0, "`HEIGHT` of the next block, at which the chain is halted")
	abandon := c.Flags().Bool("abandon-blocks", false, "continue without the committed blocks that the node has lost, from --height on")
	return withAction(c, func(c *cobra.Command, _ []string) error {
		if *height == 0 {
			return exitError(exitUsage, errors.New("--height: missing"), "the node's log shows the height")
		}
		settings, err := nodecmd.LoadConfig(*home)
		if err != nil {
			return err
		}
		override, done := validator.Resume, "This validator votes on height %d once its node is started.\n"
		if *abandon {
			override, done = validator.AbandonBlocks, "The blocks from height %d on are abandoned.\n"+
				"Continue with step 5 of \"Continuing without lost blocks\" in docs/RECOVERY.md, after its earlier steps.\n"
		}
		if err := override(settings, nodehome.Dir(*home), ledger.Height(*height)); err != nil {
			return err
		}
		fmt.Fprintln(c.ErrOrStderr(), helptext.Wrap("", forkWarning))
		return show(c, map[string]uint64{"height": *height}, fmt.Sprintf(done, *height))
	})
}
