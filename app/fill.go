package app

import (
	"context"
	"time"
)

// Under heavy load, blocks that follow each other at once are small, and their fixed cost, such as a dozen disk
// syncs, takes CPU time from admission. A proposer therefore lets a block fill while transactions arrive quickly.
const (
	// busyTxs is the size of the last block from which a proposer tries to fill the next.
	busyTxs = 64
	// filledTxs is the size from which a block's fixed cost is negligible.
	filledTxs = 1000
	// fillFor is the longest time after a commit for which the next block fills.
	fillFor = 100 * time.Millisecond
	// A block fills for as long as each fillPause brings minArrivals transactions, which is about 2,700 per second.
	// A client that waits for its receipts before it sends more is thus delayed by one pause.
	fillPause   = 3 * time.Millisecond
	minArrivals = 8
)

// fill delays a proposal while transactions arrive quickly. It does not delay a paced block, which must stay
// small for another member's sake.
func (a *Application) fill(ctx context.Context) {
	p := &a.lingerPolicy
	if paced, light := a.pacer.weightLimit(time.Now()); p.recentTxs[0] < busyTxs || paced > 0 && a.pending.hasHeavierMember(paced, light) {
		return
	}
	ctx, cancel := context.WithDeadline(ctx, p.committedAt.Add(min(fillFor, a.options.Linger)))
	defer cancel()
	whileFilling(a.pending.len, func() bool {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(fillPause):
			return true
		}
	})
}

// whileFilling pauses until the block is large enough, transactions arrive too slowly, or a pause returns false.
func whileFilling(pending func() int, pause func() bool) {
	for before := pending(); before < filledTxs && pause(); {
		after := pending()
		if after-before < minArrivals {
			return
		}
		before = after
	}
}
