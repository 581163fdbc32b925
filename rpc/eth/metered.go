package eth

import (
	"context"

	"github.com/tallystick/tallystick/rpc/budget"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// The memory of the parts of a result.
const (
	logBytes     = 400
	logJSONBytes = 700
	receiptBytes = 600 // without its logs
)

// metered is like native.API.Metered. Every handler that reads a block, receipt or transaction starts with this.
func (a *API) metered(memory *budget.Reservation) *API {
	own := *a
	own.native, own.memory = a.native.Metered(memory), memory
	own.node = own.native.Node().(Backend)
	return &own
}

// afterSubmission runs a read of the transaction that a call has submitted, and waits for memory if necessary.
func afterSubmission[T any](ctx context.Context, a *API, req *jsonrpc.Request, read func(*API) (T, error)) (result T, err error) {
	a = a.metered(req.Memory())
	err = req.Retry(ctx, func() (err error) {
		result, err = read(a)
		return err
	})
	return result, err
}
