package archive

import (
	"bytes"
	"errors"
	"fmt"

	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/storage/disk"
)

// Verify checks every file against the manifest, and every block against its parent and its validators'
// signatures, starting from the genesis document g. If the archive starts after block 1, its first validator
// set is trusted without proof. Verify calls `verified` after each range. Most of the time goes to checking
// signatures, at a few thousand per second.
func (a *Archive) Verify(g *genesis.Document, verified func(Range) error) error {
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
	return a.verify(next, verified)
}

func (a *Archive) verify(next Follower, verified func(Range) error) error {
	take := func(b *Block) error {
		_, err := next.Take(b)
		return err
	}
	for _, r := range a.Ranges {
		if err := a.Check(r); err != nil {
			return err
		}
		if err := a.Blocks(r, take); err != nil {
			return fmt.Errorf("%s: %w", a.File(r), err)
		}
		if !bytes.Equal(next.last.Hash, r.Block[:]) || next.seconds != int64(r.Time) {
			return fmt.Errorf("%s: the hash or time of block %d differs between the manifest and the block file", a.Dir, r.Last)
		}
		if err := verified(r); err != nil {
			return err
		}
	}
	return nil
}

// CheckMetadata returns an error if the manifest is missing, or if genesis.json or a successor's state file is
// missing or damaged. The blocks of such an archive can still be restored.
func (a *Archive) CheckMetadata() error {
	if a.NoManifest {
		return fmt.Errorf("%s has no %s, so files after block %d may be missing too: copy the archive again, or repair it with `tally archive create`",
			a.Dir, manifestName, a.Last())
	}
	g, err := genesis.Read(a.GenesisFile())
	if disk.Exhausted(err) {
		return err
	}
	if err != nil || a.Of(g) != nil {
		return fmt.Errorf("%s is missing or damaged: replace it with the network's genesis document", a.GenesisFile())
	}
	return g.CheckStateFile()
}

// The Of method checks that the archive belongs to the network that the genesis document g defines.
func (a *Archive) Of(g *genesis.Document) error {
	if g.Doc.ChainID != a.Network {
		return fmt.Errorf("the archive %s belongs to network %q, but the genesis document belongs to %q: "+
			"use an archive and a genesis document of the same network",
			a.Dir, a.Network, g.Doc.ChainID)
	}
	if a.Genesis != crypto.Hash(g.Hash) {
		return fmt.Errorf("the archive %s has a different genesis document for network %q: its SHA-256 is %x, but the given document's is %x; "+
			"compare both hashes with those of other members", a.Dir, a.Network, a.Genesis[:], g.Hash)
	}
	return nil
}

// Follower verifies a sequence of consecutive blocks.
type Follower struct {
	network    string
	root       []byte         // the state root that block 1 must have; nil afterwards
	validators []byte         // the hash of the next block's validators; nil accepts any
	last       *types.BlockID // the previous block; nil accepts any
	seconds    int64          // the previous block's time

	voters    *types.ValidatorSet // of the previous block; nil if unknown
	commit    *types.Commit       // the previous block's valid commit; nil if unknown
	misstated *types.Commit       // that commit as the source supplied it, if it needed correction
}

// Follow returns a Follower that starts at block 1 of the network that g defines.
func Follow(g *genesis.Document) (*Follower, error) {
	state, err := g.InitialState()
	if err != nil {
		return nil, err
	}
	root := store.RootOf(state.Changes)
	return &Follower{network: g.Doc.ChainID, validators: g.Founders().Hash(), last: &types.BlockID{}, root: root[:]}, nil
}

// FollowState returns a Follower that starts at the block after a state.
func FollowState(s sm.State) *Follower {
	return &Follower{network: s.ChainID, validators: s.Validators.Hash(), last: &s.LastBlockID, voters: s.LastValidators}
}

// Take verifies the next block, which may have a Flaw. The result has the block's valid commit, even if the source
// misstates it, so callers must use that commit instead of the source's.
func (f *Follower) Take(b *Block) (Signed, error) {
	signed, err := f.check(b)
	if err != nil {
		return Signed{}, fmt.Errorf("block %d is not part of the network's chain: %w", b.Height, err)
	}
	if f.misstated != nil && b.Refutes(signed, f.misstated) {
		return Signed{}, fmt.Errorf("the commit of block %d has a wrong round, height or block ID, and differs from the commit in block %d: "+
			"use another copy of the archive", b.Height-1, b.Height)
	}
	*f = Follower{
		network: f.network, validators: b.NextValidatorsHash, last: &signed.ID, seconds: b.Time.Unix(),
		voters: b.Validators, commit: signed.Commit,
	}
	if signed.Corrected {
		f.misstated = b.Commit
	}
	return signed, nil
}

// check verifies a block against its parent and its votes.
func (f *Follower) check(b *Block) (Signed, error) {
	switch {
	case b.ChainID != f.network:
		return Signed{}, fmt.Errorf("it belongs to network %q", b.ChainID)
	case f.last != nil && !b.LastBlockID.Equals(*f.last):
		return Signed{}, errors.New("it does not follow the previous block")
	case f.root != nil && !bytes.Equal(b.AppHash, f.root):
		return Signed{}, errors.New("its initial state does not match the genesis document")
	case f.validators != nil && !bytes.Equal(b.ValidatorsHash, f.validators), !bytes.Equal(b.ValidatorsHash, b.Validators.Hash()):
		return Signed{}, errors.New("its validators do not match the previous block or the genesis document")
	}
	signed, err := b.VerifyCommit(f.network, b.Validators)
	isLast := b.ClaimedID.IsZero()
	switch {
	case err != nil && isLast && b.MayPrecedeFlaw():
		return Signed{}, fmt.Errorf("%w; if the next block is faulty, the archive needs that block too: add it with `tally archive create`", err)
	case err != nil:
		return Signed{}, err
	case signed.Corrected && isLast && !b.MayPrecedeFlaw():
		return Signed{}, errors.New("its commit has a wrong round, height or block ID")
	}
	voters := f.voters
	if voters == nil { // an archive lacks the voters for the parent of its first block, but they rarely differ from that block's
		if voters = b.Validators; b.Height > 1 && b.validLastCommit(voters) == nil {
			return signed, nil
		}
	}
	_, err = b.CheckLastCommit(signed, voters, f.commit)
	return signed, err
}
