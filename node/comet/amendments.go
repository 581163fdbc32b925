package comet

import (
	"github.com/cometbft/cometbft/mempool"
	"github.com/cometbft/cometbft/p2p"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"

	"github.com/tallystick/tallystick/node/comet/amend"
)

// installAmendments applies our changes to consensus. Consensus gets another block executor so that it uses the screen's
// evidence pool, for which NewNode has no parameter.
func (e *Engine) installAmendments(o Options, txs mempool.Mempool) {
	e.amended = amend.Install(e.Consensus, amend.Options{
		ChainID: o.Genesis.ChainID, WALFile: e.Config.Consensus.WalFile(), Metrics: e.metrics.consensus, Registry: o.Registry,
		Executor: e.newExecutor(txs, e.screen.ConsensusPool()), Validate: e.Executor().ValidateBlockSkipLastCommit,
		AcceptsParts: e.screen.AcceptsParts, VoteAdded: e.screen.RenewAllowances, OwnBlock: e.legacyMedianBlock,
		Absent: e.presence.Absent, Proposing: e.Reactor.StartRound, PartAdded: e.Reactor.PartAdded, Panicked: e.recordPanic,
	})
}

// RestoreFrom sets the source of what the validator signed before this start. It must be called before Start.
func (e *Engine) RestoreFrom(signed func(height int64) amend.Signed) { e.amended.RestoreFrom(signed) }

// admits reports whether a peer's message may reach consensus, and prepares consensus for it.
func (e *Engine) admits(message p2p.Envelope) bool {
	if !e.screen.Admits(message) {
		return false
	}
	switch m := message.Message.(type) {
	case *cmtcons.Vote:
		e.amended.ExpectVote(m.Vote)
	case *cmtcons.NewRoundStep:
		e.fetcher.Announced(message.Src, max(m.Height, 1)-1)
	}
	return true
}
