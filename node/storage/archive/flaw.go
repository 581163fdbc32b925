package archive

import (
	"bytes"
	"errors"
	"fmt"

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

// Signed describes what the validators signed for a block.
type Signed struct {
	ID           types.BlockID
	Commit       *types.Commit  // valid for ID
	Parts        *types.PartSet // the canonical encoding
	NonCanonical bool           // ID refers to a different encoding than Parts
	Corrected    bool           // the supplied commit differs from Commit in its round, height or block ID
}

// VerifyCommit checks that the validators in set signed the block's hash. It tolerates a Flaw, so the caller must
// also call CheckLastCommit, and check whether the next block Refutes a commit that needed correction.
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
	// Each of these can be wrong, and only the signed one matches the votes.
	for _, header := range []types.PartSetHeader{b.Stored, b.ClaimedID.PartSetHeader, b.Commit.BlockID.PartSetHeader, parts.Header()} {
		id := types.BlockID{Hash: canonical.Hash, PartSetHeader: header}
		if header.IsZero() || !id.Equals(canonical) && !b.matchesHeader() {
			continue
		}
		if c := chainproof.CorrectCommit(chainID, set, id, b.Height, b.Commit); c != nil {
			corrected := c.Round != b.Commit.Round || c.Height != b.Commit.Height || !id.Equals(b.Commit.BlockID)
			return Signed{ID: id, Commit: c, Parts: parts, NonCanonical: !id.Equals(canonical), Corrected: corrected}, nil
		}
	}
	return Signed{}, err
}

// CheckLastCommit completes the verification of a block whose own commit is valid. It returns the block's Flaw, if any, or an
// error if the source may have altered the block. `voters` are the validators of the parent block, and `verified` is a
// commit that is known to be valid for that block, or nil.
//
// The block's hash covers everything except its encoding, and the round, height and block ID of its last commit. The votes
// determine those three fields. If they are wrong, and correcting them gives the signed bytes, the source has altered them.
// If neither form gives the signed bytes, the block is NonCanonical, and nothing shows what its proposer put in those fields.
func (b *Block) CheckLastCommit(s Signed, voters *types.ValidatorSet, verified *types.Commit) (Flaw, error) {
	switch {
	case b.Height == 1:
		if s.NonCanonical && isEncodedAs(withLastCommit(b.Block, &types.Commit{}), s.ID) {
			return "", errors.New("the first block contains a commit")
		}
	case !sameCommit(b.LastCommit, verified):
		if err := voters.VerifyCommit(b.ChainID, b.LastBlockID, b.Height-1, b.LastCommit); err != nil {
			valid := b.validLastCommit(voters)
			if valid == nil || isEncodedAs(withLastCommit(b.Block, valid), s.ID) {
				return "", fmt.Errorf("the block contains an invalid commit for block %d: %w", b.Height-1, err)
			}
			if b.HasSignedBytes(s) {
				return WrongLastCommit, nil
			}
		}
	}
	if s.NonCanonical {
		return NonCanonical, nil
	}
	return "", nil
}

// validLastCommit returns the block's last commit with the round, height and block ID that its voters signed, or nil if the
// votes are invalid.
func (b *Block) validLastCommit(voters *types.ValidatorSet) *types.Commit {
	return chainproof.CorrectCommit(b.ChainID, voters, b.LastBlockID, b.Height-1, b.LastCommit)
}

func withLastCommit(b *types.Block, c *types.Commit) *types.Block {
	return &types.Block{Header: b.Header, Data: b.Data, Evidence: b.Evidence, LastCommit: c}
}

// isEncodedAs reports whether id refers to the canonical encoding of b.
func isEncodedAs(b *types.Block, id types.BlockID) bool {
	parts, err := b.MakePartSet(types.BlockPartSizeBytes)
	return err == nil && parts.HasHeader(id.PartSetHeader)
}

// lastFaultyProtocol is the latest protocol version of the releases that could commit a Flaw.
const lastFaultyProtocol = 3

// MayPrecedeFlaw reports whether the next block can have a Flaw, and so misstate the commit of b.
func (b *Block) MayPrecedeFlaw() bool { return b.Version.App <= lastFaultyProtocol }

// Refutes reports whether the validators signed b with a different last commit than the given one. If that commit
// needed correction (Signed.Corrected), the source has then altered it.
func (b *Block) Refutes(s Signed, parentCommit *types.Commit) bool {
	return b.HasSignedBytes(s) && !sameCommit(b.LastCommit, parentCommit)
}

// sameCommit compares two commits without relying on cached hashes. The second may be nil.
func sameCommit(a, b *types.Commit) bool {
	if b == nil {
		return false
	}
	one, err1 := a.ToProto().Marshal()
	two, err2 := b.ToProto().Marshal()
	return err1 == nil && err2 == nil && bytes.Equal(one, two)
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
func (b *Block) matchesHeader() bool {
	message, err := b.ToProto()
	if err == nil {
		_, err = types.BlockFromProto(message)
	}
	return err == nil
}
