package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/cmd/internal/nodecmd"
	"github.com/tallystick/tallystick/cmd/internal/program"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/api"
	"github.com/tallystick/tallystick/node/api/explorerhost"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/archiver"
	"github.com/tallystick/tallystick/node/validator/remotesigner"
	"github.com/tallystick/tallystick/tools/doctor"
)

func newConfigShow() *cobra.Command {
	c := &cobra.Command{
		Use:     "show",
		Short:   "Show every setting with its value and source",
		Long:    "Show the effective settings of the node in --home. Environment variables override config.toml, which overrides the defaults.",
		Example: "  tally config show --home /srv/tally\n  tally config show --json",
	}
	home := nodecmd.HomeFlag(c)
	return withAction(c, func(c *cobra.Command, _ []string) error {
		settings, err := config.Show(nodehome.Dir(*home).ConfigFile())
		if err != nil {
			return configFailure(*home, err)
		}
		var t strings.Builder
		for _, s := range settings {
			origin := string(s.Source)
			if s.Source == config.FromEnvironment {
				origin += " " + s.Variable
			}
			// Lists have one item per line; join them to fit the table.
			value := s.Value
			if strings.Contains(value, "\n") {
				value = strings.Join(strings.Fields(value), " ")
			}
			fmt.Fprintf(&t, "%-36s %-24s %s\n", s.Key, value, origin)
		}
		return show(c, settings, t.String())
	})
}

func newConfigCheck() *cobra.Command {
	c := &cobra.Command{
		Use:   "check",
		Short: "Check a node's configuration without starting the node",
		Long: "Check the settings of the node in --home, the files that they name, and its keys and genesis document if they exist. The check also fails for each unsafe setting, " +
			"with which the node would start but close the affected service, and for each webhook that has neither a cursor nor `from`. " +
			"If the explorer's PostgreSQL server is on another host and no sslmode is set, the check connects to it to verify its certificate. " +
			"Run it with the node's TALLY_ and PG variables.\n\n" +
			"If --home belongs to a remote signer, check its settings, and the encoding of its keys, last-sign state and PIN file.",
		Example: "  tally config check --home /srv/tally",
	}
	home := nodecmd.HomeFlag(c)
	return withAction(c, func(c *cobra.Command, _ []string) error {
		dir, signer := nodehome.Dir(*home), remotesigner.Home(*home)
		file := dir.ConfigFile()
		settings, err := config.Load(file)
		if _, noSigner := os.Stat(signer.SettingsFile()); noSigner == nil && errors.Is(err, fs.ErrNotExist) {
			return checkSigner(c, signer)
		}
		if err != nil {
			return configFailure(*home, err)
		}
		log := node.NewLogger(c.ErrOrStderr(), config.Log{Format: "text", Level: "warn"})
		problems := []error{doctor.CheckFiles(settings, dir, log), archiver.Check(settings.Storage, dir), checkHomeFiles(settings, dir), checkWebhookStarts(settings, dir)}
		problems = append(problems, doctor.CheckAccessLog(settings, dir), explorerhost.CheckDatabaseTLS(c.Context(), settings.Explorer, log))
		for _, unsafe := range settings.UnsafeSettings(*home) {
			problems = append(problems, unsafe)
		}
		if err := errors.Join(problems...); err != nil {
			return exitError(exitConfig, err, "correct the file or the setting, and check again")
		}
		text := file + " is valid\n"
		if path, _ := api.ExplorerKeys(settings, dir); settings.Explorer.Listen != "" && settings.Explorer.KeysFile == "" && path != "" {
			text += "The explorer requires the keys in rpc.keys_file. To change that, set explorer.keys_file or explorer.public.\n"
		}
		count, names := api.KeysWithDefaults(settings.RPC, dir)
		if count > 0 {
			text += fmt.Sprintf("Bound API keys with default operations or limits (%d): %s. "+
				"For issuers, registrars and payrolls, see docs/reference/bound-keys.md#defaults\n", count, strings.Join(names, ", "))
		}
		return show(c, map[string]any{"file": file, "ok": true, "boundKeysWithDefaults": count}, text)
	})
}

// checkSigner is `tally config check` for a remote signer's home.
func checkSigner(c *cobra.Command, home remotesigner.Home) error {
	if err := home.CheckFiles(); err != nil {
		return exitError(exitConfig, err, "correct the file, and check again")
	}
	return show(c, map[string]any{"file": home.SettingsFile(), "ok": true}, home.SettingsFile()+" is valid\n")
}

// configFailure adds a hint to an error from loading the configuration.
func configFailure(home string, err error) error {
	hint := "correct the file or the environment variable, and check again"
	if errors.Is(err, fs.ErrNotExist) {
		hint = fmt.Sprintf("create a node with `tally init --home %s`", program.ShellWord(home))
	}
	return nodecmd.HomeFailure(err, home, hint)
}

func newConfigAddPeers() *cobra.Command {
	c := &cobra.Command{
		Use:   "add-peers FILE...",
		Short: "Add other members' nodes to p2p.peers",
		Long: "Add the nodes listed in each FILE to p2p.peers in the config.toml of --home. " +
			"Each FILE is a member card or a genesis document. " +
			"A peer that is already listed gets the address from the card. " +
			"Other settings are unchanged. Send a running node SIGHUP to apply the change.",
		Example: "  tally config add-peers --home /srv/tally bank-e.json",
	}
	return localCommand(c, func(n localNode, files []string) error {
		peers, err := genesis.AddPeers(n.dir(), files)
		if err != nil {
			return exitError(exitConfig, err, "")
		}
		adviseReload(c)
		return show(c, map[string]any{"peers": peers}, fmt.Sprintf("  peer    %s\n", strings.Join(peers, "\n  peer    ")))
	})
}

func newConfigRemovePeers() *cobra.Command {
	c := &cobra.Command{
		Use:   "remove-peers NODE-ID...",
		Short: "Remove nodes from p2p.peers",
		Long: "Remove each NODE-ID from p2p.peers in the config.toml of --home. " +
			"Other settings are unchanged. Send a running node SIGHUP to apply the change.",
		Example: "  tally config remove-peers --home /srv/tally 8c1f…",
	}
	return localCommand(c, func(n localNode, arguments []string) error {
		var ids []string
		for _, argument := range arguments {
			var id ledger.NodeID
			if err := id.UnmarshalText([]byte(argument)); err != nil {
				return exitError(exitUsage, fmt.Errorf("%q is not a node ID", argument), "use the 40 hexadecimal digits that `tally peers` shows")
			}
			ids = append(ids, id.String())
		}
		removed, err := config.RemovePeers(n.dir().ConfigFile(), ids)
		if err != nil {
			return exitError(exitConfig, err, "")
		}
		var t strings.Builder
		for _, id := range ids {
			if i := slices.IndexFunc(removed, func(peer string) bool { return strings.HasPrefix(peer, id) }); i >= 0 {
				fmt.Fprintf(&t, "  removed %s\n", removed[i])
			} else {
				warn(c, "%s was not in p2p.peers", id)
			}
		}
		adviseReload(c)
		return show(c, map[string]any{"removed": removed}, t.String())
	})
}

// adviseReload says how an edit of p2p.peers takes effect.
func adviseReload(c *cobra.Command) {
	if _, set := os.LookupEnv(peersVariable); set {
		warn(c, "%s overrides p2p.peers in config.toml: change the variable too, and restart the node", peersVariable)
	} else if !asJSON(c) {
		newProgress(c).notify("If the node is running, send it SIGHUP (`systemctl reload tally`) to apply the change.")
	}
}
