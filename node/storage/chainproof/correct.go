package chainproof

import (
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/comet/screen"
)

// maxSearchedRound bounds the search in CommitFor.
const maxSearchedRound = 1000

// CommitFor returns the commit for the given block with the signatures of c, or nil if it finds no round for them.
// No header covers a commit's round, height or block ID, so a peer or the next block can misstate them. CommitFor
// checks only one signature, so the others must be known to be valid.
func CommitFor(chainID string, set *types.ValidatorSet, id types.BlockID, height int64, c *types.Commit) *types.Commit {
	out := &types.Commit{Height: height, Round: c.Round, BlockID: id, Signatures: c.Signatures}
	for next := int32(0); !isVotedOn(chainID, out, set); next++ {
		if next > maxSearchedRound {
			return nil
		}
		out.Round = next
	}
	return out
}

// CorrectCommit is like CommitFor, but returns nil unless the whole commit is valid.
func CorrectCommit(chainID string, set *types.ValidatorSet, id types.BlockID, height int64, c *types.Commit) *types.Commit {
	out := CommitFor(chainID, set, id, height, c)
	if out == nil || screen.VerifyCommit(chainID, set, id, height, out) != nil {
		return nil
	}
	return out
}

// correct replaces the commit of a header from c if the next block misstated it. A wrong part set header can be
// corrected only while c has the block's header.
func correct(c Chain, h *types.SignedHeader, set *types.ValidatorSet) {
	id := types.BlockID{Hash: h.Hash(), PartSetHeader: h.Commit.BlockID.PartSetHeader}
	if meta := c.LoadBlockMeta(h.Height); meta != nil {
		id = meta.BlockID
	}
	if commit := CommitFor(h.ChainID, set, id, h.Height, h.Commit); commit != nil {
		h.Commit = commit
	}
}
