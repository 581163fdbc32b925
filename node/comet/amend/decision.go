package amend

import (
	cstypes "github.com/cometbft/cometbft/consensus/types"
)

// keepDecision keeps a node that is fetching a decided block from starting a later round, in which it would no longer
// expect that block. Consensus does not start a round whose number it already has.
func (c *Consensus) keepDecision(round int32) {
	rs := c.round
	if rs.Step != cstypes.RoundStepCommit || round <= rs.Round {
		return
	}
	if rs.Votes.Prevotes(round).HasTwoThirdsAny() || rs.Votes.Precommits(round).HasTwoThirdsAny() {
		c.setRound(round)
		rs.Proposal = nil // gossip would repeat a proposal of another round without a pause
	}
}
