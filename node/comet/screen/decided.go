package screen

import (
	"slices"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// This file keeps consensus from forgetting a lock or a decision, and from keeping a lock that a majority has
// overtaken. The checks run after each added vote, before consensus acts on that vote.

// Lock is one of this node's precommits with its block.
type Lock struct {
	Precommit *types.Vote
	Block     *types.Block // nil if the WAL is damaged or the block is invalid
	Parts     *types.PartSet
}

// KeepLocks makes a replay of the WAL restore the lock of the latest of this node's precommits for blocks. Consensus must
// not have started.
func (s *Screen) KeepLocks(precommits []*types.Vote, latest Lock) {
	s.locks, s.latest = precommits, latest
}

// precommitted reports whether this node precommitted a block before it started, possibly as an earlier release. The
// WAL has the block's parts before its majority, and discarding the parts would lose the node's lock.
func (s *Screen) precommitted(parts *types.PartSet) bool {
	return slices.ContainsFunc(s.locks, func(own *types.Vote) bool { return parts.HasHeader(own.BlockID.PartSetHeader) })
}

// restoreLock keeps the node locked on the block that it last precommitted before it started, until the prevotes of a later
// round have another majority. The lock cannot be left to the replay, which may take other steps than consensus did: the
// WAL omits peers' claims of a majority, which decide whether a conflicting prevote counts. The node locks early in the replay, and
// relies on its signer to refuse the votes before that precommit.
func (s *Screen) restoreLock(round int32) {
	rs, latest := s.round, s.latest
	for _, own := range s.locks {
		if own.Height == rs.Height { // the precommit stands in for the claim, so that the node can cite that majority
			_ = rs.Votes.SetPeerMaj23(own.Round, cmtproto.PrevoteType, "", own.BlockID) // fails only for a second block in one round
		}
	}
	if latest.Block == nil || latest.Precommit.Height > rs.Height {
		return
	}
	chosen, ok := rs.Votes.Prevotes(round).TwoThirdsMajority()
	switch own := latest.Precommit; {
	case own.Height < rs.Height, ok && own.Round < round && !chosen.Equals(own.BlockID):
		s.latest = Lock{}
	case rs.LockedRound < own.Round:
		rs.LockedRound, rs.LockedBlock, rs.LockedBlockParts = own.Round, latest.Block, latest.Parts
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
	s.restoreLock(round)
	s.releaseLock(round)
	s.proposeLock()
	s.keepDecision(round)
}
