package limit

import (
	"context"

	"github.com/tallystick/tallystick/rpc/budget"
)

type memoryKey struct{}

// WithMemory returns the context of a request whose answer counts against a reservation. Only one goroutine may use it.
func WithMemory(ctx context.Context, r *budget.Reservation) context.Context {
	return context.WithValue(ctx, memoryKey{}, r)
}

// Memory returns the request's reservation. If there is none it returns nil, which accepts everything.
func Memory(ctx context.Context) *budget.Reservation {
	r, _ := ctx.Value(memoryKey{}).(*budget.Reservation)
	return r
}

// ordinaryBytes is the size up to which only the limits on requests and exports bound unsent responses. It covers every page.
const ordinaryBytes = 1 << 20

// KeepMemory ends a request's work, and reserves the bytes that the request holds until its response is sent. Its error is
// a *budget.FullError.
func KeepMemory(ctx context.Context, bytes int) error {
	if bytes <= ordinaryBytes {
		bytes = 0
	}
	return Memory(ctx).Keep(bytes)
}
