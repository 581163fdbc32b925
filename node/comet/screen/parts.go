package screen

import (
	"io"
	"slices"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/types"
	"github.com/go-kit/kit/metrics"
)

// WatchParts wraps the metric BlockGossipPartsReceived, so that consensus checks a block before decoding it, also during
// a replay of the WAL. Updating that counter is the only call that consensus makes between storing a block's last part
// and decoding the block.
func (s *Screen) WatchParts(received metrics.Counter) metrics.Counter {
	return partCounter{received, s}
}

type partCounter struct {
	metrics.Counter
	screen *Screen
}

// With implements metrics.Counter.
func (c partCounter) With(labels ...string) metrics.Counter {
	if len(labels) == 2 && labels[1] == "true" { // the part belongs to the expected block
		c.screen.partAdded()
	}
	return c.Counter.With(labels...)
}

// partAdded discards the parts of a block that must not be decoded. The node then prevotes nil after its timeout.
func (s *Screen) partAdded() {
	rs := s.round
	parts := rs.ProposalBlockParts
	// If the round's prevotes have already chosen another block, this one may be its variant; see blockid.go.
	chosen, _ := rs.Votes.Prevotes(rs.Round).TwoThirdsMajority()
	discard := rs.Step < cstypes.RoundStepCommit && !chosen.IsZero() && !parts.HasHeader(chosen.PartSetHeader)
	if err := s.checkParts(parts); err != nil {
		s.blameProposer(rs, err)
		discard = true
	}
	if discard {
		s.emptied = types.NewPartSetFromHeader(parts.Header())
		rs.ProposalBlockParts = s.emptied
	}
}

// checkParts returns an error if a block is too expensive to decode or has a forged future time, unless the node must accept it.
func (s *Screen) checkParts(parts *types.PartSet) error {
	if parts == s.checked || hasMajority(s.round.Votes, parts.Header()) || s.precommitted(parts) {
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
