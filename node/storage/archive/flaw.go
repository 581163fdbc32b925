package archive

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/cometbft/cometbft/crypto/merkle"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/comet/screen"
	"github.com/tallystick/tallystick/node/storage/chainproof"
)

// Flaw is a defect in bytes that a block's hash does not cover. Validators on releases up to 0.3.0 can commit
// such a block. A flaw does not affect the block's transactions or results.
type Flaw string

const (
	// NonCanonical means that the validators signed a different encoding of the block than the canonical one.
	NonCanonical Flaw = "encoding"
	// WrongLastCommit means that the block contains valid votes for its parent, under a wrong round, height or
	// block ID.
	WrongLastCommit Flaw = "lastCommit"
)

// Describe returns a clause that says what is wrong with the block at height.
func (f Flaw) Describe(height int64) string {
	if f == NonCanonical {
		return fmt.Sprintf("block %d was committed in a non-canonical encoding", height)
	}
	return fmt.Sprintf("block %d contains a commit for block %d with a wrong round, height or block ID", height, height-1)
}

// FlawAdvice says how to start a node whose chain has a Flaw at height.
func FlawAdvice(height int64) string {
	return fmt.Sprintf("start new nodes from a snapshot of height %d or later (see docs/releases/faulty-blocks.md)", height+1)
}

// At returns the error for a flaw at height. An altered copy of a sound chain can have the same symptoms, and
// only an audit distinguishes the two.
func (f Flaw) At(height int64) error {
	return fmt.Errorf("%s, or this copy was altered: run `tally audit`, which distinguishes the two and names the proposer; if it reports a faulty block, %s",
		f.Describe(height), FlawAdvice(height))
}

// Signed describes what the validators signed for a block.
type Signed struct {
	ID           types.BlockID
	Commit       *types.Commit  // valid for ID
	Parts        *types.PartSet // the canonical encoding
	NonCanonical bool           // ID refers to a different encoding than Parts
	Corrected    bool           // the supplied commit differs from Commit in its round, height or block ID
}

// Err returns an error if the block or its supplied commit shows a Flaw.
func (s Signed) Err() error {
	switch {
	case s.NonCanonical:
		return NonCanonical.At(s.Commit.Height)
	case s.Corrected:
		return WrongLastCommit.At(s.Commit.Height + 1)
	}
	return nil
}

// VerifyCommit checks that the validators in set signed the block's hash. It tolerates a Flaw, so the caller must
// check Signed.Err or handle both flaws. It does not verify the block's LastCommit.
func (b *Block) VerifyCommit(chainID string, set *types.ValidatorSet) (Signed, error) {
	if b.Commit == nil {
		return Signed{}, errors.New("the block has no commit")
	}
	parts, err := b.MakePartSet(types.BlockPartSizeBytes)
	if err != nil {
		return Signed{}, err
	}
	canonical := types.BlockID{Hash: b.Hash(), PartSetHeader: parts.Header()}
	if err = screen.VerifyCommit(chainID, set, canonical, b.Height, b.Commit); err == nil {
		return Signed{ID: canonical, Commit: b.Commit, Parts: parts}, nil
	}
	ids := []types.BlockID{canonical}
	own := b.Commit.BlockID
	if !b.Stored.IsZero() {
		own = types.BlockID{Hash: canonical.Hash, PartSetHeader: b.Stored}
	}
	if !own.Equals(canonical) && bytes.Equal(own.Hash, canonical.Hash) && b.matchesHeader() {
		ids = []types.BlockID{own, canonical}
	}
	for _, id := range ids {
		if c := chainproof.CorrectCommit(chainID, set, id, b.Height, b.Commit); c != nil {
			corrected := c.Round != b.Commit.Round || c.Height != b.Commit.Height || !id.Equals(b.Commit.BlockID)
			return Signed{ID: id, Commit: c, Parts: parts, NonCanonical: !id.Equals(canonical), Corrected: corrected}, nil
		}
	}
	return Signed{}, err
}

// HashParts returns the part set header of the bytes that are stored for a block with `total` parts.
func HashParts(s sm.BlockStore, height int64, total uint32) types.PartSetHeader {
	var parts [][]byte
	for i := range int(total) {
		part := s.LoadBlockPart(height, i)
		if part == nil {
			break
		}
		parts = append(parts, part.Bytes)
	}
	return types.PartSetHeader{Total: uint32(len(parts)), Hash: merkle.HashFromByteSlices(parts)}
}

// HasSignedBytes reports whether the validators signed every byte of b, including the fields that its hash omits.
// The argument is the result of VerifyCommit.
func (b *Block) HasSignedBytes(s Signed) bool {
	if b.Stored.IsZero() {
		return !s.NonCanonical
	}
	return b.Stored.Equals(s.ID.PartSetHeader)
}

// matchesHeader reports whether the header determines the block's content, without relying on cached hashes.
// Block 1 has no parent against which to verify its LastCommit, so that commit must be empty.
func (b *Block) matchesHeader() bool {
	message, err := b.ToProto()
	if err == nil {
		_, err = types.BlockFromProto(message)
	}
	c := b.LastCommit
	return err == nil && (b.Height > 1 || c.Height == 0 && c.Round == 0 && c.BlockID.IsZero())
}
