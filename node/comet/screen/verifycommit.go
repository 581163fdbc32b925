package screen

import (
	"errors"

	cmtmath "github.com/cometbft/cometbft/libs/math"
	"github.com/cometbft/cometbft/types"
)

var errNoBlock = errors.New("the commit is not for a block")

// NamesBlock reports whether a commit is well formed and identifies a block. Its signatures mean nothing otherwise:
// CometBFT's verification assumes this, and honest validators sign the empty block ID whenever a round fails.
func NamesBlock(c *types.Commit) bool {
	return c != nil && c.Height > 0 && c.BlockID.IsComplete() && c.ValidateBasic() == nil
}

// VerifyCommit checks that more than two thirds of a set's power committed a block, and that every signature is valid.
// Use it instead of CometBFT's function unless the block ID comes from this node's own state.
func VerifyCommit(chainID string, set *types.ValidatorSet, id types.BlockID, height int64, c *types.Commit) error {
	if !NamesBlock(c) {
		return errNoBlock
	}
	return set.VerifyCommit(chainID, id, height, c)
}

// VerifyForeignCommit checks that more than two thirds of a set's power signed a commit of another history. It matches
// signers by address, because the set may have changed in that history.
func VerifyForeignCommit(chainID string, set *types.ValidatorSet, c *types.Commit) error {
	if !NamesBlock(c) {
		return errNoBlock
	}
	return set.VerifyCommitLightTrusting(chainID, c, cmtmath.Fraction{Numerator: 2, Denominator: 3})
}
