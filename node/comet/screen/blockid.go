package screen

import (
	cstypes "github.com/cometbft/cometbft/consensus/types"
	cometlog "github.com/cometbft/cometbft/libs/log"
	"github.com/cometbft/cometbft/types"
)

// Votes identify a block by its header's hash and the hash of its parts, but consensus often compares only the first.
// A faulty proposer can send one node a variant: a block with the same header and other parts. When the others vote for
// their block, that node would lock on its variant, and then panic or store the variant. This file removes the variant
// as soon as the votes have a majority, so that the node fetches the chosen block like any other that it lacks.

// Consensus logs these messages after it has added a vote, and before it acts on a new majority. It makes no other
// synchronous call between those steps.
const (
	TextPrevoteAdded   = "added vote to prevote"
	TextPrecommitAdded = "added vote to precommit"
)

// Attach gives the checks access to the live round state, and to a function that copies it under the consensus lock.
// Consensus must not have started, and must use the returned logger instead of `log`.
func (s *Screen) Attach(round *cstypes.RoundState, snapshot func() *cstypes.RoundState, log cometlog.Logger) cometlog.Logger {
	s.round, s.snapshot = round, snapshot
	return voteLogger{log, s}
}

type voteLogger struct {
	cometlog.Logger
	screen *Screen
}

// Debug implements cometlog.Logger.
func (l voteLogger) Debug(message string, keyvals ...any) {
	switch message {
	case TextPrevoteAdded:
		l.screen.keepProgress(keyvals[1].(*types.Vote).Round)
		l.screen.prevoteAdded(keyvals[1].(*types.Vote).Round)
	case TextPrecommitAdded:
		l.screen.keepProgress(keyvals[3].(int32))
		l.screen.precommitAdded(keyvals[3].(int32))
	}
	l.Logger.Debug(message, keyvals...)
}

// prevoteAdded treats a variant as a different block. releaseLock does the same for a locked variant.
func (s *Screen) prevoteAdded(round int32) {
	rs := s.round
	s.allowances.renew(rs.Height, rs.Round)
	chosen, _ := rs.Votes.Prevotes(round).TwoThirdsMajority()
	if round == rs.Round && isVariant(rs.ProposalBlock, rs.ProposalBlockParts, chosen) {
		rs.ProposalBlock = nil
	}
}

// precommitAdded removes the variants of a decided block. The lock no longer matters once a block is decided.
func (s *Screen) precommitAdded(round int32) {
	rs := s.round
	s.allowances.renew(rs.Height, rs.Round)
	decided, _ := rs.Votes.Precommits(round).TwoThirdsMajority()
	if isVariant(rs.ProposalBlock, rs.ProposalBlockParts, decided) {
		rs.ProposalBlock = nil
	}
	if isVariant(rs.LockedBlock, rs.LockedBlockParts, decided) {
		rs.LockedRound, rs.LockedBlock, rs.LockedBlockParts = -1, nil, nil
	}
	// Peers send each part once, and consensus requests the decided block only if it does not already expect that block.
	if !decided.IsZero() && rs.Step < cstypes.RoundStepCommit && rs.ProposalBlock == nil && rs.ProposalBlockParts == s.emptied {
		rs.ProposalBlockParts = nil
	}
}

// isVariant reports whether a block has the hash in an ID, but other parts. The block may be nil, and the ID zero.
func isVariant(block *types.Block, parts *types.PartSet, id types.BlockID) bool {
	return block.HashesTo(id.Hash) && !parts.HasHeader(id.PartSetHeader)
}
