package node

import (
	"fmt"
	"slices"

	cometnode "github.com/cometbft/cometbft/node"
	"github.com/cometbft/cometbft/p2p"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/fork"
	"github.com/tallystick/tallystick/node/genesis"
	"github.com/tallystick/tallystick/node/nodehome"
)

// forkReactor is the name of the fork guard in CometBFT's switch.
const forkReactor = "HISTORY"

// installForkGuard makes the node compare histories with its peers, and keeps it from signing
// at heights that it has lost. The caller gates the consensus reactor.
func (n *Node) installForkGuard() error {
	floor, err := n.signingFloor()
	if err != nil {
		return err
	}
	if floor.Height > 0 {
		n.consensus.SetPrivValidator(floor.Restrict(n.chain.PrivValidator()))
	}
	guard := fork.New(fork.Options{
		ChainID: n.genesis.Doc.ChainID, Blocks: n.env.BlockStore, Validators: n.env.StateStore.LoadValidators,
		ConflictsDir: n.home.ConflictsDir(), Floor: floor, Owner: n.ownerOf, Log: n.log,
	})
	if err := guard.CleanWAL(n.home.ConsensusLogFile()); err != nil {
		return err
	}
	guard.Register(n.registry)
	n.filter.diverged = guard.Refuses
	reactors := map[string]p2p.Reactor{forkReactor: guard}
	for _, name := range []string{"BLOCKSYNC", "EVIDENCE"} {
		reactor, _ := n.chain.Switch().Reactor(name)
		reactors[name] = fork.Gate(reactor, nil)
	}
	cometnode.CustomReactors(reactors)(n.chain)
	if n.env.BlockStore.Height() > 0 {
		n.markStarted()
	}
	return nil
}

// signingFloor finds the blocks that this node is known to have lost.
func (n *Node) signingFloor() (fork.Floor, error) {
	height := n.env.BlockStore.Height()
	floor, err := archiveFloor(n.config, n.home, n.genesis, height)
	if err != nil && height > 0 {
		// An archive outage must not stop a validator. A restored one still waits for
		// resume-votes, which does insist on reading the archive.
		n.log.Warn("cannot check the archive for blocks that this node has lost", "err", err)
	}
	if floor.Height > 0 || height > 0 {
		return floor, nil
	}
	marker, err := fork.NewMarker(n.home.StartedFile(), n.genesis.Doc)
	if err != nil || !marker.Started() {
		return fork.Floor{}, err
	}
	return fork.LostData(marker), nil
}

func archiveFloor(c config.Config, home nodehome.Dir, g *genesis.Document, height int64) (fork.Floor, error) {
	if c.Storage.Archive == "" {
		return fork.Floor{}, nil
	}
	return fork.ArchiveFloor(config.In(string(home), c.Storage.Archive), g, height)
}

// markStarted records that the node has blocks. Failure is not fatal, because a home may be
// read-only except for its data directory.
func (n *Node) markStarted() {
	marker, err := fork.NewMarker(n.home.StartedFile(), n.genesis.Doc)
	if err == nil {
		err = marker.Write()
	}
	if err != nil {
		n.log.Warn("this node could start a new history if it loses its data directory; make the home directory writable and restart it", "err", err)
	}
}

// missingBlocks returns an error while this node is a validator that may not sign the next
// block, because that block is known to exist.
func (n *Node) missingBlocks() error {
	guard, _ := n.chain.Switch().Reactor(forkReactor)
	next := n.env.BlockStore.Height() + 1
	missing := guard.(*fork.Guard).Floor().Check(next)
	if missing == nil {
		return nil
	}
	if validators, err := n.env.StateStore.LoadValidators(next); err == nil && !validators.HasAddress(n.env.PubKey.Address()) {
		return nil
	}
	return missing
}

// reportMissingBlocks logs missing blocks, and stops a sole validator that has no peer to
// fetch them from.
func (n *Node) reportMissingBlocks() {
	missing := n.missingBlocks()
	if missing == nil {
		return
	}
	hasPeers := slices.ContainsFunc(peerIDs(n.config.P2P.Peers), func(id string) bool { return id != n.ID() })
	if !hasPeers && n.consensus.GetRoundState().Validators.Size() == 1 {
		n.fail(missing)
		return
	}
	n.log.Warn("this validator does not vote until it has fetched the missing blocks from its peers", "reason", missing)
}

// checkNotArchived fails unless the configured archive is known to have no block that the
// stopped node in home lacks. height is the block that the node is to vote on.
func checkNotArchived(c config.Config, home nodehome.Dir, height int64) error {
	if c.Storage.Archive == "" {
		return nil
	}
	g, err := genesis.Read(home.GenesisFile())
	if err != nil {
		return err
	}
	_, latest, err := keptBlocks(home, c.State)
	if err != nil {
		return err
	}
	floor, err := archiveFloor(c, home, g, latest)
	if err != nil {
		return fmt.Errorf("cannot tell whether the configured archive already has block %d: %w; mount or repair the archive, "+
			"or clear storage.archive in config.toml if it is lost permanently", height, err)
	}
	return floor.Reason
}
