package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/cmd/internal/nodecmd"
	"github.com/tallystick/tallystick/cmd/internal/program"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/tools/recovery"
)

func newJoin() *cobra.Command {
	c := &cobra.Command{
		Use:   "join",
		Short: "Sync a node from a snapshot of a running network, and start it",
		Long: "Fetch a snapshot of the ledger from peers, verify it against the genesis document, " +
			"and run the node in --home from that state until Ctrl-C. Afterwards, use `tally start`.\n\n" +
			"Use this command for a new node, or for a node that has lost data/. If --home has no node, one is created. " +
			"If no peer has a snapshot, the node replays all blocks from genesis instead.\n\n" +
			"If the peers prove conflicting histories, nothing is restored, and the error has a command for joining each side.\n\n" +
			"If storage.archive is set, the command prefers a snapshot that leaves no gap in the archive, and otherwise warns.\n\n" +
			"The command fails if no peer is connected and no snapshot data has arrived for ten minutes. If it is interrupted, run it again to resume.",
		Example: "  tally join --home /srv/tally --genesis genesis.json --peers 8c1f…@node.bank-a.example:26656\n" +
			"  tally join --home /srv/tally",
	}
	home := nodecmd.HomeFlag(c)
	document := c.Flags().String("genesis", "", "`FILE` with the network's genesis document; defaults to the one in --home")
	peers := c.Flags().StringSlice("peers", nil, "comma-separated `ID@HOST:PORT` of nodes to fetch from, "+
		"in addition to p2p.peers and the member cards in the genesis document")
	only := c.Flags().Bool("only", false, "fetch the snapshot only from --peers, and fail if they have none")
	newest := c.Flags().Bool("newest", false, "do not prefer an older snapshot that continues storage.archive; implied by --only")
	return withAction(c, func(c *cobra.Command, _ []string) error {
		if *only && len(*peers) == 0 {
			return noPeerFailure()
		}
		return nodecmd.Run(c, *home, nodeOptions(), func() (config.Config, error) {
			settings, err := prepareJoin(nodehome.Dir(*home), *document, *peers)
			if err != nil {
				return settings, err
			}
			fetch := settings
			if *only {
				fetch.P2P.Peers = *peers
			}
			return settings, join(c, fetch, *home, *only, *newest)
		})
	})
}

// peersVariable is the environment variable for p2p.peers.
const peersVariable = "TALLY_P2P_PEERS"

// prepareJoin applies --genesis and --peers to the home, and creates the home if necessary.
func prepareJoin(home nodehome.Dir, document string, peers []string) (config.Config, error) {
	if _, err := os.Stat(home.ConfigFile()); errors.Is(err, fs.ErrNotExist) {
		if document == "" {
			return config.Config{}, exitError(exitUsage, fmt.Errorf("there is no node in %s yet", home),
				"to create one, pass --genesis FILE and --peers ID@HOST:PORT")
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
		for _, peer := range peers { // an invalid entry would make the file unusable
			probe := config.Default()
			probe.P2P.Peers = []string{peer}
			if err := probe.Validate(); err != nil {
				return config.Config{}, exitError(exitConfig, err, "write each of --peers as ID@HOST:PORT")
			}
		}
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

// join restores a snapshot from peers, unless the node already has blocks. If `only` is set, the operator has chosen these
// peers' history, so the node must not replay the blocks of its other peers instead, or start before the fork.
func join(c *cobra.Command, settings config.Config, home string, only, newest bool) error {
	log := node.NewLogger(c.ErrOrStderr(), settings.Log)
	identity, err := nodehome.ReadIdentity(nodehome.Dir(home))
	if err != nil {
		return nodecmd.HomeFailure(err, home, "")
	}
	p := newProgress(c)
	p.notify(fmt.Sprintf("Asking %d peers for a snapshot. This node's ID is %s: "+
		"on a network with members, a member must list this ID among its nodes.", len(settings.P2P.Peers), identity.NodeID))
	report := recovery.JoinReporter{Reporter: p.reporter(), Chunks: counter[int](p, "Downloaded chunk %d of %d")}
	joined, err := recovery.Join(c.Context(), settings, home, newest || only, log, report)
	if conflict, is := errors.AsType[*recovery.ConflictError](err); is {
		return exitError(exitFailed, err, chooseSideText(conflict, settings.P2P.Peers, home))
	}
	switch {
	case errors.Is(err, recovery.ErrHasChain):
		p.notify(fmt.Sprintf("No snapshot is needed: %s. Starting from that block.", err))
		if joined != nil {
			p.notify(checkHashText(joined))
		}
		return nil
	case errors.Is(err, recovery.ErrNoSnapshot) && only:
		return exitError(exitFailed, err, "ask an operator of --peers to run `tally snapshot create`, and try again")
	case errors.Is(err, recovery.ErrNoSnapshot):
		p.notify("No peer has a valid snapshot, so the node replays all blocks from genesis.")
		return nil
	case err != nil:
		return resumable(c, err)
	}
	p.notify("If this node has a backup, keep it and use a new directory for `tally backup`, because the node now lacks the earlier blocks.")
	return show(c, joined, "\nRestored the snapshot.\n"+checkHashText(joined))
}

// chooseSideText gives the command that joins each side of a conflict. The addresses are those in p2p.peers.
func chooseSideText(conflict *recovery.ConflictError, addresses []string, home string) string {
	var t strings.Builder
	t.WriteString(`ask the members which history is valid (see docs/recover/forks.md), and run its command:`)
	for _, side := range conflict.Sides {
		var peers []string
		for _, id := range side.Peers {
			for _, address := range addresses {
				if strings.HasPrefix(address, string(id)+"@") {
					peers = append(peers, address)
				}
			}
		}
		fmt.Fprintf(&t, "\n\nBlock %d has the hash %s, according to %d of the peers:\n  tally join --home %s --only --peers %s",
			side.Height, side.Hash, len(side.Peers), program.ShellWord(home), program.ShellWord(strings.Join(peers, ",")))
	}
	return t.String()
}
