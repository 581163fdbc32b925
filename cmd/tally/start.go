package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/fork"
	"github.com/tallystick/tallystick/node/genesis"
	"github.com/tallystick/tallystick/node/nodehome"
)

func newStart() *cobra.Command {
	c := &cobra.Command{
		Use:   "start",
		Short: "Run the node",
		Long: "Run the node in --home until Ctrl-C. The log goes to standard error. On SIGHUP it reads its\n" +
			"configuration, API keys and certificate again, and takes what can change while it runs.",
		Example: "  tally start --home /srv/tally",
	}
	home := homeFlag(c)
	return running(c, func(c *cobra.Command, _ []string) error {
		return runNode(c, *home, func() (config.Config, error) { return loadConfig(*home) })
	})
}

// runNode runs the node in home, with the settings that prepare returns, until Ctrl-C.
func runNode(c *cobra.Command, home string, prepare func() (config.Config, error)) error {
	// From the very first: before the node can heed it, SIGHUP must not end it.
	hangUp := make(chan os.Signal, 1)
	signal.Notify(hangUp, syscall.SIGHUP)
	defer signal.Stop(hangUp)
	settings, err := prepare()
	if err != nil {
		return err
	}
	if _, err := nodehome.ReadIdentity(nodehome.Dir(home)); errors.Is(err, nodehome.ErrMoved) {
		return inHome(err, home, "start the signer there, and name it in this node's config.toml: signer.listen, signer.key and signer.id; the key must not come back here")
	} else if err != nil {
		return inHome(err, home, "the node's keys are made by `tally init`, once, and are in no `tally backup`; put your own copy of them back, or make a new node in another --home")
	}
	if _, err := genesis.Check(nodehome.Dir(home).GenesisFile()); err != nil {
		return inHome(err, home, "get genesis.json from another founder, every node has the same, and put it there with `tally genesis install`")
	}
	log, level := node.NewLeveledLogger(c.ErrOrStderr(), settings.Log)
	err = node.Run(c.Context(), settings, home, node.Options{
		Logger: log, Version: readBuild().Version,
		Reload: node.Reload{When: hangUp, Level: level, Read: func() (config.Config, error) { return config.Load(nodehome.Dir(home).ConfigFile()) }},
	})
	if errors.Is(err, fork.ErrBlocksMissing) {
		return fails(exitConfig, err, "")
	}
	return signerFailed(err)
}

func loadConfig(home string) (config.Config, error) {
	settings, err := config.Load(nodehome.Dir(home).ConfigFile())
	if errors.Is(err, fs.ErrNotExist) {
		return settings, fails(exitConfig, fmt.Errorf("there is no node in %s: %w", home, err),
			fmt.Sprintf("make one with `tally init --home %s`, or start a whole network with `tally devnet`", shellWord(home)))
	}
	return settings, inHome(err, home, "")
}

// inHome is the failure of a file in home, with the hint or, where this user may not read it,
// whose it is. A home that is a file is named.
func inHome(err error, home, hint string) error {
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.ENOTDIR) {
		return fails(exitConfig, node.Advised(err, home), "")
	}
	return fails(exitConfig, err, hint)
}

// forkWarning is part of the help of resume-votes, and is printed whenever it succeeds.
const forkWarning = "Warning: if any node, backup or archive already has a block at that height, continuing\n" +
	"forks the chain and voids the receipts issued from that block on. See docs/RECOVERY.md."

func newResumeVotes() *cobra.Command {
	c := &cobra.Command{
		Use:   "resume-votes",
		Short: "Resume a validator's paused voting when the chain is halted",
		Long: "Let the validator in --home, whose node is stopped, vote on --height.\n\n" +
			"A validator whose data is older than its last vote, as after a restore, pauses voting until\n" +
			"the others have committed a few blocks. This command is needed only if the chain is halted\n" +
			"without its vote. Run it once the operators of all validators have confirmed that\n\n" +
			"  1. no validator, replica, backup or archive has a block at that height;\n" +
			"  2. no other machine runs with this validator's key.\n\n" +
			"The node's log and `tally health --ready` name the height. The command fails if the archive\n" +
			"in storage.archive has that block or cannot be read. It checks no other node or archive.\n\n" +
			forkWarning,
		Example: "  tally resume-votes --home /srv/tally --height 812",
	}
	home := homeFlag(c)
	height := c.Flags().Uint64("height", 0, "the `height` of the next block, at which the chain is halted")
	return running(c, func(c *cobra.Command, _ []string) error {
		if *height == 0 {
			return fails(exitUsage, errors.New("--height: missing"), "the node's log names it")
		}
		settings, err := loadConfig(*home)
		if err != nil {
			return err
		}
		if err := node.ResumeVotes(settings, nodehome.Dir(*home), ledger.Height(*height)); err != nil {
			return err
		}
		fmt.Fprintln(c.ErrOrStderr(), forkWarning)
		return show(c, map[string]uint64{"height": *height}, fmt.Sprintf("This validator votes on height %d once its node is started.\n", *height))
	})
}
