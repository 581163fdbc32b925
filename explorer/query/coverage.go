package query

import (
	"context"
	"fmt"
	"time"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/ledger"
)

// NotIndexedError reports that the result depends on blocks that the index does not have
// yet. The same query can succeed later.
type NotIndexedError struct {
	Tip AsOf // the newest indexed block
}

func (e *NotIndexedError) Error() string {
	return "the index has not reached the requested time: " + e.Tip.Coverage()
}

// Coverage describes the index's progress for users. The receiver must be the newest indexed block.
func (a AsOf) Coverage() string {
	if a.Time == 0 {
		return "no block is indexed yet"
	}
	return fmt.Sprintf("the last indexed block is %d, dated %s", a.Height, describe.UTC(a.Time))
}

// requireThrough checks that the index covers all seconds up to and including t.
//
// A query's result is final once a block later than t is indexed. Before that, the check passes only if t is in
// the future ("today so far") or the index is up to date (an idle chain between heartbeats). Later pages of a
// pinned list skip the check, because the first page passed it.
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

// requireBefore is like requireThrough, but excludes the second t itself. t may be nil.
func (q *reading) requireBefore(t *ledger.UnixTime) {
	if t != nil && *t > 0 {
		q.requireThrough(*t - 1)
	}
}

// RequireFinalBefore returns a *NotIndexedError if the time t has passed, but the index can still gain a block that is
// earlier than t. Queries themselves return a provisional result in that case, if the index is up to date.
func (r *Reader) RequireFinalBefore(ctx context.Context, t ledger.UnixTime) error {
	tip, err := r.AsOf(ctx)
	if passed := uint64(t) <= uint64(r.now().Unix()); err == nil && r.follower != nil && passed && tip.Time < uint64(t) {
		return &NotIndexedError{tip}
	}
	return err
}

// requirePeriod checks both ends of an inclusive period. Either may be nil.
func (q *reading) requirePeriod(from, to *ledger.UnixTime) {
	q.requireBefore(from)
	if to != nil {
		q.requireThrough(*to)
	}
}

// A block's time comes from the votes for the previous block, so the newest block of an idle chain is up to two
// heartbeats old. If that block is more than staleHeartbeats heartbeats old, the node itself may be lagging or
// disconnected.
const (
	defaultHeartbeat = 10 * time.Second
	staleHeartbeats  = 3
)

// upToDate reports whether the index has all of the node's blocks, and the node itself does not seem to lag.
func (q *reading) upToDate(tip AsOf) bool {
	if q.follower == nil {
		return true
	}
	// The node's height (Head) is below the indexed height if the node lags, or has not responded since the
	// explorer started.
	if q.follower.Problem() != "" || tip.Height < uint64(q.head) || uint64(q.follower.Head()) < tip.Height {
		return false
	}
	// Use the median of the last five block intervals: it reflects a heartbeat that is configured to be longer
	// than the default, and a single outage does not affect it.
	var medianMs int64
	q.find("block intervals",
		"SELECT interval_ms FROM blocks WHERE height > ? ORDER BY interval_ms DESC LIMIT 1 OFFSET 2",
		[]any{int64(tip.Height) - 5}, &medianMs)
	heartbeat := max(defaultHeartbeat, time.Duration(medianMs)*time.Millisecond)
	return q.now().Sub(time.Unix(int64(tip.Time), 0)) <= staleHeartbeats*heartbeat
}
