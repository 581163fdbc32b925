package native

import (
	"context"
	"errors"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

func (a *API) sendRawTransactionSync(ctx context.Context, req *jsonrpc.Request, raw wire.Bytes, timeout time.Duration) (any, error) {
	hash, err := a.submit(ctx, req, raw)
	if err != nil {
		return nil, err
	}
	return a.waitReceipt(ctx, req, hash, timeout)
}

// waitReceipt ends a call with the result of AwaitReceipt. If possible, it suspends the call instead of blocking.
func (a *API) waitReceipt(ctx context.Context, req *jsonrpc.Request, hash crypto.Hash, timeout time.Duration) (any, error) {
	if !req.CanSuspend() {
		return a.AwaitReceipt(ctx, hash, timeout)
	}
	watch := func(deliver func(any)) (stop func(), err error) {
		return a.node.WatchReceipt(hash, func(r *wire.Receipt) { deliver(r) })
	}
	return req.Suspend(timeout, watch, func(cause error) error { return a.waitError(hash, timeout, cause) })
}

// AwaitReceipt waits until the receipt arrives, the timeout expires, the caller
// disconnects or the server stops. Every error except an internal failure includes the transaction's hash.
func (a *API) AwaitReceipt(ctx context.Context, hash crypto.Hash, timeout time.Duration) (*wire.Receipt, error) {
	return a.await(ctx, hash, timeout, a.node.WaitReceipt)
}

// await implements AwaitReceipt with the given function for waiting.
func (a *API) await(ctx context.Context, hash crypto.Hash, timeout time.Duration,
	wait func(context.Context, crypto.Hash) (*wire.Receipt, error)) (*wire.Receipt, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	defer context.AfterFunc(a.Stopping, cancel)()
	receipt, err := wait(ctx, hash)
	if err == nil && receipt != nil {
		return receipt, nil
	}
	return nil, a.waitError(hash, timeout, err)
}

// waitError returns the error for a wait that ended without a receipt.
func (a *API) waitError(hash crypto.Hash, timeout time.Duration, cause error) error {
	switch {
	case a.Stopping.Err() != nil:
		return jsonrpc.KindShuttingDown.Plain().About(hash)
	case cause == nil || errors.Is(cause, context.DeadlineExceeded):
		return jsonrpc.KindTimeout.With("no receipt within %d ms", timeout.Milliseconds()).About(hash)
	case errors.Is(cause, context.Canceled):
		return jsonrpc.KindCancelled.Plain().About(hash)
	}
	return cause
}
