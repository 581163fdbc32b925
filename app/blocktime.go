package app

import (
	"bytes"
	"time"

	"github.com/tallystick/tallystick/ledger"
)

// maxCatchUpBlocks limits how many consecutive empty blocks one node proposes to bring a stale block time up
// to date. One block is normally enough. A second block is needed if the first was committed with votes signed
// before the chain halted.
const maxCatchUpBlocks = 3

// timeGuard decides whether a block's time is too stale to include transactions.
// A block is dated by the votes for its predecessor, so the first block after a
// halt is dated before the halt, and one empty block brings the time up to date.
// See docs/internals/decisions/0036-stale-block-time.md. Application.mu guards all fields.
type timeGuard struct {
	decidedAt time.Time // when this process last finalized a block; zero before the first
	lag       timeLag   // as of this node's last decided block
	proposed  timeLag   // replaces lag if this node's proposal at the current height is decided
	proposer  []byte    // this node's address if it has proposed at the current height
}

// timeLag is what a proposer's own blocks have shown about the lag of block time.
type timeLag struct {
	excused  time.Duration // tolerated because empty blocks did not remove it: clock skew, or slow blocks
	catchUps int           // consecutive catch-up blocks
}

// age estimates how far blockTime is in the past. The monotonic time since the
// last block reveals a halt even if the wall clock is behind.
func (g *timeGuard) age(now, blockTime time.Time) time.Duration {
	age := max(now.Sub(blockTime), 0)
	if !g.decidedAt.IsZero() {
		age = max(age, now.Sub(g.decidedAt))
	}
	return age
}

// needsCatchUp reports whether this node, whose address is proposer, should propose an empty block. A limit
// of 0 disables the check.
func (g *timeGuard) needsCatchUp(age, limit time.Duration, proposer []byte) bool {
	g.proposer = bytes.Clone(proposer)
	switch {
	case limit == 0 || age <= limit:
		g.proposed = timeLag{}
	case age-g.lag.excused <= limit:
		g.proposed = timeLag{excused: min(g.lag.excused, age)}
	case g.lag.catchUps >= maxCatchUpBlocks:
		g.proposed = timeLag{excused: age}
	default:
		g.proposed = timeLag{excused: g.lag.excused, catchUps: g.lag.catchUps + 1}
		return true
	}
	return false
}

// decided records a finalized block. Only this node's own decided blocks change its view of the lag. A catch-up
// block that fails cannot advance the block time. A timely proposal that fails must not restart the count, or blocks
// that always need several rounds would stay empty.
func (g *timeGuard) decided(now time.Time, proposer []byte) {
	if g.proposer != nil && bytes.Equal(g.proposer, proposer) {
		g.lag = g.proposed
	}
	g.decidedAt, g.proposer = now, nil
}

// withoutMissedDeadlines removes the candidates that depend on a hold, proposal or allowance whose deadline has
// passed in real time (`now`), but not yet in block time (`at`). The removed transactions stay pending, and a
// later block refuses them with a receipt, or charges them to the allowance's next period.
func withoutMissedDeadlines(r ledger.Reader, candidates []*pendingTx, at, now ledger.UnixTime) ([]*pendingTx, error) {
	if now <= at {
		return candidates, nil
	}
	kept := candidates[:0]
	for _, e := range candidates {
		missed, err := ledger.DeadlineBetween(r, &e.tx.Body, at, now)
		if err != nil {
			return nil, err
		}
		if !missed {
			kept = append(kept, e)
		}
	}
	return kept, nil
}
