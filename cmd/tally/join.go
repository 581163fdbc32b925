package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/cmd/internal/nodecmd"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/tools/recovery"
)

func newJoin() *cobra.Command {
	c := &cobra.Command{
		Use:   "join",
		Short: "Sync a node from a snapshot of a running network, and start it",
		Long: "Fetch a snapshot of the ledger from peers, verify it against the genesis document, and run the node in --home from that state until Ctrl-C. Afterwards, use `tally start`.\n\n" +
			"Use this command for a new node, or for a node that has lost data/. If --home has no node, one is created. If no peer has a snapshot, the node replays all blocks from genesis instead.\n\n" +
			"The command fails if no peer is connected and no snapshot data has arrived for ten minutes. If it is interrupted, run it again to resume.",
		Example: "  tally join --home /srv/tally --genesis genesis.json --peers 8c1f…@node.bank-a.example:26656\n" +
			"  tally join --home /srv/tally",
	}
	home := nodecmd.HomeFlag(c)
	document := c.Flags().String("genesis", "", "`FILE` with the network's genesis document; defaults to the one in --home")
	peers := c.Flags().StringSlice("peers", nil, "comma-separated `ID@HOST:PORT` of the nodes to fetch from; defaults to p2p.peers and the member cards in the genesis document")
	return withAction(c, func(c *cobra.Command, _ []string) error {
		return nodecmd.Run(c, *home, nodeOptions(), func() (config.Config, error) {
			settings, err := prepareJoin(nodehome.Dir(*home), *document, *peers)
			if err != nil {
				return settings, err
			}
			return settings, join(c, settings, *home)
		})
	})
}

// peersVariable is the environment variable for p2p.peers.
const peersVariable = "TALLY_P2P_PEERS"

// prepareJoin applies --genesis and --peers to the home, and creates the home if necessary.
func prepareJoin(home nodehome.Dir, document string, peers []string) (config.Config, error) {
	if _, err := os.Stat(home.ConfigFile()); errors.Is(err, fs.ErrNotExist) {
		if document == "" {
			return config.Config{}, exitError(exitUsage, fmt.Errorf("there is no node in %s yet", home), "to create one, pass --genesis FILE and --peers ID@HOST:PORT")
		}
		settings := config.Default()
		settings.Moniker, settings.P2P.Peers = defaultMoniker(""), peers
		if err := settings.Validate(); err != nil {
			return settings, exitError(exitUsage, err, "write each of --peers as ID@HOST:PORT")
		}
		// Check the inputs before any keys are generated.
		g, err := genesis.ReadForJoin(home, document)
		if err != nil {
			return settings, exitError(exitConfig, err, "")
		}
		if len(peers) == 0 && len(g.Cards) == 0 && os.Getenv(peersVariable) == "" {
			return settings, noPeerFailure()
		}
		if _, err := nodehome.Init(home, settings); err != nil {
			return settings, initFailure(err)
		}
	} else if len(peers) > 0 {
		if err := config.AddPeers(home.ConfigFile(), peers); err != nil {
			return config.Config{}, exitError(exitConfig, err, "")
		}
	}
	if document != "" {
		if err := genesis.Join(home, document); err != nil {
			return config.Config{}, exitError(exitConfig, err, "")
		}
	}
	settings, err := nodecmd.LoadConfig(string(home))
	if err == nil && len(settings.P2P.Peers) == 0 {
		err = noPeerFailure()
	}
	return settings, err
}

func noPeerFailure() error {
	return exitError(exitUsage, errors.New("there is no peer to fetch from"), "pass --peers ID@HOST:PORT")
}

// join restores a snapshot from peers, unless the node already has blocks.
func join(c *cobra.Command, settings config.Config, home string) error {
	log := node.NewLogger(c.ErrOrStderr(), settings.Log)
	identity, err := nodehome.ReadIdentity(nodehome.Dir(home))
	if err != nil {
		return nodecmd.HomeFailure(err, home, "")
	}
	p := newProgress(c)
	p.notify(fmt.Sprintf("Asking %d peers for a snapshot. This node's ID is %s: on a network with members, a member must list this ID among its nodes.", len(settings.P2P.Peers), identity.NodeID))
	joined, err := recovery.Join(c.Context(), settings, home, log, recovery.JoinReporter{Reporter: p.reporter(), Chunks: counter[int](p, "Downloaded chunk %d of %d")})
	switch {
	case errors.Is(err, recovery.ErrHasChain):
		p.notify(fmt.Sprintf("No snapshot is needed: %s. Starting from that block.", err))
		if joined != nil {
			p.notify(checkHashText(joined))
		}
		return nil
	case errors.Is(err, recovery.ErrNoSnapshot):
		p.notify("No peer has a valid snapshot, so the node replays all blocks from genesis.")
		return nil
	case err != nil:
		return resumable(c, err)
	}
	return show(c, joined, "\nRestored the snapshot.\n"+checkHashText(joined))
}
