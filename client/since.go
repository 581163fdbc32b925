package client

import (
	"context"
	"time"

	"github.com/tallystick/tallystick/rpc/wire"
)

// sinceMargin allows for the difference between the caller's clock and block time.
const sinceMargin = time.Hour

// checkSince rejects a Since that would have no effect.
func (o *PayOptions) checkSince(ctx context.Context) *Error {
	var e *Error
	switch {
	case time.Until(o.Since) > sinceMargin:
		e = invalidKey("PayOptions.Since is more than an hour in the future: pass the time at which the order was created")
	case !o.Since.IsZero() && (o.Store == nil || o.SkipLookup):
		e = invalidKey("PayOptions.Since needs IdempotencyKey, and cannot be combined with SkipLookup")
	default:
		return nil
	}
	if o.Store != nil {
		if _, version, err := o.Store.Load(ctx, o.IdempotencyKey); err != nil || version > 0 { // an earlier call may have paid
			e.Outcome = wire.OutcomeUnknown
		}
	}
	return e
}

// searchStart returns the time by which a node's history must start, if PayOptions.Since is set.
func (p *payCall) searchStart() time.Time { return p.options.Since.Add(-sinceMargin).UTC() }
