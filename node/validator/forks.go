package validator

import (
	"fmt"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/validator/fork"
)

// installForkGuard makes the node compare histories with its peers, and keeps it from signing at heights that
// it has lost. The caller must wrap the consensus reactor in fork.Gate.
func (v *Validator) installForkGuard(owner func(nodeID string) string, r *prometheus.Registry) error {
	floor, err := v.signingFloor()
	if err != nil {
		return err
	}
	key := v.engine.Signer()
	if v.o.External {
		key = v.signer.External(key)
	}
	v.key = keyWatch{PrivValidator: key, atStart: v.engine.PubKey}
	v.votes.PrivValidator = floor.Restrict(&v.key)
	v.engine.Consensus.SetPrivValidator(&v.votes)
	data, e := v.o.Data, v.engine
	v.guard = fork.New(fork.Options{
		ChainID: data.Genesis.Doc.ChainID, Blocks: e.Chain.BlockStore, Validators: e.Chain.LoadValidators,
		ConflictsDir: data.Home.ConflictsDir(), LockFile: data.Home.ValidatorLockFile(), Floor: floor,
		Peers: v.o.Peers, Owner: owner, Log: v.log,
	})
	if err := v.guard.CleanWAL(data.Home.ConsensusLogFile()); err != nil {
		return err
	}
	v.guard.Register(r)
	e.SetReactor("HISTORY", v.guard)
	for _, name := range []string{comet.BlockSyncReactor, comet.EvidenceReactor} {
		reactor, _ := e.Switch().Reactor(name)
		e.SetReactor(name, fork.Gate(reactor, nil))
	}
	if v.engine.Chain.Height() > 0 {
		v.markStarted()
	}
	return nil
}

// Diverged reports whether a peer has been found to have a conflicting history.
func (v *Validator) Diverged(nodeID string) bool { return v.guard.Refuses(nodeID) }

// MayHaveForkedFrom reports whether this validator could commit alone when it started, and has not recently confirmed that it has
// all of a peer's blocks. If the validator runs on an old copy of its data, its own state may not list that peer.
func (v *Validator) MayHaveForkedFrom(nodeID string) bool {
	return v.startedAlone && !v.guard.Matched(nodeID)
}

// DivergedPeers counts the peers that were recently found to have a conflicting history.
func (v *Validator) DivergedPeers() int { return v.guard.DivergedPeers() }

// signingFloor finds the blocks that this node is known to have lost.
func (v *Validator) signingFloor() (fork.Floor, error) {
	height := v.engine.Chain.Height()
	floor, err := archiveFloor(v.o.Data.Config, v.o.Data.Home, v.o.Data.Genesis, height)
	if err != nil && height > 0 {
		// An archive outage must not stop a validator. A validator restored from a backup still waits for
		// `tally resume-votes`, which fails if the archive is unreadable.
		v.log.Warn("cannot check the archive for blocks that this node has lost", "err", err)
	}
	if height == 0 {
		marker, err := fork.NewMarker(v.o.Data.Home.StartedFile(), v.o.Data.Genesis.Doc)
		if err != nil {
			return fork.Floor{}, err
		}
		if marker.Started() {
			floor = floor.With(fork.LostData(marker))
		}
	}
	recorded, err := recordedFloor(v.o.Data.Home, v.o.Data.Genesis, height)
	return floor.With(recorded), err
}

// recordedFloor returns the floor of the blocks that the node's other stores have shown to be lost.
func recordedFloor(home nodehome.Dir, g *genesis.Document, height int64) (fork.Floor, error) {
	lost, err := datadir.ReadLostBlocks(home, g.Network.Hash)
	problem := lost.Problem(ledger.Height(height))
	if problem == "" {
		return fork.Floor{}, err
	}
	return fork.Floor{Height: int64(lost.Height), Reason: fmt.Errorf("%w: %s, so continuing would fork the chain and void receipts; %s",
		fork.ErrBlocksMissing, problem, datadir.LostBlocksRemedy)}, nil
}

func archiveFloor(c config.Config, home nodehome.Dir, g *genesis.Document, height int64) (fork.Floor, error) {
	if c.Storage.Archive == "" {
		return fork.Floor{}, nil
	}
	return fork.ArchiveFloor(config.In(string(home), c.Storage.Archive), g, height)
}

// markStarted records that the node has blocks. Failure is not fatal, because the home directory may be
// read-only except for its data directory.
func (v *Validator) markStarted() {
	marker, err := fork.NewMarker(v.o.Data.Home.StartedFile(), v.o.Data.Genesis.Doc)
	if err == nil {
		err = marker.Write()
	}
	if err != nil {
		v.log.Warn("this node could start a new history if it loses its data directory; make the home directory writable and restart the node", "err", err)
	}
}

// missingBlocks returns an error if this node is a validator and must not sign its next block, because the
// network is known to have committed that block already.
func (v *Validator) missingBlocks() error {
	next := v.engine.Chain.Height() + 1
	if missing := v.guard.Floor().Check(next); missing != nil && v.validates(next) {
		return missing
	}
	return nil
}

// validates reports whether this node's key is in the validator set of a height. It returns true if the set is unknown.
func (v *Validator) validates(height int64) bool {
	validators, err := v.engine.Chain.LoadValidators(height)
	return err != nil || validators.HasAddress(v.engine.PubKey.Address())
}

// reportMissingBlocks logs missing blocks, and stops a sole validator that has no peer to
// fetch them from.
func (v *Validator) reportMissingBlocks() {
	missing := v.missingBlocks()
	if missing == nil {
		return
	}
	if len(v.o.Peers()) == 0 && v.engine.Consensus.GetRoundState().Validators.Size() == 1 {
		v.o.Fail(missing)
		return
	}
	v.log.Warn("this validator does not vote until it has fetched the missing blocks from its peers", "reason", missing)
}
