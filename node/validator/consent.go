package validator

import (
	"cmp"
	"time"
)

// unprovenWaits is the multiple of the usual wait that a peer gets to supply the blocks that it reports.
const unprovenWaits = 6

// consentWait gives peers their time before a founder acts on its operator's advance consent. Each period begins only
// once, so no peer can prolong it.
type consentWait struct {
	wait time.Duration
	// The ends of the periods, counted from the start of block sync; 0 until they begin.
	silent, unproven time.Duration
}

// ended reports whether the founder may sign block 1. A founder that needs other votes waits for its first peer, because
// until then it may be cut off from all of them.
func (c *consentWait) ended(s standing, connected bool, now time.Duration) bool {
	if !connected && !s.commitsAlone() {
		return false
	}
	c.silent = cmp.Or(c.silent, now+c.wait)
	if s.highest > 0 {
		c.unproven = cmp.Or(c.unproven, now+unprovenWaits*c.wait)
	}
	return now >= max(c.silent, c.unproven)
}
