package snapshot

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"

	sm "github.com/cometbft/cometbft/state"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/storage/chainproof"
)

// Proven is a snapshot whose state root has been traced to the network's genesis document.
type Proven struct {
	*Snapshot
	ChainProof *chainproof.Proof
	CometState sm.State
}

// Prove verifies the snapshot's chain proof against a genesis document. It does not read the state,
// which need not have been downloaded yet.
func (s *Snapshot) Prove(g *genesis.Document) (*Proven, error) {
	if s.NetworkHash != g.Network.Hash {
		return nil, fmt.Errorf("the snapshot belongs to network %q, but the genesis document belongs to %q", s.Network, g.Network.ID)
	}
	proof, state, err := chainproof.Read(s.Proof, int64(s.Height), g.Doc.ChainID, g.Founders(), *g.Doc.ConsensusParams)
	if err != nil {
		return nil, err
	}
	if !bytes.Equal(state.AppHash, s.Root[:]) || state.LastBlockTime.Unix() != int64(s.Time) {
		return nil, fmt.Errorf("the snapshot's proof has root %x and time %d, but its manifest has %s and %d",
			state.AppHash, state.LastBlockTime.Unix(), s.Root, s.Time)
	}
	return &Proven{s, proof, state}, nil
}

// ProveHeight builds the proof of the state after a block, and verifies it as a peer would. The next block
// contains the state root, and the block after that contains the votes, so both blocks must be stored.
func ProveHeight(g *genesis.Document, links chainproof.Links, chain chainproof.Chain, height int64) (*chainproof.Proof, sm.State, error) {
	proof, err := links.Build(chain, height, chainproof.HeadersFor(g.Doc.ConsensusParams.Evidence))
	if err != nil {
		return nil, sm.State{}, err
	}
	state, err := proof.Verify(g.Doc.ChainID, g.Founders(), *g.Doc.ConsensusParams)
	return proof, state, err
}

// RestoreLinks rebuilds a lost directory of validator set links from the newest snapshot.
func (k *Keeper) RestoreLinks(g *genesis.Document, dir string) error {
	_ = atomicfile.RemoveTemporary(dir) // the directory may not exist yet
	all := k.All()
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) || len(all) == 0 {
		return nil
	}
	newest := all[len(all)-1]
	s, err := newest.Prove(g)
	if err != nil {
		k.Log.Warn("the newest snapshot is invalid", "directory", newest.Dir, "err", err)
		return nil // the links are rebuilt from the blocks, if those are stored
	}
	partial := dir + ".new"
	if err := errors.Join(os.RemoveAll(partial), os.MkdirAll(partial, 0o700)); err != nil {
		return err
	}
	if err := chainproof.Links(partial).KeepAll(s.ChainProof); err != nil {
		return err
	}
	return atomicfile.Rename(partial, dir)
}
