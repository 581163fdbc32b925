package chainproof

import "github.com/cometbft/cometbft/types"

// maxSearchedRound bounds the search in CorrectCommit. Each round costs one signature check.
const maxSearchedRound = 1000

// CorrectCommit returns a valid commit for the given block with the signatures of c, or nil if it finds none. No
// header covers a commit's round, height or block ID, so a committed block can misstate them for its parent.
func CorrectCommit(chainID string, set *types.ValidatorSet, id types.BlockID, height int64, c *types.Commit) *types.Commit {
	out := &types.Commit{Height: height, Round: c.Round, BlockID: id, Signatures: c.Signatures}
	for next := int32(0); !isVotedOn(chainID, out, set); next++ {
		if next > maxSearchedRound {
			return nil
		}
		out.Round = next
	}
	if set.VerifyCommit(chainID, id, height, out) != nil {
		return nil
	}
	return out
}

// correctLink corrects a link's commit if the next block misstated it. Every later proof contains the link, and
// would otherwise be invalid. A wrong block ID can be corrected only while c has the link's header.
func correctLink(c Chain, link *types.LightBlock) {
	if link.ValidateBasic(link.ChainID) == nil && isVotedOn(link.ChainID, link.Commit, link.ValidatorSet) {
		return
	}
	id := link.Commit.BlockID
	if meta := c.LoadBlockMeta(link.Height); meta != nil {
		id = meta.BlockID
	}
	if commit := CorrectCommit(link.ChainID, link.ValidatorSet, id, link.Height, link.Commit); commit != nil {
		link.Commit = commit
	}
}
