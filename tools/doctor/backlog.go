package doctor

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/ledger"
)

// backlog is the position of a service that processes every block. An alert fires if a service lags for some time. The
// doctor sees only one moment, so it takes that time from the first block that exceeded the limit.
type backlog struct {
	processed uint64 // the last block that the service has finished
	maxBlocks uint64 // the normal lag; 0 if the service is disabled
	maxTime   time.Duration
}

// exceededAt returns the first retained block beyond a backlog's limit, or 0 if there is none. It also returns 0 while
// the node is catching up, because blocks are then old when they arrive.
func (e *evidence) exceededAt(b backlog) uint64 {
	if s := e.status; s != nil && !s.CatchingUp && b.maxBlocks > 0 && s.Height > b.processed+b.maxBlocks {
		return max(b.processed+b.maxBlocks+1, s.EarliestHeight)
	}
	return 0
}

// overdue reports whether a backlog has exceeded its limit for too long. The time before the node's start does not count:
// the explorer's height is 0 until its database is open, and every service must first process the blocks that it missed.
func (e *evidence) overdue(b backlog) bool {
	since, exceeded := e.blockTimes[e.exceededAt(b)]
	since = time.Unix(max(since.Unix(), e.startTime()), 0)
	return exceeded && time.Unix(int64(e.status.BlockTime), 0).Sub(since) > b.maxTime
}

// startTime returns the Unix time at which the node started, or 0 if that is unknown.
func (e *evidence) startTime() int64 { return int64(sample(e.metrics, "process_start_time_seconds")) }

// queryBacklogs reads the block times that overdue needs.
func (e *evidence) queryBacklogs(ctx context.Context, o client.Options, url string) error {
	all := slices.AppendSeq([]backlog{e.archiveBacklog(), e.explorerBacklog()}, maps.Values(e.webhookBacklogs()))
	all = slices.DeleteFunc(all, func(b backlog) bool { return e.exceededAt(b) == 0 })
	if len(all) == 0 || e.validators == nil { // queryRPC reads no validators if calls may block
		return nil
	}
	c, err := client.DialWith(ctx, o, url)
	if err != nil {
		return err
	}
	defer c.Close()
	e.blockTimes = map[uint64]time.Time{}
	for _, b := range all {
		height, at := e.exceededAt(b), e.status.EarliestBlockTime
		if height > e.status.EarliestHeight { // the earliest block may be pruned at any moment
			block, err := c.BlockAt(ctx, ledger.Height(height))
			if err != nil {
				return err
			}
			at = uint64(block.Time)
		}
		e.blockTimes[height] = time.Unix(int64(at), 0)
	}
	return nil
}
