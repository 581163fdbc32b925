package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/cmd/helptext"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/api"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/disk"
	"github.com/tallystick/tallystick/node/validator"
	"github.com/tallystick/tallystick/node/validator/fork"
)

func newStart() *cobra.Command {
	c := &cobra.Command{
		Use:     "start",
		Short:   "Run the node",
		Long:    "Run the node in --home until Ctrl-C. The log is written to standard error. On SIGHUP, the node rereads its configuration, API keys and TLS certificate, and applies the changes that need no restart.",
		Example: "  tally start --home /srv/tally",
	}
	home := homeFlag(c)
	return withAction(c, func(c *cobra.Command, _ []string) error {
		return runNode(c, *home, func() (config.Config, error) { return loadConfig(*home) })
	})
}

// runNode runs the node in home, with the settings that the prepare function returns, until Ctrl-C.
func runNode(c *cobra.Command, home string, prepare func() (config.Config, error)) error {
	// Catch SIGHUP first, so that it cannot kill a node that is still starting.
	reload := make(chan os.Signal, 1)
	signal.Notify(reload, syscall.SIGHUP)
	defer signal.Stop(reload)
	settings, err := prepare()
	if err != nil {
		return err
	}
	if _, err := nodehome.ReadIdentity(nodehome.Dir(home)); errors.Is(err, nodehome.ErrMoved) {
		return homeFailure(err, home, "start that signer, and set signer.listen, signer.key and signer.id in this node's config.toml; do not copy the key back")
	} else if err != nil {
		return homeFailure(err, home, "`tally init` generates a node's keys only once, and backups do not contain them; restore your own copy, or create a new node in another --home")
	}
	if _, err := genesis.Read(nodehome.Dir(home).GenesisFile()); err != nil {
		return homeFailure(err, home, "get genesis.json from another member and install it with `tally genesis install`")
	}
	log, level := node.NewLeveledLogger(c.ErrOrStderr(), settings.Log)
	err = node.Run(c.Context(), settings, home, node.Options{
		Logger: log, Version: readBuild().Version,
		Reload: api.Reload{When: reload, Level: level, Read: func() (config.Config, error) { return config.Load(nodehome.Dir(home).ConfigFile()) }},
	})
	if errors.Is(err, fork.ErrBlocksMissing) {
		return exitError(exitConfig, err, "")
	}
	return signerFailure(err)
}

// localNode is the node in --home.
type localNode struct {
	home     string
	settings config.Config
}

func (n localNode) dir() nodehome.Dir { return nodehome.Dir(n.home) }

// localCommand adds --home to c. The command loads the node's settings from that directory and calls f.
func localCommand(c *cobra.Command, f func(n localNode, arguments []string) error) *cobra.Command {
	home := homeFlag(c)
	return withAction(c, func(_ *cobra.Command, arguments []string) error {
		settings, err := loadConfig(*home)
		if err != nil {
			return err
		}
		return f(localNode{*home, settings}, arguments)
	})
}

func loadConfig(home string) (config.Config, error) {
	settings, err := config.Load(nodehome.Dir(home).ConfigFile())
	if errors.Is(err, fs.ErrNotExist) {
		return settings, exitError(exitConfig, fmt.Errorf("there is no node in %s: %w", home, err),
			fmt.Sprintf("create one with `tally init --home %s`, or start a whole network with `tally devnet`", shellWord(home)))
	}
	return settings, homeFailure(err, home, "")
}

// homeFailure returns the failure for an error in accessing a file in home. If access is denied or home is not a
// directory, the failure has specific advice, and the hint argument is ignored.
func homeFailure(err error, home, hint string) error {
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.ENOTDIR) {
		return exitError(exitConfig, disk.Advise(err, home), "")
	}
	return exitError(exitConfig, err, hint)
}

// forkWarning is part of the help of resume-votes, and is printed whenever that command succeeds.
const forkWarning = "Warning: if any node, backup or archive already has a block at that height, continuing " +
	"forks the chain and voids the receipts issued from that block on. See docs/RECOVERY.md."

func newResumeVotes() *cobra.Command {
	c := &cobra.Command{
		Use:   "resume-votes",
		Short: "Resume a validator's paused voting when the chain is halted",
		Long: "Let the validator in --home, whose node is stopped, vote on --height.\n\n" +
			"A validator whose data is older than its last vote, as after a restore, pauses voting until the others have committed a few blocks. " +
			"This command is needed only if the chain is halted without its vote. Run it once the operators of all validators have confirmed that\n\n" +
			"  1. no validator, replica, backup or archive has a block at that height;\n" +
			"  2. no other machine runs with this validator's key.\n\n" +
			"The node's log and `tally status` show the height. The command fails if the archive in storage.archive has that block or cannot be read, " +
			"or if the validator precommitted that block before it lost its data. It checks no other node or archive.\n\n" + forkWarning,
		Example: "  tally resume-votes --home /srv/tally --height 812",
	}
	home := homeFlag(c)
	height := c.Flags().Uint64("height", 0, "`HEIGHT` of the next block, at which the chain is halted")
	return withAction(c, func(c *cobra.Command, _ []string) error {
		if *height == 0 {
			return exitError(exitUsage, errors.New("--height: missing"), "the node's log shows the height")
		}
		settings, err := loadConfig(*home)
		if err != nil {
			return err
		}
		if err := validator.Resume(settings, nodehome.Dir(*home), ledger.Height(*height)); err != nil {
			return err
		}
		fmt.Fprintln(c.ErrOrStderr(), helptext.Wrap("", forkWarning))
		return show(c, map[string]uint64{"height": *height}, fmt.Sprintf("This validator votes on height %d once its node is started.\n", *height))
	})
}
