package screen

import (
	"io"
	"slices"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/types"
)

// AcceptsParts reports whether consensus may keep the proposed block's parts, and decode them once they are complete. The
// consensus goroutine calls it for each part, also during a replay of the WAL.
func (s *Screen) AcceptsParts(parts *types.PartSet) bool {
	err := s.checkParts(parts)
	if err != nil {
		s.blameProposer(s.round, err)
	}
	return err == nil
}

// checkParts returns an error if a block is too expensive to decode or has a forged future time, unless the node must accept it.
func (s *Screen) checkParts(parts *types.PartSet) error {
	if parts == s.checked || hasMajority(s.round.Votes, parts.Header()) {
		return nil
	}
	// An earlier release may have written a block with too many parts to the WAL.
	if err := s.checkPartCount(int64(parts.Total())); err != nil || !parts.IsComplete() {
		return err
	}
	s.checked = parts
	encoded, _ := io.ReadAll(parts.GetReader()) // reading from memory cannot fail
	if err := blockSchema.check(encoded); err != nil {
		return err
	}
	return s.checkFutureTime(encoded)
}

// hasMajority reports whether more than two thirds have voted for the block with the given parts, in any round.
func hasMajority(votes *cstypes.HeightVoteSet, parts types.PartSetHeader) bool {
	return slices.ContainsFunc(majorities(votes), func(id types.BlockID) bool { return id.PartSetHeader.Equals(parts) })
}

// majorities returns the ID of each block for which more than two thirds have voted.
func majorities(votes *cstypes.HeightVoteSet) (blocks []types.BlockID) {
	for round := range votes.Round() + 1 {
		for _, set := range []*types.VoteSet{votes.Prevotes(round), votes.Precommits(round)} {
			if id, _ := set.TwoThirdsMajority(); !id.IsZero() {
				blocks = append(blocks, id)
			}
		}
	}
	return blocks
}
