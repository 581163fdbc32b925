package app

import (
	"context"
	runtimemetrics "runtime/metrics"
	"time"
)

// Under heavy load, blocks that follow each other at once are small, and their fixed cost, such as a dozen disk
// syncs, takes CPU time from admission. A proposer therefore lets a block fill while transactions arrive quickly,
// or while its processors are too busy to admit them.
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
	// maxBusyPauses is how many consecutive pauses can bring too few transactions while the processors are busy.
	// It limits the delay that unrelated work, such as serving queries, adds to a block.
	maxBusyPauses = 5
)

// fill delays a proposal while its block fills. It does not delay a paced block, which must stay
// small for another member's sake.
func (a *Application) fill(ctx context.Context) {
	p := &a.lingerPolicy
	if paced, light := a.pacer.weightLimit(time.Now()); p.recentTxs[0] < busyTxs || paced > 0 && a.pending.hasHeavierMember(paced, light) {
		return
	}
	ctx, cancel := context.WithDeadline(ctx, p.committedAt.Add(min(fillFor, a.options.Linger)))
	defer cancel()
	whileFilling(a.pending.len, processorsBusy, func() bool {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(fillPause):
			return true
		}
	})
}

// processorsBusy reports whether a goroutine is waiting for a processor. Delivering a block's receipts or
// indexing it can interrupt admission for several pauses, although clients have sent more transactions.
func processorsBusy() bool {
	sample := []runtimemetrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	runtimemetrics.Read(sample)
	return sample[0].Value.Kind() == runtimemetrics.KindUint64 && sample[0].Value.Uint64() > 0
}

// whileFilling pauses until the block is large enough, transactions arrive too slowly, or a pause returns false.
func whileFilling(pending func() int, busy, pause func() bool) {
	slowPauses := 0
	for before := pending(); before < filledTxs && pause(); {
		after := pending()
		if after-before >= minArrivals {
			slowPauses = 0
		} else if slowPauses++; slowPauses == maxBusyPauses || !busy() {
			return
		}
		before = after
	}
}
