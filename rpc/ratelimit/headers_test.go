package ratelimit

import (
	"io"
	"net"
	"net/http"
	"testing"
)

// endlessConn is a connection whose Read always reports a full buffer of data.
type endlessConn struct {
	net.Conn
	closed bool
}

func (*endlessConn) Read(p []byte) (int, error) { return len(p), nil }

func (c *endlessConn) Close() error {
	c.closed = true
	return nil
}

func TestConnectionsWithLargestHeadersAreClosedAtMemoryLimit(t *testing.T) {
	l, buffer := newListener(nil, 100, false), make([]byte, 1<<20)
	open := func(bytes int, state http.ConnState, pins ...int64) *connection {
		c := l.add(new(endlessConn))
		connState(c, http.StateNew)
		io.ReadFull(c, buffer[:bytes])
		connState(c, state)
		for _, n := range pins {
			addPins(connContext(t.Context(), c), n)
		}
		return c
	}
	running := open(100, http.StateActive, 1)
	io.ReadFull(running, buffer) // reads the request body, which must not count as headers
	kept := []*connection{running, open(len(buffer), http.StateIdle), open(100, http.StateNew), open(100, http.StateActive, 1, -1)}
	evicted := []*connection{open(len(buffer), http.StateNew), open(len(buffer), http.StateActive), open(len(buffer), http.StateActive, 1)}
	for range maxHeaderBytes/len(buffer) - 1 {
		kept = append(kept, open(len(buffer), http.StateNew))
	}
	for i, c := range append(evicted, kept...) {
		if closed := c.Conn.(*endlessConn).closed; closed != (i < len(evicted)) {
			t.Errorf("connection %d: closed is %t", i, closed)
		}
		c.Close()
	}
	if l.headers.bytes != 0 || l.headers.holders.Len() != 0 {
		t.Errorf("%d bytes are still counted", l.headers.bytes)
	}
}
