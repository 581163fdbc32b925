package screen

import (
	"slices"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// This file keeps consensus from forgetting a lock or a decision, and from keeping a lock that a majority has
// overtaken. The checks run after each added vote, before consensus acts on that vote.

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

// releaseLock unlocks if the prevotes of a round after the lock's have a majority for another block or for none. That
// shows that the locked block was not committed in the lock's round. Consensus does this too, except for a round that it
// has not yet reached. It starts that round next, and so casts no further vote in an earlier one.
func (s *Screen) releaseLock(round int32) {
	rs := s.round
	chosen, ok := rs.Votes.Prevotes(round).TwoThirdsMajority()
	if ok && rs.LockedRound < round && !hasID(rs.LockedBlock, rs.LockedBlockParts, chosen) {
		rs.LockedRound, rs.LockedBlock, rs.LockedBlockParts = -1, nil, nil
	}
}

// proposeLock makes this node's proposals cite the majority behind its latest lock, which releases other validators'
// earlier locks. Consensus cites an older majority if the node renewed its lock without receiving the round's proposal.
func (s *Screen) proposeLock() {
	rs := s.round
	if rs.LockedRound > rs.ValidRound && rs.Votes.Prevotes(rs.LockedRound).HasTwoThirdsMajority() { // restoreLock may precede the votes
		rs.ValidRound, rs.ValidBlock, rs.ValidBlockParts = rs.LockedRound, rs.LockedBlock, rs.LockedBlockParts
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
	s.releaseLock(round)
	s.proposeLock()
	s.keepDecision(round)
}
