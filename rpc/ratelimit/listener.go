package ratelimit

import (
	"context"
	"crypto/tls"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// gracePeriod is how long a new connection has for its handshake and headers before it can be evicted.
	gracePeriod = time.Second
	// fullRetry is how often a full listener checks for a free slot.
	fullRetry = 10 * time.Millisecond
)

// Listener limits the open connections of an HTTP server, which must use ConnContext. A client's key is unknown
// until its connection is accepted, so a full listener does not wait for idle clients to leave: it evicts the least
// recently used connection that no request has pinned.
func Listener(inner net.Listener, limit int) net.Listener {
	return &listener{Listener: inner, limit: limit, open: map[*connection]bool{}}
}

type listener struct {
	net.Listener
	limit  int
	closed atomic.Bool

	mu   sync.Mutex // guards open
	open map[*connection]bool
}

type connection struct {
	net.Conn
	listener *listener
	accepted time.Time
	used     time.Time // guarded by listener.mu
	pins     int64     // guarded by listener.mu
}

func (l *listener) Accept() (net.Conn, error) {
	inner, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	for ; !l.closed.Load(); time.Sleep(fullRetry) {
		if c := l.add(inner); c != nil {
			return c, nil
		}
	}
	inner.Close()
	return nil, net.ErrClosed
}

// add gives a connection a slot. It returns nil if no slot is free and no connection can be evicted yet.
func (l *listener) add(inner net.Conn) *connection {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if len(l.open) >= l.limit {
		var idlest *connection
		for c := range l.open {
			if c.pins == 0 && (idlest == nil || c.used.Before(idlest.used)) {
				idlest = c
			}
		}
		if idlest == nil || now.Sub(idlest.accepted) < gracePeriod {
			return nil
		}
		idlest.Conn.Close()
		delete(l.open, idlest)
	}
	c := &connection{Conn: inner, listener: l, accepted: now, used: now}
	l.open[c] = true
	return c
}

func (l *listener) Close() error {
	l.closed.Store(true)
	return l.Listener.Close()
}

func (c *connection) Close() error {
	c.listener.mu.Lock()
	delete(c.listener.open, c)
	c.listener.mu.Unlock()
	return c.Conn.Close()
}

type connectionKey struct{}

// ConnContext is the http.Server hook that lets Pin find a request's connection.
func ConnContext(ctx context.Context, c net.Conn) context.Context {
	if secured, ok := c.(*tls.Conn); ok {
		c = secured.NetConn()
	}
	return context.WithValue(ctx, connectionKey{}, c)
}

// Pin protects a request's connection from eviction, until a matching call of Unpin if there is one.
func Pin(request context.Context) { addPins(request, 1) }

// Unpin reverses one call of Pin.
func Unpin(request context.Context) { addPins(request, -1) }

func addPins(request context.Context, n int64) {
	if c, ok := request.Value(connectionKey{}).(*connection); ok {
		c.listener.mu.Lock()
		defer c.listener.mu.Unlock()
		c.pins, c.used = c.pins+n, time.Now()
	}
}
