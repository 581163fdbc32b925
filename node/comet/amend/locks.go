package amend

import (
	"github.com/cometbft/cometbft/types"
)

// Honest validators that are locked on different blocks cannot form a majority. This file makes the latest lock prevail.

// releaseLock unlocks if the prevotes of a round after the lock's have a majority for another block ID or for nil.
// Consensus does this too, but compares only header hashes, and ignores a round that it has not yet reached. It starts
// that round next, and so casts no further vote in an earlier one.
func (c *Consensus) releaseLock(round int32) {
	rs := c.round
	chosen, ok := rs.Votes.Prevotes(round).TwoThirdsMajority()
	if ok && rs.LockedRound < round && !hasID(rs.LockedBlock, rs.LockedBlockParts, chosen) {
		rs.LockedRound = -1
		rs.LockedBlock = nil
		rs.LockedBlockParts = nil
	}
	restoredLockIsOlder := c.restored != nil && c.restored.Round < round
	if ok && restoredLockIsOlder && !chosen.Equals(c.restored.ID) {
		c.restored = nil
	}
}

// proposeLock makes this node's proposal cite the majority behind its lock, which releases other validators' earlier
// locks. Consensus cites an older majority if the node renewed its lock without receiving that round's proposal, and
// none after a restart.
func (c *Consensus) proposeLock() {
	if rs := c.round; rs.ValidRound < rs.LockedRound && rs.LockedRound < rs.Round {
		rs.ValidRound = rs.LockedRound
		rs.ValidBlock = rs.LockedBlock
		rs.ValidBlockParts = rs.LockedBlockParts
	}
}

func hasID(block *types.Block, parts *types.PartSet, id types.BlockID) bool {
	return block.HashesTo(id.Hash) && parts.HasHeader(id.PartSetHeader)
}
