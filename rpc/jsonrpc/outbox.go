package jsonrpc

import (
	"bufio"
	"context"
	"net"
	"net/http"
	"sync"
)

// outbox tracks the unsent responses of a WebSocket. A client can pipeline thousands of calls, so responses
// are produced only as fast as the client reads them. Producing all of them at once could exceed the memory
// limit for all clients.
type outbox struct {
	mu    sync.Mutex    // guards the fields below
	bytes int           // size of the unsent responses
	taken chan struct{} // closed when the outbox is no longer full; nil while it is not full
}

// maxOutbox is the size in bytes above which no more responses are produced.
const maxOutbox = 16 << 20

// add adds a response's size to the unsent total. Pass a negative size once the response has been sent.
func (o *outbox) add(bytes int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.bytes += bytes
	switch full := o.bytes > maxOutbox; {
	case full && o.taken == nil:
		o.taken = make(chan struct{})
	case !full && o.taken != nil:
		close(o.taken)
		o.taken = nil
	}
}

// wait waits until another response may be produced, or until ctx ends.
func (o *outbox) wait(ctx context.Context) {
	for {
		o.mu.Lock()
		taken := o.taken
		o.mu.Unlock()
		if taken == nil {
			return
		}
		select {
		case <-taken:
		case <-ctx.Done():
			return
		}
	}
}

// writeBuffer normally passes each write straight to the connection. After hold(true), it buffers the write
// and sends it together with the next one. One block can deliver receipts to hundreds of calls on a WebSocket
// at once, and without buffering each receipt would need a system call.
type writeBuffer struct {
	net.Conn

	mu      sync.Mutex
	holding bool   // another write is imminent; guarded by mu
	unsent  []byte // buffered data; guarded by mu
}

// maxBuffered is the maximum number of bytes buffered.
const maxBuffered = 32 << 10

// hold turns buffering on or off. Turn it on when another write is about to follow. The last hold(true) must be
// followed by hold(false) and a write, which flushes the buffer.
func (c *writeBuffer) hold(on bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.holding = on
}

func (c *writeBuffer) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.holding && len(c.unsent)+len(b) <= maxBuffered {
		c.unsent = append(c.unsent, b...)
		return len(b), nil
	}
	if len(c.unsent) == 0 {
		return c.Conn.Write(b)
	}
	all := append(c.unsent, b...)
	if c.unsent = all[:0]; cap(all) > 2*maxBuffered {
		c.unsent = nil // otherwise the connection would retain a buffer the size of its largest message
	}
	if _, err := c.Conn.Write(all); err != nil {
		return 0, err
	}
	return len(b), nil
}

// bufferedWriter wraps the connection hijacked by a WebSocket handshake in a
// writeBuffer.
type bufferedWriter struct {
	http.ResponseWriter
	conn *writeBuffer // set by Hijack
}

func (h *bufferedWriter) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, buffers, err := http.NewResponseController(h.ResponseWriter).Hijack()
	if err != nil {
		return nil, nil, err
	}
	h.conn = &writeBuffer{Conn: conn}
	return h.conn, buffers, nil
}
