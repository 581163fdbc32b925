package bench

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
)

// These tests connect to nodes through pipes instead of sockets, so that they can use fake time. Fake time advances
// whenever all goroutines are blocked, so a two-second run does not take two real seconds.
func init() {
	http.DefaultTransport.(*http.Transport).DialContext = pipes.dial
}

// inTime runs a test in fake time.
func inTime(t *testing.T, f func(*testing.T)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, f)
}

// pipeNet is a network within the process.
type pipeNet struct {
	mu        sync.Mutex
	last      int
	listeners map[string]*pipeListener
}

var pipes = pipeNet{listeners: map[string]*pipeListener{}}

// address returns an unused address.
func (p *pipeNet) address() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.last++
	return fmt.Sprintf("127.0.0.1:%d", 1<<16+p.last)
}

func (p *pipeNet) listen(address string) net.Listener {
	p.mu.Lock()
	defer p.mu.Unlock()
	l := &pipeListener{net: p, address: address, conns: make(chan net.Conn), closed: make(chan struct{})}
	p.listeners[address] = l
	return l
}

func (p *pipeNet) dial(ctx context.Context, network, address string) (net.Conn, error) {
	p.mu.Lock()
	l := p.listeners[address]
	p.mu.Unlock()
	refused := &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
	if l == nil {
		return nil, refused
	}
	near, far := net.Pipe()
	select {
	case l.conns <- far:
		return near, nil
	case <-l.closed:
		return nil, refused
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

type pipeListener struct {
	net     *pipeNet
	address string
	conns   chan net.Conn
	closed  chan struct{} // closed when the listener is removed from net
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	l.net.mu.Lock()
	defer l.net.mu.Unlock()
	if l.net.listeners[l.address] == l {
		delete(l.net.listeners, l.address)
		close(l.closed)
	}
	return nil
}

func (l *pipeListener) Addr() net.Addr  { return l }
func (l *pipeListener) Network() string { return "pipe" }
func (l *pipeListener) String() string  { return l.address }
