// Package pipenet is an in-process network for server tests, whose clients can have any IP address.
// It blocks only on channels, so servers and clients can run in a testing/synctest bubble,
// independently of the machine's speed. Connections are unbuffered: a write blocks until the peer
// reads.
package pipenet

import (
	"context"
	"net"
	"net/http"
	"sync"
)

// Listener is a net.Listener that only this process can reach.
type Listener struct {
	dialled chan net.Conn
	closed  chan struct{}
	once    sync.Once
}

// Listen returns a new listener.
func Listen() *Listener {
	return &Listener{dialled: make(chan net.Conn), closed: make(chan struct{})}
}

// Accept implements net.Listener.
func (l *Listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.dialled:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *Listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// Addr implements net.Listener.
func (l *Listener) Addr() net.Addr { return address("192.0.2.80") }

// Dial connects a client whose IP address is `from`.
func (l *Listener) Dial(ctx context.Context, from string) (net.Conn, error) {
	client, server := net.Pipe()
	select {
	case l.dialled <- accepted{server, address(from)}:
		return client, nil
	case <-l.closed:
		return nil, net.ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Client returns an HTTP client whose IP address is `from`. It opens a new connection for each request, and
// ignores the URL's host.
func (l *Listener) Client(from string) *http.Client {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return l.Dial(ctx, from) }
	return &http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
}

// accepted is the server's end of a connection.
type accepted struct {
	net.Conn
	from net.Addr
}

func (a accepted) RemoteAddr() net.Addr { return a.from }

func address(ip string) net.Addr { return &net.TCPAddr{IP: net.ParseIP(ip), Port: 80} }
