package peers

import (
	"slices"
	"sync"
	"time"

	"github.com/cometbft/cometbft/p2p"
	cometsync "github.com/cometbft/cometbft/statesync"

	"github.com/tallystick/tallystick/node/comet/blocksync"
)

// A closed connection keeps its buffers until its last timer or blocked send has ended. A peer could therefore multiply
// the memory that it occupies by reconnecting.
const (
	// releasedAfter is CometBFT's timeout for a send, and the longest timer of a connection.
	releasedAfter = 10 * time.Second
	// maxRetainedBytes is how much a node's closed connections may hold when it connects again. It allows for one
	// connection with full receive buffers.
	maxRetainedBytes = 48 << 20
	// These estimates are for an idle connection, full receive buffers, and a queued block or chunk.
	idleBytes     = 512 << 10
	receivedBytes = 40 << 20
	queuedBytes   = 4 << 20
)

// closedConnections is a reactor without channels that estimates the memory of closed connections.
type closedConnections struct {
	p2p.BaseReactor

	mu     sync.Mutex
	recent []closedConnection // guarded by mu
}

type closedConnection struct {
	node  p2p.ID
	at    time.Time
	bytes int64
}

func newClosedConnections() *closedConnections {
	c := &closedConnections{}
	c.BaseReactor = *p2p.NewBaseReactor("Closed", c)
	return c
}

// RemovePeer implements p2p.Reactor.
func (c *closedConnections) RemovePeer(p p2p.Peer, _ any) {
	status := p.Status()
	bytes := idleBytes + min(status.RecvMonitor.Bytes, receivedBytes)
	for _, channel := range status.Channels {
		if channel.ID == blocksync.Channel || channel.ID == cometsync.ChunkChannel {
			bytes += int64(channel.SendQueueSize) * queuedBytes
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.recent = append(c.recent, closedConnection{p.ID(), time.Now(), bytes})
}

// holdTooMuch reports whether a node must wait before it connects again.
func (c *closedConnections) holdTooMuch(node p2p.ID, now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.recent = slices.DeleteFunc(c.recent, func(old closedConnection) bool { return now.Sub(old.at) > releasedAfter })
	var bytes int64
	for _, old := range c.recent {
		if old.node == node {
			bytes += old.bytes
		}
	}
	return bytes > maxRetainedBytes
}
