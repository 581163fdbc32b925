package query

import (
	"fmt"
	"time"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/ledger"
)

// NotIndexedError reports that the answer depends on blocks that the index does not have
// yet. The same query can succeed later.
type NotIndexedError struct {
	Tip AsOf // the newest indexed block
}

func (e *NotIndexedError) Error() string {
	return "the index has not reached the requested time: " + e.Tip.Coverage()
}

// Coverage tells a person how far an index reaches whose newest block is a.
func (a AsOf) Coverage() string {
	if a.Time == 0 {
		return "no block is indexed yet"
	}
	return fmt.Sprintf("the last indexed block is %d, dated %s", a.Height, describe.UTC(a.Time))
}

// requireThrough checks that the index can answer for all seconds up to and including t.
//
// The answer is final once a later block is indexed. Until then it is provisional, which
// is acceptable only if t is in the future ("today so far") or the index is up to date
// (an idle chain between heartbeats). A pinned list was checked on its first page.
func (q *reading) requireThrough(t ledger.UnixTime) {
	tip := q.newest()
	if uint64(t) < tip.Time {
		return
	}
	q.provisional = true
	if past := uint64(t) <= uint64(q.now().Unix()); past && q.pinned == nil && !q.upToDate(tip) {
		q.fail(&NotIndexedError{tip})
	}
}

// requireBefore is requireThrough for the seconds before t, which may be nil.
func (q *reading) requireBefore(t *ledger.UnixTime) {
	if t != nil && *t > 0 {
		q.requireThrough(*t - 1)
	}
}

// requirePeriod checks both ends of an inclusive period. Either may be nil.
func (q *reading) requirePeriod(from, to *ledger.UnixTime) {
	q.requireBefore(from)
	if to != nil {
		q.requireThrough(*to)
	}
}

// A block is dated by the votes for its predecessor, so the newest block of an idle chain
// is up to two heartbeats old. If it is older than staleHeartbeats, the node itself may
// be lagging or disconnected.
const (
	defaultHeartbeat = 10 * time.Second
	staleHeartbeats  = 3
)

// upToDate reports whether the index has every block of a node that appears current.
func (q *reading) upToDate(tip AsOf) bool {
	if q.follower == nil {
		return true
	}
	// Head is below the tip if the node lags, or has not answered since the explorer started.
	if q.follower.Problem() != "" || tip.Height < uint64(q.head) || uint64(q.follower.Head()) < tip.Height {
		return false
	}
	// The median detects a longer heartbeat, and ignores a single outage.
	var medianMs int64
	q.find("block intervals", "SELECT interval_ms FROM blocks WHERE height > ? ORDER BY interval_ms DESC LIMIT 1 OFFSET 2", []any{int64(tip.Height) - 5}, &medianMs)
	heartbeat := max(defaultHeartbeat, time.Duration(medianMs)*time.Millisecond)
	return q.now().Sub(time.Unix(int64(tip.Time), 0)) <= staleHeartbeats*heartbeat
}
