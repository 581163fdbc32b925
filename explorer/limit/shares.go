package limit

import (
	"context"

	"github.com/tallystick/tallystick/rpc/apikey"
)

// Shares keeps API keys from taking all slots of a pool. One key can use half of them, and bound keys together three
// quarters, which keeps the rest for staff. Shares does not limit the pool itself. It is safe for concurrent use.
type Shares struct{ bound, unbound *Limit }

// NewShares returns the shares of a pool that has the given number of slots.
func NewShares(slots int) *Shares {
	const unlimited = 1 << 30
	half := max(1, slots/2)
	return &Shares{bound: New(max(1, slots*3/4), half), unbound: New(unlimited, half)}
}

// Acquire waits until the key in ctx may take another slot, or until ctx ends. A request without a key does not wait.
// Call Acquire before taking the slot. If ok is true, the caller must call release.
func (s *Shares) Acquire(ctx context.Context) (release func(), ok bool) {
	switch key := apikey.FromContext(ctx); {
	case key == nil:
		return func() {}, true
	case key.Binding != nil:
		return s.bound.Acquire(ctx, KeyOf(ctx))
	}
	return s.unbound.Acquire(ctx, KeyOf(ctx))
}

// KeyOf identifies the API key in ctx as a client of a Limit. It returns "" if there is no key.
func KeyOf(ctx context.Context) string {
	if key := apikey.FromContext(ctx); key != nil {
		return string(key.Hash[:])
	}
	return ""
}
