package archive

import (
	"fmt"
	"slices"

	"github.com/cometbft/cometbft/crypto/merkle"
	"github.com/cometbft/cometbft/crypto/tmhash"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"
)

// An archive lacks the signed bytes of a NonCanonical block. A node that is restored from it stores a substitute encoding
// under the signed block ID, to which the next block refers.

// ToStore returns the block and the parts that a block store must save for b, which has passed CheckLastCommit with the same
// arguments. A substitute has nothing from the source that the block's hash and the votes do not determine.
func (b *Block) ToStore(s Signed, voters *types.ValidatorSet) (*types.Block, *types.PartSet, error) {
	if !s.NonCanonical {
		return b.Block, s.Parts, nil
	}
	commits := []*types.Commit{{}} // block 1 has no parent
	if b.Height > 1 {              // the proposer may have fitted the block into its parts by omitting the commit's round, height and block ID
		commits = []*types.Commit{b.validLastCommit(voters), {Signatures: b.LastCommit.Signatures}}
	}
	for _, commit := range commits {
		block := withLastCommit(b.Block, commit)
		if content := substitute(block, s.ID.PartSetHeader.Total); content != nil {
			return block, partsUnder(s.ID.PartSetHeader, content), nil
		}
	}
	return nil, nil, fmt.Errorf("%s, and does not fit into the signed number of parts: %s", NonCanonical.Describe(b.Height), FlawAdvice(b.Height))
}

// substitute encodes a block as exactly `total` parts, of which the last ones may be empty, or returns nil if it needs more.
// The encoding is the canonical one if that fits.
func substitute(block *types.Block, total uint32) [][]byte {
	message, err := block.ToProto()
	if err != nil {
		return nil
	}
	encoded, err := encodeWithin(message, int64(total)*int64(types.BlockPartSizeBytes))
	if err != nil {
		return nil
	}
	content := slices.Collect(slices.Chunk(encoded, int(types.BlockPartSizeBytes)))
	return append(content, make([][]byte, int(total)-len(content))...)
}

// partsUnder returns a part set with the given header and content, although they do not match.
//
// CometBFT takes a block's ID from its part set, and has no constructor for such a set. Saving the ID separately would
// leave a wrong one after a crash. The parts have empty proofs, which mark a substitute and make readers decode the whole block.
func partsUnder(header types.PartSetHeader, content [][]byte) *types.PartSet {
	parts := types.NewPartSetFromData(make([]byte, header.Total), 1)
	copy(parts.Hash(), header.Hash)
	for i := range content {
		part := parts.GetPart(i)
		part.Bytes, part.Proof = content[i], merkle.Proof{Index: int64(i), LeafHash: make([]byte, tmhash.Size)}
	}
	return parts
}

// FromStore returns a block that was loaded from s under the given ID, with its Stored and ClaimedID fields set.
func FromStore(s sm.BlockStore, block *types.Block, id types.BlockID) *Block {
	b := &Block{Block: block, ClaimedID: id}
	var content [][]byte
	for i := range int(id.PartSetHeader.Total) {
		part := s.LoadBlockPart(block.Height, i)
		if part == nil {
			break
		}
		if part.Proof.Total == 0 { // a substitute
			return b
		}
		content = append(content, part.Bytes)
	}
	b.Stored = types.PartSetHeader{Total: uint32(len(content)), Hash: merkle.HashFromByteSlices(content)}
	return b
}
