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
	var result any
	err = req.Retry(ctx, func() (err error) {
		result, err = a.waitReceipt(ctx, req, hash, timeout)
		return err
	})
	return result, err
}

// waitReceipt ends a call with the receipt. If possible, it suspends the call instead of blocking.
func (a *API) waitReceipt(ctx context.Context, req *jsonrpc.Request, hash crypto.Hash, timeout time.Duration) (any, error) {
	a = a.Metered(req.Memory())
	if !req.CanSuspend() {
		return a.await(ctx, hash, timeout, a.node.WaitReceipt)
	}
	watch := func(deliver func(any)) (stop func(), err error) {
		return a.node.WatchReceipt(hash, func(r *wire.Receipt) { deliver(r) })
	}
	return req.Suspend(timeout, watch, func(cause error) error { return a.waitError(hash, timeout, cause) })
}

// AwaitReceipt waits for the receipt of a transaction that the call has submitted.
func (a *API) AwaitReceipt(ctx context.Context, req *jsonrpc.Request, hash crypto.Hash, timeout time.Duration) (r *wire.Receipt, err error) {
	a = a.Metered(req.Memory())
	err = req.Retry(ctx, func() (err error) {
		r, err = a.await(ctx, hash, timeout, a.node.WaitReceipt)
		return err
	})
	return r, err
}

// await waits until the receipt arrives, the timeout expires, the caller disconnects or the server stops. Every error
// except an internal failure or a lack of memory includes the transaction's hash.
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
