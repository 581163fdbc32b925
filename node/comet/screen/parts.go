package screen

import (
	"io"

	"github.com/cometbft/cometbft/consensus"
	"github.com/cometbft/cometbft/types"
	"github.com/go-kit/kit/metrics"
)

// WatchParts makes consensus check a block before decoding it, also during a replay of the WAL. Updating a counter
// is the only call that consensus makes between storing a block's last part and decoding the block.
func (s *Screen) WatchParts(m *consensus.Metrics) {
	m.BlockGossipPartsReceived = partCounter{m.BlockGossipPartsReceived, s}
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
	parts := s.round.ProposalBlockParts
	if parts == s.checked || s.hasMajority(parts.Header()) {
		return
	}
	err := s.checkPartCount(int64(parts.Total())) // an earlier release may have written such a block to the WAL
	if err == nil && parts.IsComplete() {
		encoded, _ := io.ReadAll(parts.GetReader()) // reading from memory cannot fail
		s.checked, err = parts, blockSchema.check(encoded)
	}
	if err != nil {
		s.blameProposer(s.round, err)
	}
	// If the round's prevotes chose another block, this one may be its variant; see blockid.go.
	chosen, _ := s.round.Votes.Prevotes(s.round.Round).TwoThirdsMajority()
	if err != nil || !chosen.IsZero() {
		s.round.ProposalBlockParts = types.NewPartSetFromHeader(parts.Header())
	}
}

// hasMajority reports whether more than two thirds have voted for the block with the given parts, in any round.
func (s *Screen) hasMajority(parts types.PartSetHeader) bool {
	votes := s.round.Votes
	for round := range votes.Round() + 1 {
		for _, set := range []*types.VoteSet{votes.Prevotes(round), votes.Precommits(round)} {
			if id, ok := set.TwoThirdsMajority(); ok && id.PartSetHeader.Equals(parts) {
				return true
			}
		}
	}
	return false
}
