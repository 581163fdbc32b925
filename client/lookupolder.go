package client

import (
	"cmp"
	"context"
	"time"

	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/rpc/wire"
)

// maxOptionalWait is how long a payment waits for an answer without which it can continue. Tests change it.
var maxOptionalWait = 3 * time.Second

// optionalWait returns a context for such an answer, which leaves most of the caller's time for the payment.
func optionalWait(ctx context.Context) (context.Context, context.CancelFunc) {
	limit := maxOptionalWait
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline)/3)
	}
	return awake.WithTimeout(ctx, max(limit, time.Millisecond))
}

// lookUpOlder improves on the answer of the node at index asked, by asking the nodes that may retain older blocks. It
// ignores those that do not answer promptly, because one dead node must not stop all payments.
func (p *payCall) lookUpOlder(ctx context.Context, asked int, found *keyRecord) *keyRecord {
	c := p.client
	if len(c.nodes) == 1 || found != nil && found.Outcome == wire.OutcomePaid {
		return found
	}
	within, cancel := optionalWait(ctx)
	searchedFrom, _ := c.earliestHeight(within, asked)
	cancel()
	if searchedFrom == 1 {
		return found
	}
	within, cancel = optionalWait(ctx)
	defer cancel()
	answers := make(chan *keyRecord)
	for at := range c.nodes {
		if at != asked {
			go func() { answers <- p.lookUpBefore(within, at, searchedFrom) }()
		}
	}
	for range len(c.nodes) - 1 {
		answer := <-answers
		if answer != nil && answer.Outcome == wire.OutcomePaid {
			found = answer
			cancel()
		}
		found = cmp.Or(found, answer)
	}
	return found
}

// lookUpBefore asks one node, unless it is known to have no block before the height. A height of 0 is unknown.
func (p *payCall) lookUpBefore(ctx context.Context, at int, height uint64) *keyRecord {
	earliest, silent := p.client.earliestHeight(ctx, at)
	if silent || height != 0 && earliest >= height {
		return nil
	}
	found, err := p.lookUpOn(ctx, p.client.At(at))
	if err != nil { // one lost response must not cause a second payment
		found, _ = p.lookUpOn(ctx, p.client.At(at))
	}
	return found
}

// earliestHeight returns the first block that a node retains according to its shared status, or 0 if that is unknown.
// The wait counts from the start of the shared call, so a silent node does not delay every payment.
func (c *Client) earliestHeight(ctx context.Context, at int) (height uint64, silent bool) {
	p := c.probe(ctx, at)
	within, cancel := awake.WithTimeout(ctx, max(maxOptionalWait-time.Since(p.started), time.Millisecond))
	defer cancel()
	status, err := p.wait(within, c.nodes[at].url)
	if err != nil {
		return 0, within.Err() != nil
	}
	return status.EarliestHeight, false
}
