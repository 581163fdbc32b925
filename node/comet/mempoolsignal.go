package comet

import (
	"context"

	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/cometbft/cometbft/mempool"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/node/internal/reactor"
)

// tokenPool is the part of CometBFT's mempool that mempoolSignal uses.
type tokenPool interface {
	CheckTx(tx types.Tx, callback func(*abci.ResponseCheckTx), info mempool.TxInfo) error
	RemoveTxByKey(key types.TxKey) error
}

// mempoolSignal makes CometBFT produce blocks while the application has pending transactions. While any are
// pending, CometBFT's mempool holds a placeholder, app.Token. Otherwise, that mempool is empty.
type mempoolSignal struct {
	pool   tokenPool
	key    types.TxKey
	raised chan struct{} // capacity 1
}

var _ app.Signal = (*mempoolSignal)(nil)

func newMempoolSignal(pool tokenPool) *mempoolSignal {
	return &mempoolSignal{pool: pool, key: types.Tx(app.Token).Key(), raised: make(chan struct{}, 1)}
}

// Raise implements app.Signal. The signal may already be raised.
func (s *mempoolSignal) Raise() { reactor.TrySend(s.raised, struct{}{}) }

// Lower implements app.Signal. The token may already be absent.
func (s *mempoolSignal) Lower() { _ = s.pool.RemoveTxByKey(s.key) }

// SignalPending tells consensus about pending transactions until ctx ends.
func (e *Engine) SignalPending(ctx context.Context) { e.signal.run(ctx) }

// run offers app.Token to CometBFT's mempool whenever the signal is raised. The application admits the token
// if transactions are still pending. CometBFT rejects a token that is already present, and any token while
// the node is stopping; both are harmless.
func (s *mempoolSignal) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.raised:
			_ = s.pool.CheckTx(app.Token, nil, mempool.TxInfo{})
		}
	}
}
