package screen

import (
	"slices"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// This file keeps consensus from forgetting a lock or a decision. The checks run after each added vote, before
// consensus acts on that vote.

// KeepLocks makes a replay of the WAL restore the locks of this node's earlier precommits for blocks. Consensus must
// not have started.
func (s *Screen) KeepLocks(precommits []*types.Vote) { s.locks = precommits }

// precommitted reports whether this node precommitted a block before it started, possibly as an earlier release. The
// WAL has the block's parts before its majority, and discarding the parts would lose the node's lock.
func (s *Screen) precommitted(parts *types.PartSet) bool {
	return slices.ContainsFunc(s.locks, func(own *types.Vote) bool { return parts.HasHeader(own.BlockID.PartSetHeader) })
}

// restoreLock locks on the block that this node precommitted in the current round before it started. Consensus would
// derive the lock from the prevotes, but the WAL omits peers' claims of a majority, which decide whether a conflicting
// prevote counts. The node's precommit stands in for that claim.
func (s *Screen) restoreLock() {
	rs := s.round
	for _, own := range s.locks {
		if own.Height != rs.Height {
			continue
		}
		_ = rs.Votes.SetPeerMaj23(own.Round, cmtproto.PrevoteType, "", own.BlockID) // fails only for a second block in one round
		switch {
		case own.Round != rs.Round:
		case hasID(rs.LockedBlock, rs.LockedBlockParts, own.BlockID):
			rs.LockedRound = own.Round
		case hasID(rs.ProposalBlock, rs.ProposalBlockParts, own.BlockID):
			rs.LockedRound, rs.LockedBlock, rs.LockedBlockParts = own.Round, rs.ProposalBlock, rs.ProposalBlockParts
		}
	}
}

func hasID(block *types.Block, parts *types.PartSet, id types.BlockID) bool {
	return block.HashesTo(id.Hash) && parts.HasHeader(id.PartSetHeader)
}

// keepDecision keeps a node that is fetching a decided block from starting a later round, in which it would no longer
// expect that block. Consensus does not start a round whose number it already has.
func (s *Screen) keepDecision(round int32) {
	rs := s.round
	if rs.Step != cstypes.RoundStepCommit || round <= rs.Round {
		return
	}
	if rs.Votes.Prevotes(round).HasTwoThirdsAny() || rs.Votes.Precommits(round).HasTwoThirdsAny() {
		rs.Validators = rs.Validators.CopyIncrementProposerPriority(round - rs.Round)
		rs.Round, rs.Proposal = round, nil // gossip would repeat a proposal of another round without a pause
		rs.Votes.SetRound(round + 1)
	}
}

func (s *Screen) keepProgress(round int32) {
	s.restoreLock()
	s.keepDecision(round)
}
