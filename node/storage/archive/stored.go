package archive

import (
	"fmt"

	"github.com/cometbft/cometbft/crypto/merkle"
	"github.com/cometbft/cometbft/crypto/tmhash"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"
)

// An archive lacks the signed bytes of a NonCanonical block. A node that is restored from it stores the canonical encoding
// under the signed block ID, to which the next block refers.

// PartsToStore returns the parts under which a block store must save the block.
func (s Signed) PartsToStore() (*types.PartSet, error) {
	if !s.NonCanonical {
		return s.Parts, nil
	}
	signed := s.ID.PartSetHeader
	if signed.Total < s.Parts.Total() {
		return nil, fmt.Errorf("%s that has fewer parts than its copy in the archive: %s",
			NonCanonical.Describe(s.Commit.Height), FlawAdvice(s.Commit.Height))
	}
	// CometBFT takes the block's ID from the part set, and has no constructor for parts that do not match their header. Saving
	// the ID separately would leave a wrong one after a crash. The parts' proofs match no root, so readers decode the whole block.
	parts := types.NewPartSetFromData(make([]byte, signed.Total), 1)
	copy(parts.Hash(), signed.Hash)
	for i, content := range padParts(s.Parts, signed.Total) {
		part := parts.GetPart(i)
		part.Bytes, part.Proof = content, merkle.Proof{Index: int64(i), LeafHash: make([]byte, tmhash.Size)}
	}
	return parts, nil
}

// padParts returns the content of each part, followed by empty parts up to the given total.
func padParts(parts *types.PartSet, total uint32) [][]byte {
	content := make([][]byte, max(total, parts.Total()))
	for i := range int(parts.Total()) {
		content[i] = parts.GetPart(i).Bytes
	}
	return content
}

// FromStore returns a block that was loaded from s under the given ID, with its Stored and ClaimedID fields set.
func FromStore(s sm.BlockStore, block *types.Block, id types.BlockID) *Block {
	var content [][]byte
	for i := range int(id.PartSetHeader.Total) {
		part := s.LoadBlockPart(block.Height, i)
		if part == nil {
			break
		}
		content = append(content, part.Bytes)
	}
	b := &Block{Block: block, ClaimedID: id, Stored: hashParts(content)}
	if b.Stored.Equals(id.PartSetHeader) {
		return b
	}
	canonical, err := block.MakePartSet(types.BlockPartSizeBytes)
	if err == nil && b.Stored.Equals(hashParts(padParts(canonical, id.PartSetHeader.Total))) {
		b.Stored = types.PartSetHeader{} // as written by PartsToStore
	}
	return b
}

func hashParts(content [][]byte) types.PartSetHeader {
	return types.PartSetHeader{Total: uint32(len(content)), Hash: merkle.HashFromByteSlices(content)}
}
