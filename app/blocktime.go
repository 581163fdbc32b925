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
	decidedAt time.Time     // when this process last finalized a block; zero before the first
	excused   time.Duration // lag that is tolerated because empty blocks did not remove it: clock skew, or slow blocks
	catchUps  int           // this node's catch-up blocks that were decided since block time was last current
	proposer  []byte        // this node's address if it proposed a catch-up block at the current height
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
	switch {
	case limit == 0 || age <= limit:
		g.excused = 0
	case age-g.excused <= limit:
		g.excused = min(g.excused, age)
	case g.catchUps >= maxCatchUpBlocks:
		g.excused = age
	default:
		g.proposer = bytes.Clone(proposer)
		return true
	}
	g.catchUps, g.proposer = 0, nil
	return false
}

// decided records a finalized block. Only this node's own decided blocks count towards
// maxCatchUpBlocks: proposals in failed rounds, or at heights that the network has
// already passed, cannot advance the block time.
func (g *timeGuard) decided(now time.Time, proposer []byte) {
	if g.proposer != nil && bytes.Equal(g.proposer, proposer) {
		g.catchUps++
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
