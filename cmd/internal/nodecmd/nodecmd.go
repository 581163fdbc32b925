// Package nodecmd implements the start command of tally and tally-node, so that both read a node's home in the
// same way and report the same errors.
package nodecmd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/cmd/internal/program"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/api"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/storage/disk"
	"github.com/tallystick/tallystick/node/validator/fork"
	"github.com/tallystick/tallystick/node/validator/remotesigner"
)

// HomeVariable is the environment variable for the node's home directory.
const HomeVariable = "TALLY_HOME"

// HomeFlag adds --home to c.
func HomeFlag(c *cobra.Command) *string {
	return c.Flags().String("home", cmp.Or(os.Getenv(HomeVariable), nodehome.UserPath("node")), "the node's home `DIR`; can also be set with $"+HomeVariable)
}

// Root returns the root command of tally-node.
func Root(build program.Build) *cobra.Command {
	root := &cobra.Command{
		Use:   "tally-node",
		Short: "Run a Tallystick validator or replica",
		Long: "Run a Tallystick validator or replica, without the explorer and webhooks. " +
			"Use `tally` to create, inspect, back up and recover the node.\n\n" + program.ManualHelp,
		Version: build.Version,
	}
	root.AddCommand(Start("tally-node", node.Options{Version: build.Version}), build.Command("tally-node"))
	return root
}

// Start returns the start command of the named binary.
func Start(binary string, o node.Options) *cobra.Command {
	c := &cobra.Command{
		Use:   "start",
		Short: "Run the node",
		Long: "Run the node in --home until Ctrl-C. The log is written to standard error. On SIGHUP, " +
			"the node rereads its configuration, API keys and TLS certificate, and applies the changes that need no restart.",
		Example: "  " + binary + " start --home /srv/tally",
		Args:    cobra.NoArgs,
	}
	home := HomeFlag(c)
	c.Flags().Var(consentFlag{&o.NewChainUntil}, "new-chain-until", "until this `TIME` (RFC 3339, at most 24 hours ahead), "+
		"let a founder on an empty volume sign block 1 although it has no peers or they are silent; this forks a network that already has blocks")
	c.RunE = func(c *cobra.Command, _ []string) error {
		return Run(c, *home, o, func() (config.Config, error) { return LoadConfig(*home) })
	}
	return c
}

// Run runs the node in home, with the settings that the prepare function returns, until Ctrl-C.
func Run(c *cobra.Command, home string, o node.Options, prepare func() (config.Config, error)) (err error) {
	defer chaindb.OnDatabaseFailure(func(cause error) { err = DatabaseFailure(cause) })
	// Catch SIGHUP first, so that it cannot kill a node that is still starting.
	reload := make(chan os.Signal, 1)
	signal.Notify(reload, syscall.SIGHUP)
	defer signal.Stop(reload)
	settings, err := prepare()
	if err != nil {
		return err
	}
	dir := nodehome.Dir(home)
	if _, err := nodehome.ReadIdentity(dir); errors.Is(err, nodehome.ErrMoved) {
		return HomeFailure(err, home, "start that signer, and set signer.listen, signer.key and signer.id in this node's config.toml; do not copy the key back")
	} else if err != nil {
		return HomeFailure(err, home, "`tally init` generates a node's keys only once, "+
			"and backups do not contain them; restore your own copy, or create a new node in another --home; "+
			"if only node_key.json is lost, see \"Replacing a node key\" in docs/operate/keys.md")
	}
	if _, err := genesis.Read(dir.GenesisFile()); err != nil {
		return HomeFailure(err, home, "get genesis.json from another member and install it with `tally genesis install`")
	}
	o.Reload = api.Reload{When: reload, Read: func() (config.Config, error) {
		changed, err := config.Load(dir.ConfigFile())
		if err != nil {
			return changed, err
		}
		return changed, o.CheckServices(changed)
	}}
	o.Logger, o.Reload.Level = node.NewLeveledLogger(c.ErrOrStderr(), settings.Log)
	return Failure(node.Run(c.Context(), settings, home, o))
}

// Failure adds an exit code and a hint to an error of a node or its remote signer. It returns nil if err is nil.
func Failure(err error) error {
	switch {
	case errors.Is(err, fork.ErrBlocksMissing):
		return program.Error(program.ExitConfig, err, "")
	case errors.Is(err, node.ErrNoService):
		return program.Error(program.ExitConfig, err, "clear the setting in config.toml and the environment, or run the node with `tally start`")
	case errors.Is(err, remotesigner.ErrWrongSigner):
		return program.Error(program.ExitConfig, err, "correct the node's signer.key or signer.id, or the signer's flags")
	case errors.Is(err, remotesigner.ErrUnreachable):
		return program.Error(program.ExitFailed, err, "run `tally signer start` with this node's ID and signer.listen address")
	}
	return program.Error(program.ExitFailed, err, "")
}

// DatabaseFailure returns the failure for a database that is corrupt or cannot be written.
func DatabaseFailure(err error) error {
	return program.Error(program.ExitFailed, err, "check the disk, then recover the node with `tally restore` or `tally join` "+datadir.OnlyCopyAdvice)
}

// LoadConfig reads the settings of the node in home.
func LoadConfig(home string) (config.Config, error) {
	settings, err := config.Load(nodehome.Dir(home).ConfigFile())
	if errors.Is(err, fs.ErrNotExist) {
		return settings, program.Error(program.ExitConfig, fmt.Errorf("there is no node in %s: %w", home, err),
			fmt.Sprintf("create one with `tally init --home %s`, or start a whole network with `tally devnet`",
				program.ShellWord(home)))
	}
	return settings, HomeFailure(err, home, "")
}

// HomeFailure returns the failure for an error in accessing a file in home. If access is denied or home is not a
// directory, the failure has specific advice, and the hint argument is ignored.
func HomeFailure(err error, home, hint string) error {
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.ENOTDIR) {
		return program.Error(program.ExitConfig, disk.Advise(err, home), "")
	}
	return program.Error(program.ExitConfig, err, hint)
}
