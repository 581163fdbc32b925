package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/genesis"
	"github.com/tallystick/tallystick/node/nodehome"
)

func newJoin() *cobra.Command {
	c := &cobra.Command{
		Use:   "join",
		Short: "Make a node of a running network ready, and run it",
		Long: "Fetch a snapshot of the ledger from the node's peers, prove it from the genesis document, and run\n" +
			"the node in --home from there, until Ctrl-C. Later, `tally start` is enough. It is for a new node\n" +
			"and for one whose data/ was lost. Where --home has no node, one is made. Interrupted, it goes on\n" +
			"where it was. If no peer has a snapshot, the node runs all blocks since the genesis instead.\n" +
			"It fails if no peer answers for ten minutes.",
		Example: "  tally join --home /srv/tally --genesis genesis.json --peers 8c1f…@node.bank-a.example:26656\n" +
			"  tally join --home /srv/tally",
	}
	home := homeFlag(c)
	document := c.Flags().String("genesis", "", "the network's genesis document, a `file`; left out, the one in --home")
	peers := c.Flags().StringSlice("peers", nil, "`ID@HOST:PORT` of nodes to fetch from, with commas; left out, those of p2p.peers\nand of the cards in the genesis document")
	return running(c, func(c *cobra.Command, _ []string) error {
		return runNode(c, *home, func() (config.Config, error) {
			settings, err := prepareJoin(c, nodehome.Dir(*home), *document, *peers)
			if err != nil {
				return settings, err
			}
			return settings, join(c, settings, *home)
		})
	})
}

// peersVariable is the setting p2p.peers in the environment.
const peersVariable = "TALLY_P2P_PEERS"

// prepareJoin puts the flags' part into the home, which it makes where there is none.
func prepareJoin(c *cobra.Command, home nodehome.Dir, document string, peers []string) (config.Config, error) {
	if _, err := os.Stat(home.ConfigFile()); errors.Is(err, fs.ErrNotExist) {
		if document == "" {
			return config.Config{}, fails(exitUsage, fmt.Errorf("there is no node in %s yet", home), "to make one, name the network with --genesis FILE and nodes of it with --peers ID@HOST:PORT")
		}
		settings := config.Default()
		settings.Moniker, settings.P2P.Peers = defaultMoniker(""), peers
		if err := settings.Validate(); err != nil {
			return settings, fails(exitUsage, err, "write each of --peers as ID@HOST:PORT")
		}
		// What would fail later is refused before there are keys.
		g, err := genesis.Joinable(home, document)
		if err != nil {
			return settings, fails(exitConfig, err, "")
		}
		if len(peers) == 0 && len(g.Cards) == 0 && os.Getenv(peersVariable) == "" {
			return settings, noPeer()
		}
		if _, err := nodehome.Init(home, settings); err != nil {
			return settings, initFailed(err)
		}
	} else if len(peers) > 0 {
		if err := config.AddPeers(home.ConfigFile(), peers); err != nil {
			return config.Config{}, fails(exitConfig, err, "")
		}
	}
	if document != "" {
		if err := genesis.Join(home, document); err != nil {
			return config.Config{}, fails(exitConfig, err, "")
		}
	}
	settings, err := loadConfig(string(home))
	if err == nil && len(settings.P2P.Peers) == 0 {
		err = noPeer()
	}
	return settings, err
}

func noPeer() error {
	return fails(exitUsage, errors.New("there is no peer to fetch from"), "name some with --peers ID@HOST:PORT")
}

// join makes the node's data, unless it has some.
func join(c *cobra.Command, settings config.Config, home string) error {
	log, _ := node.NewLeveledLogger(c.ErrOrStderr(), settings.Log)
	identity, err := nodehome.ReadIdentity(nodehome.Dir(home))
	if err != nil {
		return inHome(err, home, "")
	}
	say := func(text string) { fmt.Fprintln(c.ErrOrStderr(), text) }
	say(fmt.Sprintf("Asking %d peers for a snapshot. This node's ID is %s: on a network with members, one of them must list it.", len(settings.P2P.Peers), identity.NodeID))
	joined, err := node.Join(c.Context(), settings, home, log, say)
	switch {
	case errors.Is(err, node.ErrHasChain):
		say(fmt.Sprintf("Nothing is fetched: %s. It goes on from there.", err))
		return nil
	case errors.Is(err, node.ErrNoSnapshot):
		say("No peer has a snapshot that is good: the node runs all blocks since the genesis.")
		return nil
	case err != nil:
		return resumable(c, err)
	}
	return show(c, joined, "\nThis node has the ledger as of\n"+joinedText(joined))
}
