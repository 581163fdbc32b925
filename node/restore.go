package node

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	sm "github.com/cometbft/cometbft/state"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/config/atomicfile"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/chainproof"
	"github.com/tallystick/tallystick/node/genesis"
	"github.com/tallystick/tallystick/node/nodehome"
	"github.com/tallystick/tallystick/node/snapshot"
)

// A node's data is made from a snapshot in a directory of its own (nodehome.JoinDir), and
// moved into its place when it is whole. readyName is the file there that says so: whoever
// finds it finishes the moving, and nobody starts on half of it.
const readyName = "ready"

// madeData is where the data is made.
func madeData(home nodehome.Dir) nodehome.Dir {
	return nodehome.Dir(filepath.Join(home.JoinDir(), "made"))
}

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

// restore makes a node's data from a snapshot, and leaves the moving to finishRestore.
func restore(home nodehome.Dir, s *provenSnapshot, o config.State) error {
	made := madeData(home)
	if err := errors.Join(os.RemoveAll(string(made)), os.MkdirAll(made.SnapshotsDir(), 0o700)); err != nil {
		return err
	}
	for _, step := range []func(nodehome.Dir, *provenSnapshot, config.State) error{restoreLedger, restoreChain} {
		if err := step(made, s, o); err != nil {
			return errors.Join(err, os.RemoveAll(string(made))) // another snapshot may need the room
		}
	}
	// The index begins with the snapshot, and others may want it too. One that has seen the genesis
	// alone would want the blocks that are left out.
	if err := os.RemoveAll(home.IndexDir()); err != nil {
		return err
	}
	if err := os.Rename(s.Dir, filepath.Join(made.SnapshotsDir(), snapshot.DirectoryName(s.Height))); err != nil {
		return err
	}
	return atomicfile.WriteFile(filepath.Join(home.JoinDir(), readyName), 0o600, nil)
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

// finishRestore moves data that was made whole into its place. After an interruption it goes
// on where it was.
func finishRestore(home nodehome.Dir) error {
	if _, err := os.Stat(filepath.Join(home.JoinDir(), readyName)); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	if err := os.MkdirAll(home.LedgerDir(), 0o700); err != nil {
		return err
	}
	unlock, err := store.Lock(home.LedgerDir())
	if err != nil {
		return err
	}
	if err := errors.Join(moveRestored(home), unlock()); err != nil {
		return fmt.Errorf("put the restored data into its place: %w", err)
	}
	return os.RemoveAll(home.JoinDir())
}

// moveRestored moves the ledger last, whose lock keeps others out until then.
func moveRestored(home nodehome.Dir) error {
	made := madeData(home)
	entries, err := os.ReadDir(made.DataDir())
	if errors.Is(err, fs.ErrNotExist) { // all is in its place, and the removal of the rest was interrupted
		return nil
	}
	if err != nil {
		return err
	}
	last := func(e fs.DirEntry) int {
		if e.Name() == filepath.Base(made.LedgerDir()) {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(entries, func(a, b fs.DirEntry) int { return last(a) - last(b) })
	for _, e := range entries {
		place := filepath.Join(home.DataDir(), e.Name())
		if err := errors.Join(os.RemoveAll(place), os.Rename(filepath.Join(made.DataDir(), e.Name()), place)); err != nil {
			return err
		}
	}
	return nil
}

// remakeLedger makes the committed state from the newest snapshot where that is lost, and the
// first blocks are no longer kept. CometBFT runs the others again. It closes the empty store.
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
	n.log.Warn("the committed state is lost; it is made anew from the newest snapshot and the blocks since", "snapshot", newest.Height)
	s, err := prove(n.genesis, newest)
	if err != nil {
		return n.chainDamaged(fmt.Errorf("the committed state is lost, and the snapshot in %s is no good: %w", newest.Dir, err))
	}
	made, empty := madeData(n.home), n.store
	n.store = nil
	if err := errors.Join(empty.Close(), os.RemoveAll(string(made)), os.MkdirAll(made.DataDir(), 0o700)); err != nil {
		return err
	}
	if err := restoreLedger(made, s, n.config.State); err != nil {
		return n.chainDamaged(err)
	}
	if err := atomicfile.WriteFile(filepath.Join(n.home.JoinDir(), readyName), 0o600, nil); err != nil {
		return err
	}
	return finishRestore(n.home)
}

// The names of CometBFT's databases.
const (
	blockDatabase = "blockstore"
	stateDatabase = "state"
)
