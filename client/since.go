package client

import (
	"context"
	"fmt"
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

// lookUpSince is like lookUpOn, but also returns an error if the node may lack a payment that was applied after
// PayOptions.Since. A pending transaction is returned even then.
func (p *payCall) lookUpSince(ctx context.Context, node *Client) (*keyRecord, error) {
	found, err := p.lookUpOn(ctx, node)
	url := node.nodes[0].url
	switch {
	case p.options.Since.IsZero() || found != nil && found.Outcome == wire.OutcomePaid:
		return found, err
	case err != nil && asError(ctx, url, err).Code == codeMethodNotFound:
		return nil, p.missingHistory(url, "does not offer ledger_findPayment")
	case err != nil:
		return nil, err
	}
	// A status from before the answer could include blocks that the node has pruned in between.
	status, err := node.Status(ctx)
	if err == nil {
		err = node.sameNetwork(url, status)
	}
	if err != nil {
		return found, err
	}
	switch start := time.Unix(int64(status.EarliestBlockTime), 0); {
	case status.EarliestHeight == 1 && status.Predecessor == nil:
	case status.EarliestBlockTime == 0:
		err = p.missingHistory(url, "does not report where its history starts")
	case start.After(p.options.Since.Add(-sinceMargin)):
		err = p.missingHistory(url, "has no history before "+start.UTC().Format(time.RFC3339))
	}
	return found, err
}

func (p *payCall) missingHistory(url, problem string) *Error {
	return &Error{Name: NameIdempotencyHistory, Node: url, Message: "node " + url + " " + problem,
		Hint: fmt.Sprintf(`add a node that can search from %s, or follow "Old orders" in docs/PAYMENTS.md`,
			p.options.Since.Add(-sinceMargin).UTC().Format(time.RFC3339))}
}
