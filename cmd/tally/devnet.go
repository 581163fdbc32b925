package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/devnet"
	"github.com/tallystick/tallystick/node/setup/layout"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

func newDevnet() *cobra.Command {
	c := &cobra.Command{
		Use:   "devnet",
		Short: "Run a local network for development",
		Long: "Run a network of validators and an explorer in this process, listening on loopback. " +
			"The network is stored in --dir and resumes at the next start. It keeps its protocol version and chain ID. " +
			"Each validator's config.toml is regenerated at every start.\n\n" +
			"The funded accounts are the first ten of this well-known mnemonic. Import them with `tally key import --count 10`.\n\n" +
			"    " + layout.Mnemonic + "\n\n" +
			"Each validator is a member, named Devnet 1, Devnet 2 and so on. " +
			"Their admin keys are derived from the same mnemonic, starting at index 100, " +
			"and are in node0/keys/admin.key and so on. `tally key import` accepts these files.\n\n" +
			"Web pages served from this machine may call JSON-RPC. Use --allow-origin for other pages, and for the explorer's API.\n\n" +
			"With --json, standard output is one line with all accounts and their keys, printed when the network is ready.",
		Example: "  tally devnet\n  tally devnet --demo\n  tally devnet --validators 1 --dir ./chain --base-port 18545 --json",
	}
	o := devnet.Options{}
	c.Flags().IntVar(&o.Validators, "validators", 0,
		fmt.Sprintf("the `NUMBER` of validators, from 1 to %d; defaults to 4 for a new devnet", layout.MaxValidators))
	protocol := protocolFlag(c, &o.Protocol)
	c.Flags().StringVar(&o.Dir, "dir", nodehome.UserPath("devnet"), "the `DIR` in which the network is stored")
	alias(c, "dir", "home")
	c.Flags().IntVar(&o.BasePort, "base-port", 8545,
		"the first validator's JSON-RPC `PORT`; each further validator uses the next port; "+
			"peer ports start at PORT+100, metrics ports at PORT+200, and the explorer uses PORT+300")
	c.Flags().BoolVar(&o.Demo, "demo", false, "generate light sample traffic: payments, "+
		"including some between the customers of two banks from protocol 5, and an occasional hold or proposal")
	c.Flags().BoolVar(&o.Reset, "reset", false, "delete the network in --dir and start a new one")
	origins := c.Flags().StringSlice("allow-origin", nil, "additional web `ORIGINS` that may call the API, such as https://app.example; * allows all")
	skip := c.Flags().UintSlice("skip-upgrades", nil, "skip the upgrades at these `HEIGHTS`, whose protocol versions this release does not support")
	apiKeys := c.Flags().String("api-keys", "", "require an API key from this keys `FILE` for JSON-RPC and the explorer")
	pprof := c.Flags().Bool("pprof", false, "serve Go's profiler at /debug/pprof/ on the metrics ports")
	level := c.Flags().String("log-level", "warn", "the minimum `LEVEL` to log to standard error: debug, info, warn or error")
	return withAction(c, func(c *cobra.Command, _ []string) error {
		settings := config.Default()
		settings.Log.Level = *level
		if err := settings.Validate(); err != nil {
			return exitError(exitUsage, err, "choose another --log-level")
		}
		settings.RPC.AllowedOrigins = *origins
		if err := settings.Validate(); err != nil {
			return exitError(exitUsage, err, "pass --allow-origin a scheme and host, such as https://app.example")
		}
		switch validators := c.Flags().Changed("validators"); {
		case validators && (o.Validators < 1 || o.Validators > layout.MaxValidators):
			return exitError(exitUsage, fmt.Errorf("--validators %d: must be from 1 to %d", o.Validators, layout.MaxValidators), "")
		case o.BasePort < 1 || o.BasePort > layout.MaxBasePort:
			return exitError(exitUsage, fmt.Errorf("--base-port %d: must be from 1 to %d", o.BasePort, layout.MaxBasePort), "")
		case o.Dir == "":
			return exitError(exitUsage, errors.New("--dir is empty"), "pass a directory, or omit the flag")
		}
		keysFile, err := devnetKeysFile(*apiKeys)
		if err != nil {
			return err
		}
		o.Configure = func(_ int, c *config.Config) {
			if c.RPC.KeysFile = keysFile; c.Explorer.Listen != "" {
				c.Explorer.KeysFile, c.Explorer.AllowedOrigins = keysFile, *origins
			}
			c.RPC.AllowedOrigins, c.Metrics.Pprof = *origins, *pprof
			for _, height := range *skip {
				c.Consensus.SkipUpgrades = append(c.Consensus.SkipUpgrades, uint64(height))
			}
		}
		o.JSON, o.Version = asJSON(c), build.Version
		o.Out, o.Log = c.OutOrStdout(), node.NewLogger(c.ErrOrStderr(), settings.Log)
		if protocol.latest {
			o.Protocol = 0 // an existing devnet keeps its version
			o.Ready = func(d devnet.Description) { warnOfOlderDevnet(c, d.Protocol) }
		}
		return devnet.Run(c.Context(), o)
	})
}

// devnetKeysFile returns the absolute path of --api-keys, because a node resolves relative paths in its own home.
func devnetKeysFile(path string) (string, error) {
	if path == "" {
		return "", nil
	}
	if _, err := os.Stat(path); err != nil {
		return "", exitError(exitConfig, fmt.Errorf("--api-keys: %w", err), "create the file with `tally apikey new --file`")
	}
	return filepath.Abs(path)
}
