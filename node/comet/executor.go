package comet

import (
	"reflect"

	"github.com/cometbft/cometbft/mempool"
	sm "github.com/cometbft/cometbft/state"
)

// executorField is the unexported field of consensus.State that holds its block executor.
const executorField = "blockExec"

// newExecutor returns a block executor like the one that CometBFT creates, with another evidence pool.
func (e *Engine) newExecutor(txs mempool.Mempool, evidence sm.EvidencePool) *sm.BlockExecutor {
	executor := sm.NewBlockExecutor(e.Chain.States, e.Log.With("module", "state"), e.node.ProxyApp().Consensus(), txs, evidence, e.Chain.BlockStore,
		sm.BlockExecutorWithMetrics(e.metrics.state), sm.BlockExecutorWithBlockTimeTolerance(e.Config.Consensus.BlockTimeTolerance))
	executor.SetEventBus(e.node.EventBus())
	return executor
}

// installExecutor makes consensus use the screen's evidence pool. CometBFT declares an interface for the pool, but
// NewNode has no parameter for it; see docs/decisions/0053-peer-message-checks.md.
func (e *Engine) installExecutor(txs mempool.Mempool) {
	*privateField[*sm.BlockExecutor](e.Consensus, executorField) = e.newExecutor(txs, e.screen.ConsensusPool())
}

// privateField returns the address of an unexported field. It panics if an upgrade has changed the field's name or type.
func privateField[T any](owner any, name string) *T {
	field := reflect.ValueOf(owner).Elem().FieldByName(name)
	return reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Interface().(*T)
}
