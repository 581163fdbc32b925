package comet

import (
	"github.com/cometbft/cometbft/mempool"
	sm "github.com/cometbft/cometbft/state"
)

// newExecutor returns a block executor like the one that CometBFT creates, with another evidence pool.
func (e *Engine) newExecutor(txs mempool.Mempool, evidence sm.EvidencePool) *sm.BlockExecutor {
	executor := sm.NewBlockExecutor(e.Chain.States, e.Log.With("module", "state"), e.node.ProxyApp().Consensus(), txs, evidence, e.Chain.BlockStore,
		sm.BlockExecutorWithMetrics(e.metrics.state), sm.BlockExecutorWithBlockTimeTolerance(e.Config.Consensus.BlockTimeTolerance))
	executor.SetEventBus(e.node.EventBus())
	return executor
}
