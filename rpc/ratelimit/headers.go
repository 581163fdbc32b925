package ratelimit

import (
	"container/list"
	"net"
	"net/http"
)

// A request's headers arrive before its key is known. A limit per request that leaves room for cookies and tokens does not bound
// their memory at thousands of connections; see BenchmarkHeaderMemory.
const (
	// maxHeaderBytes limits the headers of all requests in progress. Beyond it, the largest lose their connections.
	maxHeaderBytes = 16 << 20
	// pinnedHeaderBytes is the size up to which a pinned request is exempt. It allows for TLS, which reads ahead.
	pinnedHeaderBytes = 128 << 10
)

// headerBudget counts the headers on a listener's connections. It is guarded by listener.mu.
type headerBudget struct {
	bytes   int
	holders list.List // of *connection, oldest request first
}

// connState is the http.Server hook that makes a listener bound the memory of request headers.
func connState(conn net.Conn, state http.ConnState) {
	c, ok := withoutTLS(conn).(*connection)
	if !ok {
		return
	}
	c.inHeaders.Store(state == http.StateNew || state == http.StateIdle)
	if state == http.StateIdle {
		c.listener.mu.Lock()
		defer c.listener.mu.Unlock()
		c.forgetHeaders()
		c.ahead.endRequest(conn != net.Conn(c))
	}
}

func (c *connection) Read(p []byte) (int, error) {
	c.countReadAhead()
	n, err := c.Conn.Read(p[:min(len(p), maxReadBytes)])
	c.ahead.received.Add(int64(n))
	if n > 0 && c.inHeaders.Load() {
		c.listener.mu.Lock()
		defer c.listener.mu.Unlock()
		c.countHeaders(n)
	}
	return n, err
}

// countHeaders counts the current request's headers, which have grown by the given size. The caller of this and the
// following methods must hold listener.mu.
func (c *connection) countHeaders(more int) {
	if c.headerBytes+more == 0 {
		return
	}
	b := &c.listener.headers
	if c.holder == nil {
		c.holder, b.bytes = b.holders.PushBack(c), b.bytes+c.headerBytes
	}
	c.headerBytes, b.bytes = c.headerBytes+more, b.bytes+more
	for b.bytes > maxHeaderBytes {
		largest := b.largest()
		largest.Conn.Close()
		largest.forgetHeaders()
	}
}

// largest returns the oldest of the holders with the most bytes.
func (b *headerBudget) largest() (found *connection) {
	for e := b.holders.Front(); e != nil; e = e.Next() {
		if c := e.Value.(*connection); found == nil || c.headerBytes > found.headerBytes {
			found = c
		}
	}
	return found
}

// exemptHeaders reverses countHeaders.
func (c *connection) exemptHeaders() {
	if b := &c.listener.headers; c.holder != nil {
		b.holders.Remove(c.holder)
		c.holder, b.bytes = nil, b.bytes-c.headerBytes
	}
}

// forgetHeaders ends the current request.
func (c *connection) forgetHeaders() {
	c.exemptHeaders()
	c.headerBytes = 0
	c.ahead.uncounted.Store(0)
}
