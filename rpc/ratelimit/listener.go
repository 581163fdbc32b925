package ratelimit

import (
	"container/list"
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
	// maxHeadroom is the most connections that a server with Headroom accepts beyond its limit.
	maxHeadroom = 64
)

func newListener(inner net.Listener, limit int, headroom bool) *listener {
	l := &listener{Listener: inner, regular: newPool(limit)}
	if headroom {
		l.headroom = newPool(min(limit/4+1, maxHeadroom))
	}
	return l
}

// listener limits the open connections of a Server.
type listener struct {
	net.Listener
	closed atomic.Bool

	mu                sync.Mutex // guards the fields below
	regular, headroom pool
	headers           headerBudget
}

// pool is a limited set of connections.
type pool struct {
	limit int
	open  map[*connection]bool
}

func newPool(limit int) pool { return pool{limit, map[*connection]bool{}} }

// idlest returns the least recently used connection that is not pinned, or nil.
func (p *pool) idlest() (idlest *connection) {
	for c := range p.open {
		if c.pins == 0 && (idlest == nil || c.used.Before(idlest.used)) {
			idlest = c
		}
	}
	return idlest
}

type connection struct {
	net.Conn
	listener *listener
	pool     *pool
	accepted time.Time
	used     time.Time // guarded by listener.mu
	pins     int64     // guarded by listener.mu

	inHeaders   atomic.Bool // the server is waiting for a request's headers
	ahead       readAhead
	headerBytes int           // of the current request; guarded by listener.mu
	holder      *list.Element // in listener.headers, or nil if headerBytes is not counted; guarded by listener.mu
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
	for _, p := range []*pool{&l.regular, &l.headroom} {
		if len(p.open) >= p.limit {
			idlest := p.idlest()
			if idlest == nil {
				continue
			}
			if now.Sub(idlest.accepted) < gracePeriod {
				return nil
			}
			idlest.Conn.Close()
			delete(p.open, idlest)
		}
		c := &connection{Conn: inner, listener: l, pool: p, accepted: now, used: now}
		p.open[c] = true
		return c
	}
	return nil
}

func (l *listener) Close() error {
	l.closed.Store(true)
	return l.Listener.Close()
}

func (c *connection) Close() error {
	c.listener.mu.Lock()
	delete(c.pool.open, c)
	c.forgetHeaders()
	c.listener.mu.Unlock()
	return c.Conn.Close()
}

type connectionKey struct{}

// connContext is the http.Server hook that lets Pin find a request's connection.
func connContext(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connectionKey{}, withoutTLS(c))
}

func withoutTLS(c net.Conn) net.Conn {
	if secured, ok := c.(*tls.Conn); ok {
		return secured.NetConn()
	}
	return c
}

// InHeadroom reports whether a request's connection exceeds the limit of a server with Headroom.
func InHeadroom(request context.Context) bool {
	c, ok := request.Value(connectionKey{}).(*connection)
	return ok && c.pool == &c.listener.headroom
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
		if c.headerBytes > 0 { // an ordinary authenticated request, as opposed to one that was already buffered
			c.ahead.uncounted.Store(0)
		}
		if n < 0 { // the server keeps the request while it waits for an unread body
			c.countHeaders(0)
		} else if c.headerBytes <= pinnedHeaderBytes {
			c.exemptHeaders()
		}
	}
}
