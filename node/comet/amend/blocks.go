package amend

import (
	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/types"
)

// Votes identify a block by its header's hash and the hash of its parts, but consensus often compares only the first.
// A faulty proposer can send one node a variant: a block with the same header and other parts. When the others vote for
// their block, that node would lock on its variant, and then panic or store the variant. This file removes the variant
// as soon as the votes have a majority, so that the node fetches the chosen block like any other that it lacks.

// dropProposedVariant removes a variant of the block that the current round's prevotes have chosen. releaseLock does the
// same for a locked variant.
func (c *Consensus) dropProposedVariant(round int32) {
	rs := c.round
	chosen, _ := rs.Votes.Prevotes(round).TwoThirdsMajority()
	if round == rs.Round && isVariant(rs.ProposalBlock, rs.ProposalBlockParts, chosen) {
		rs.ProposalBlock = nil
	}
}

// fetchDecidedBlock removes whatever would keep consensus from requesting a decided block. The lock no longer matters
// once a block is decided.
func (c *Consensus) fetchDecidedBlock(round int32) {
	rs := c.round
	decided, _ := rs.Votes.Precommits(round).TwoThirdsMajority()
	if isVariant(rs.ProposalBlock, rs.ProposalBlockParts, decided) {
		rs.ProposalBlock = nil
	}
	if isVariant(rs.LockedBlock, rs.LockedBlockParts, decided) {
		rs.LockedRound = -1
		rs.LockedBlock = nil
		rs.LockedBlockParts = nil
	}
	// Peers send each part once, and consensus requests the decided block only if it does not already expect that block.
	if !decided.IsZero() && rs.Step < cstypes.RoundStepCommit && rs.ProposalBlock == nil && rs.ProposalBlockParts == c.emptied {
		rs.ProposalBlockParts = nil
	}
}

// partAdded runs between storing a block's part and decoding the block. It discards the parts of a block that must not
// be decoded, and the node then prevotes nil after its timeout.
func (c *Consensus) partAdded() {
	rs := c.round
	parts := rs.ProposalBlockParts
	// If the round's prevotes have already chosen another block, this one may be its variant.
	chosen, _ := rs.Votes.Prevotes(rs.Round).TwoThirdsMajority()
	outvoted := rs.Step < cstypes.RoundStepCommit && !chosen.IsZero() && !parts.HasHeader(chosen.PartSetHeader)
	if !c.o.AcceptsParts(parts) || outvoted {
		c.emptied = types.NewPartSetFromHeader(parts.Header())
		rs.ProposalBlockParts = c.emptied
		return
	}
	c.o.PartAdded(rs)
}

// isVariant reports whether a block has the hash in an ID, but other parts. The block may be nil, and the ID zero.
func isVariant(block *types.Block, parts *types.PartSet, id types.BlockID) bool {
	return block.HashesTo(id.Hash) && !parts.HasHeader(id.PartSetHeader)
}
