package limit

import (
	"context"

	"github.com/tallystick/tallystick/rpc/apikey"
)

// Shares keeps API keys from taking all slots of a pool. An unbound key can use half of them and a bound key a quarter.
// Bound keys together can use three quarters, which keeps the rest for staff. Shares does not limit the pool itself. It is
// safe for concurrent use.
type Shares struct{ bound, unbound *Limit }

// NewShares returns the shares of a pool that has the given number of slots.
func NewShares(slots int) *Shares {
	const unlimited = 1 << 30
	return &Shares{bound: New(max(1, slots*3/4), max(1, slots/4)), unbound: New(unlimited, max(1, slots/2))}
}

// Acquire waits until the key in ctx may take another slot, or until ctx ends. A request without a key does not wait,
// and nil Shares limit nobody. Call Acquire before taking the slot. If ok is true, the caller must call release.
func (s *Shares) Acquire(ctx context.Context) (release func(), ok bool) {
	switch key := apikey.FromContext(ctx); {
	case s == nil || key == nil:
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
