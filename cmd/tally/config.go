package main

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/genesis"
	"github.com/tallystick/tallystick/node/nodehome"
)

func newConfigShow() *cobra.Command {
	c := &cobra.Command{
		Use:   "show",
		Short: "Show every setting, its value and where it comes from",
		Long: "Show the settings that the node in --home runs with: those of its config.toml, with the\n" +
			"environment over them and the defaults beneath.",
		Example: "  tally config show --home /srv/tally\n  tally config show --json",
	}
	home := homeFlag(c)
	return running(c, func(c *cobra.Command, _ []string) error {
		settings, err := config.Show(nodehome.Dir(*home).ConfigFile())
		if err != nil {
			return noConfig(*home, err)
		}
		var t strings.Builder
		for _, s := range settings {
			origin := string(s.Source)
			if s.Source == config.FromEnvironment {
				origin += " " + s.Variable
			}
			// A list has a line for each of its items, and may be long: one line here.
			value := strings.Join(strings.Fields(s.Value), " ")
			if !strings.Contains(s.Value, "\n") {
				value = s.Value
			}
			fmt.Fprintf(&t, "%-36s %-24s %s\n", s.Key, value, origin)
		}
		return show(c, settings, t.String())
	})
}

func newConfigCheck() *cobra.Command {
	c := &cobra.Command{
		Use:     "check",
		Short:   "Check a node's configuration, without starting it",
		Example: "  tally config check --home /srv/tally",
	}
	home := homeFlag(c)
	return running(c, func(c *cobra.Command, _ []string) error {
		file := nodehome.Dir(*home).ConfigFile()
		settings, err := config.Load(file)
		if err != nil {
			return noConfig(*home, err)
		}
		dir, log := nodehome.Dir(*home), node.NewLogger(c.ErrOrStderr(), config.Log{Format: "text", Level: "warn"})
		if err := errors.Join(node.CheckFiles(settings, dir, log), node.CheckArchive(settings.Storage, dir)); err != nil {
			return fails(exitConfig, err, "correct the file, or the setting, and check again")
		}
		return show(c, map[string]any{"file": file, "ok": true}, file+" is in order\n")
	})
}

// noConfig explains why there is no configuration to show.
func noConfig(home string, err error) error {
	hint := "correct the file, or the environment, and check again"
	if errors.Is(err, fs.ErrNotExist) {
		hint = fmt.Sprintf("make a node with `tally init --home %s`", shellWord(home))
	}
	return inHome(err, home, hint)
}

func newConfigAddPeers() *cobra.Command {
	c := &cobra.Command{
		Use:   "add-peers FILE...",
		Short: "Add the nodes of other members to p2p.peers",
		Long: "Add the nodes that the FILEs name, each a member's card or a genesis document, to p2p.peers in the\n" +
			"config.toml of --home, where nothing else changes. A node that is there already gets the address in\n" +
			"the card. The node in --home dials them from its next start on.",
		Example: "  tally config add-peers --home /srv/tally bank-e.json",
		Args:    atLeastOneFile,
	}
	home := homeFlag(c)
	return running(c, func(c *cobra.Command, files []string) error {
		if _, err := loadConfig(*home); err != nil {
			return err
		}
		peers, err := genesis.AddPeers(nodehome.Dir(*home), files)
		if err != nil {
			return fails(exitConfig, err, "")
		}
		return show(c, map[string]any{"peers": peers}, fmt.Sprintf("  peer    %s\n", strings.Join(peers, "\n  peer    ")))
	})
}

func atLeastOneFile(_ *cobra.Command, given []string) error {
	if len(given) == 0 {
		return errors.New("the argument FILE is missing")
	}
	return nil
}
