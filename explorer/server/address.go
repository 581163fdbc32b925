package server

import (
	"net"
	"net/netip"
	"sync"

	"github.com/tallystick/tallystick/explorer/limit"
	"github.com/tallystick/tallystick/rpc/ratelimit"
)

// limitedListener immediately closes a new connection if the client's address has reached its connection limit.
// Otherwise, one client could lock out all others with idle connections. Trusted proxies are exempt, because
// they serve many clients.
type limitedListener struct {
	net.Listener
	limit   *limit.Limit
	proxies func() []netip.Prefix
}

// Accept implements net.Listener.
func (l *limitedListener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		address, isProxy := ratelimit.PeerOf(c, l.proxies())
		if isProxy {
			return c, nil
		}
		if release, ok := l.limit.TryAcquire(address.String()); ok {
			return &connection{Conn: c, release: sync.OnceFunc(release)}, nil
		}
		c.Close()
	}
}

// connection holds a slot until it is closed.
type connection struct {
	net.Conn
	release func()
}

// Close implements net.Conn.
func (c *connection) Close() error {
	defer c.release()
	return c.Conn.Close()
}
