package archive

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/smt"
	"github.com/tallystick/tallystick/node/genesis"
)

// Verify checks every file against the manifest, every block against the one before it, and the
// votes for it against the validators of its height, who follow from the genesis document g.
// Where the archive begins later than with block 1, its first validators are believed. good is
// told of each range. Its time is that of some thousand signatures a second.
func (a *Archive) Verify(g *genesis.Document, good func(Range) error) error {
	if err := a.Of(g); err != nil {
		return err
	}
	next := Follower{network: a.Network}
	if a.First() == 1 {
		first, err := Follow(g)
		if err != nil {
			return err
		}
		next = *first
	}
	return a.verify(next, good)
}

func (a *Archive) verify(next Follower, good func(Range) error) error {
	for _, r := range a.Ranges {
		if err := a.Check(r); err != nil {
			return err
		}
		if err := a.Blocks(r, next.Take); err != nil {
			return fmt.Errorf("%s: %w", a.File(r), err)
		}
		if !bytes.Equal(next.last.Hash, r.Block[:]) || next.seconds != int64(r.Time) {
			return fmt.Errorf("%s: the manifest names another hash or time for block %d than its file has", a.Dir, r.Last)
		}
		if err := good(r); err != nil {
			return err
		}
	}
	return nil
}

// CheckMetadata reports a missing manifest, and a missing or damaged genesis.json. The blocks of
// such an archive can still be restored.
func (a *Archive) CheckMetadata() error {
	if a.NoManifest {
		return fmt.Errorf("%s has no %s, so files after block %d may be missing too: copy the archive again, or repair it with `tally archive create`",
			a.Dir, manifestName, a.Last())
	}
	if g, err := genesis.Read(a.GenesisFile()); err != nil || a.Of(g) != nil {
		return fmt.Errorf("%s is missing or damaged: replace it with the network's genesis document", a.GenesisFile())
	}
	return nil
}

// Of refuses a genesis document that is not the one of the archive.
func (a *Archive) Of(g *genesis.Document) error {
	if g.Doc.ChainID != a.Network {
		return fmt.Errorf("the archive %s is of the network %q, and the genesis document of %q: name the one that belongs to the other", a.Dir, a.Network, g.Doc.ChainID)
	}
	if a.Genesis != crypto.Hash(g.Hash) {
		return fmt.Errorf("the archive %s began with another genesis document of the network %q: its SHA-256 is %x, and that of the one given %x; "+
			"ask other members which is theirs", a.Dir, a.Network, a.Genesis[:], g.Hash)
	}
	return nil
}

// Follower checks that each block follows from the one before.
type Follower struct {
	network    string
	root       []byte         // that block 1 must have; nil later
	validators []byte         // the hash of those of the next block; nil: any
	last       *types.BlockID // of the block before; nil: any
	seconds    int64          // its time
}

// Follow checks the blocks of the network that g founds, from block 1 on.
func Follow(g *genesis.Document) (*Follower, error) {
	founders, err := g.Founders()
	if err != nil {
		return nil, err
	}
	state, err := g.Ledger.Build()
	if err != nil {
		return nil, err
	}
	tree, err := smt.Build(0, func(yield func(key, value []byte) bool) {
		for _, c := range state.Changes {
			if !yield(c.Key, c.Value) {
				return
			}
		}
	})
	if err != nil {
		return nil, err
	}
	root := tree.Root()
	return &Follower{network: g.Doc.ChainID, validators: founders.Hash(), last: &types.BlockID{}, root: root[:]}, nil
}

// Take checks the next block. All its content is covered by its hash, for which the votes are.
func (f *Follower) Take(b *Block) error {
	parts, err := b.MakePartSet(types.BlockPartSizeBytes)
	if err != nil {
		return fmt.Errorf("block %d: %w", b.Height, err)
	}
	id := types.BlockID{Hash: b.Hash(), PartSetHeader: parts.Header()}
	switch {
	case b.ChainID != f.network:
		err = fmt.Errorf("it is of the network %q", b.ChainID)
	case f.last != nil && !b.LastBlockID.Equals(*f.last):
		err = errors.New("it does not follow the block before it")
	case f.root != nil && !bytes.Equal(b.AppHash, f.root):
		err = errors.New("it begins with another state than that of the genesis document")
	case f.validators != nil && !bytes.Equal(b.ValidatorsHash, f.validators), !bytes.Equal(b.ValidatorsHash, b.Validators.Hash()):
		err = errors.New("it is of other validators than those that the block before it names, or the genesis document")
	default:
		err = b.Validators.VerifyCommit(f.network, id, b.Height, b.Commit)
	}
	if err != nil {
		return fmt.Errorf("block %d is not the network's: %w", b.Height, err)
	}
	f.root, f.validators, f.last, f.seconds = nil, b.NextValidatorsHash, &id, b.Time.Unix()
	return nil
}
