package ratelimit

import (
	"sync/atomic"
	"time"
)

// The server reads ahead, so pipelined headers can arrive with the previous request, where they look like its body.
// A request on a reused connection is therefore charged for all that may have been buffered, if it makes the server read
// again before it is authenticated. Idle connections are not charged.
const (
	maxReadBytes    = 16 << 10                                // limits how far TLS reads ahead
	plainAheadBytes = 4 << 10                                 // the buffer of net/http
	tlsAheadBytes   = plainAheadBytes + 16<<10 + maxReadBytes // also a record, and one read beyond it
)

type readAhead struct {
	received  atomic.Int64 // bytes since the connection was accepted
	uncounted atomic.Int64 // the most bytes of the current request that can have arrived with earlier ones
	deadlines atomic.Int64 // calls of SetReadDeadline since the previous request
}

func (a *readAhead) endRequest(secured bool) {
	limit := int64(plainAheadBytes)
	if secured {
		limit = tlsAheadBytes
	}
	a.deadlines.Store(0)
	a.uncounted.Store(min(a.received.Load(), limit))
}

// SetReadDeadline detects the start of a request, for which net/http has no hook. The server sets one deadline while a
// connection is idle, and the next when it has the first bytes.
func (c *connection) SetReadDeadline(t time.Time) error {
	c.ahead.deadlines.Add(1)
	return c.Conn.SetReadDeadline(t)
}

func (c *connection) countReadAhead() {
	if c.ahead.uncounted.Load() == 0 || c.ahead.deadlines.Load() < 2 {
		return
	}
	c.listener.mu.Lock()
	defer c.listener.mu.Unlock()
	if c.inHeaders.Load() || c.pins == 0 {
		c.countHeaders(int(c.ahead.uncounted.Swap(0)))
	}
}
