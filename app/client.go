package app

import (
	"context"
	"sync/atomic"

	abcicli "github.com/cometbft/cometbft/abci/client"
	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/cometbft/cometbft/libs/service"
	"github.com/cometbft/cometbft/proxy"
)

// ClientCreator connects CometBFT to the application in the same process. Unlike CometBFT's local client, the
// clients that it creates take no lock, because a lock would make concurrent calls wait for each other.
func (a *Application) ClientCreator() proxy.ClientCreator { return a }

// NewABCIClient implements proxy.ClientCreator.
func (a *Application) NewABCIClient() (abcicli.Client, error) {
	l := &client{Application: a}
	l.BaseService = *service.NewBaseService(nil, "applicationClient", l)
	return l, nil
}

// client forwards calls to the application, which does its own locking.
type client struct {
	service.BaseService
	abci.Application
	callback atomic.Pointer[abcicli.Callback]
}

// SetResponseCallback implements abcicli.Client. The mempool sets it once.
func (c *client) SetResponseCallback(cb abcicli.Callback) { c.callback.Store(&cb) }

// CheckTxAsync implements abcicli.Client. It completes synchronously on the caller's
// goroutine, so concurrent callers run in parallel.
func (c *client) CheckTxAsync(ctx context.Context, req *abci.RequestCheckTx) (*abcicli.ReqRes, error) {
	res, err := c.CheckTx(ctx, req)
	if err != nil {
		return nil, err
	}
	request, response := abci.ToRequestCheckTx(req), abci.ToResponseCheckTx(res)
	if cb := c.callback.Load(); cb != nil {
		(*cb)(request, response)
	}
	answered := abcicli.NewReqRes(request)
	answered.Response = response
	answered.InvokeCallback() // marks it complete, so that a callback set later runs immediately
	answered.Done()
	return answered, nil
}

// Error implements abcicli.Client. In-process calls have no transport errors.
func (c *client) Error() error { return nil }

// Flush implements abcicli.Client. Nothing is buffered.
func (c *client) Flush(context.Context) error { return nil }

// Echo implements abcicli.Client.
func (c *client) Echo(_ context.Context, message string) (*abci.ResponseEcho, error) {
	return &abci.ResponseEcho{Message: message}, nil
}
