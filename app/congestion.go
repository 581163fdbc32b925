package app

import (
	"cmp"
	"sync"
	"time"
)

// lateBlockThreshold is how long a block may take to be decided before it is assumed to
// be too large for the network links between validators. A healthy network needs less
// time, wherever its members are located.
const lateBlockThreshold = 2 * time.Second

// congestion limits blocks to a size that the links between validators can carry within one
// round. If a proposal has not reached the validators by the end of a round, the next proposal
// also includes the transactions that arrived meanwhile. On a slow or lossy link, each proposal
// would then be even larger than the previous proposal, and none would ever be decided.
//
// When a block is late, the node therefore limits its proposal to the weight of the last block, and halves that
// limit each time another lateBlockThreshold passes. If a block needed more than one round, its weight indicates
// the links' capacity and becomes the limit, which then grows by half with each block. A block below
// minPacedWeight never sets the limit: such a block is already small, so its extra rounds may have a cause other
// than size, such as an offline validator. The limit affects only the blocks that this node proposes.
type congestion struct {
	threshold time.Duration // replaces lateBlockThreshold in tests

	mu     sync.Mutex // guards the fields below
	limit  uint64     // maximum block weight; 0 if only the consensus limits apply
	weight uint64     // weight of the last block
	at     time.Time  // when this node committed the last block
}

// committed updates the limit after a block of the given weight. round is the round in
// which the previous block was decided.
func (c *congestion) committed(now time.Time, weight uint64, round int32, maxWeight uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case round > 0 && c.weight >= minPacedWeight:
		c.limit = c.weight
	case c.limit > 0:
		c.limit += c.limit / 2
	}
	if c.limit >= maxWeight {
		c.limit = 0
	}
	c.weight, c.at = weight, now
}

// weightLimit returns the maximum weight of a block proposed now, or 0 if only the
// consensus limits apply. pendingSince is the arrival time of the oldest pending
// transaction.
func (c *congestion) weightLimit(now, pendingSince time.Time) uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.at.After(pendingSince) {
		pendingSince = c.at
	}
	late := max(now.Sub(pendingSince), 0) / cmp.Or(c.threshold, lateBlockThreshold)
	if late == 0 {
		return c.limit
	}
	return max(c.weight>>(late-1), minPacedWeight)
}
