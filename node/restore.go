package node

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	sm "github.com/cometbft/cometbft/state"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/chainproof"
	"github.com/tallystick/tallystick/node/genesis"
	"github.com/tallystick/tallystick/node/nodehome"
	"github.com/tallystick/tallystick/node/snapshot"
)

// provenSnapshot is one that belongs to the network's chain.
type provenSnapshot struct {
	*snapshot.Snapshot
	proof *chainproof.Proof
	state sm.State // of CometBFT
}

// prove checks from the genesis alone that a snapshot belongs to the chain. Its state may not
// be there yet.
func prove(g *genesis.Document, s *snapshot.Snapshot) (*provenSnapshot, error) {
	if s.NetworkHash != g.Network.Hash {
		return nil, fmt.Errorf("it is of the network %q, and this node's genesis document is of %q", s.Network, g.Network.ID)
	}
	founders, err := g.Founders()
	if err != nil {
		return nil, err
	}
	proof, state, err := chainproof.Read(s.Proof, int64(s.Height), g.Doc.ChainID, founders, *g.Doc.ConsensusParams)
	if err != nil {
		return nil, err
	}
	if !bytes.Equal(state.AppHash, s.Root[:]) || state.LastBlockTime.Unix() != int64(s.Time) {
		return nil, fmt.Errorf("its proof is of the root %x and the time %d, and it names %s and %d", state.AppHash, state.LastBlockTime.Unix(), s.Root, s.Time)
	}
	return &provenSnapshot{s, proof, state}, nil
}

// verifyProof checks a proof from a genesis document alone.
func verifyProof(g *genesis.Document, p *chainproof.Proof) (sm.State, error) {
	founders, err := g.Founders()
	if err != nil {
		return sm.State{}, err
	}
	return p.Verify(g.Doc.ChainID, founders, *g.Doc.ConsensusParams)
}

// VerifySnapshot checks a whole snapshot against a genesis document. It needs a directory for what
// does not fit into memory.
func VerifySnapshot(document string, s *snapshot.Snapshot, scratch string) (*Joined, error) {
	g, err := genesis.Read(document)
	if err != nil {
		return nil, err
	}
	proven, err := prove(g, s)
	if err != nil {
		return nil, err
	}
	return proven.joined(), s.Verify(scratch)
}

// restore stages a node's data from a snapshot, for finishRestore.
func restore(home nodehome.Dir, s *provenSnapshot, o config.State) error {
	made, err := resetStaging(home)
	if err != nil {
		return err
	}
	// The empty index replaces one that starts at genesis and would need the skipped blocks.
	if err := errors.Join(os.MkdirAll(made.SnapshotsDir(), 0o700), os.MkdirAll(made.IndexDir(), 0o700)); err != nil {
		return err
	}
	for _, step := range []func(nodehome.Dir, *provenSnapshot, config.State) error{restoreLedger, restoreChain} {
		if err := step(made, s, o); err != nil {
			return errors.Join(err, os.RemoveAll(string(made))) // another snapshot may need the disk space
		}
	}
	// The node keeps the snapshot, to start its index from and to serve to peers.
	if err := os.Rename(s.Dir, filepath.Join(made.SnapshotsDir(), snapshot.DirectoryName(s.Height))); err != nil {
		return err
	}
	return markReady(home)
}

// restoreLedger makes the committed state. Nobody knows how much a snapshot holds before it is read:
// so it is no store, and nothing of it is held in memory, until its root has turned out right.
func restoreLedger(made nodehome.Dir, s *provenSnapshot, o config.State) error {
	options := store.Options{CacheBytes: o.CacheBytes, BufferBytes: o.BufferBytes}
	written := 0
	err := store.Restore(made.LedgerDir(), options, s.Height, s.Time, s.Root, func(set func(key, value []byte) error) error {
		return s.ProvenState(made.DataDir(), func(key, value []byte) error {
			if written += len(key) + len(value); written > snapshot.ChunkBytes {
				written = 0
				if err := checkFreeSpace(made.DataDir()); err != nil {
					return err
				}
			}
			return set(key, value)
		})
	})
	if err != nil {
		return err
	}
	restored, err := store.Open(made.LedgerDir(), options) // which compares the root
	if err != nil {
		return err
	}
	return restored.Close()
}

// restoreChain makes CometBFT's stores, and the links that later proofs need.
func restoreChain(made nodehome.Dir, s *provenSnapshot, o config.State) error {
	dbs := &databases{dir: made.DataDir(), bufferBytes: o.BufferBytes}
	blocks, states, err := dbs.stores()
	if err == nil {
		err = s.proof.Bootstrap(s.state, blocks, states)
	}
	return errors.Join(err, chainproof.Links(made.LinksDir()).KeepAll(s.proof), dbs.Close())
}

// remakeLedger rebuilds the lost committed state of a pruned node from its newest snapshot.
// CometBFT then replays the later blocks. It closes the empty store.
func (n *Node) remakeLedger(base int64) error {
	all, err := snapshot.List(n.home.SnapshotsDir())
	if err != nil {
		return err
	}
	slices.Reverse(all)
	newest := n.firstWhole(all, func(s *snapshot.Snapshot) bool { return int64(s.Height)+1 >= base })
	if newest == nil {
		return n.chainDamaged(fmt.Errorf("the committed state is lost, the oldest block that is kept is %d, and there is no snapshot", base))
	}
	n.log.Warn("the committed state is lost; rebuilding it from the newest snapshot and the later blocks", "snapshot", newest.Height)
	s, err := prove(n.genesis, newest)
	if err != nil {
		return n.chainDamaged(fmt.Errorf("the committed state is lost, and the snapshot in %s is invalid: %w", newest.Dir, err))
	}
	empty := n.store
	n.store = nil
	if err := empty.Close(); err != nil {
		return err
	}
	made, err := resetStaging(n.home)
	if err != nil {
		return err
	}
	if err := restoreLedger(made, s, n.config.State); err != nil {
		return n.chainDamaged(err)
	}
	if err := markReady(n.home); err != nil {
		return err
	}
	return finishRestore(n.home)
}

// The names of CometBFT's databases.
const (
	blockDatabase = "blockstore"
	stateDatabase = "state"
)
