package comet

import (
	"context"
	"testing"

	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/cometbft/cometbft/mempool"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/app"
)

// tokens is a fake mempool that reports the calls it receives.
type tokens struct {
	offered chan string
	removed []types.TxKey
}

func (p *tokens) CheckTx(tx types.Tx, _ func(*abci.ResponseCheckTx), _ mempool.TxInfo) error {
	p.offered <- string(tx)
	return mempool.ErrTxInCache // mempoolSignal must keep working after this error
}

func (p *tokens) RemoveTxByKey(key types.TxKey) error {
	p.removed = append(p.removed, key)
	return mempool.ErrTxNotFound
}

// Raise submits the placeholder transaction app.Token to the mempool, without blocking. Lower removes it.
func TestMempoolSignalAddsAndRemovesThePlaceholderTransaction(t *testing.T) {
	pool := &tokens{offered: make(chan string)}
	s := newMempoolSignal(pool)
	s.Raise()
	s.Raise() // must not block, although run has not started
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		s.run(ctx)
		close(ended)
	}()
	if got := <-pool.offered; got != string(app.Token) {
		t.Errorf("%q was offered", got)
	}
	s.Raise()
	<-pool.offered
	s.Lower()
	if len(pool.removed) != 1 || pool.removed[0] != types.Tx(app.Token).Key() {
		t.Errorf("removed %v", pool.removed)
	}
	cancel()
	<-ended
}
