package network

import (
	"context"
	"errors"
	"net"
	"runtime"
)

// thread runs functions sequentially on a dedicated OS thread. The kernel kills a child when the thread
// that started it exits, and network namespaces are per thread (hosts_linux.go).
type thread struct {
	run   chan func()
	ended chan struct{}
}

var errThreadEnded = errors.New("the host has been removed")

// starts is the thread that starts processes outside any namespace. It never exits.
var starts = newThread()

func newThread() *thread {
	t := &thread{make(chan func()), make(chan struct{})}
	go func() {
		runtime.LockOSThread() // never unlocked, so the thread exits with this goroutine
		for {
			select {
			case f := <-t.run:
				f()
			case <-t.ended:
				return
			}
		}
	}()
	return t
}

// do runs f on the thread and returns its error.
func (t *thread) do(f func() error) error {
	result := make(chan error, 1)
	select {
	case t.run <- func() { result <- f() }:
		return <-result
	case <-t.ended:
		return errThreadEnded
	}
}

// end terminates the thread, which kills the processes that it started.
func (t *thread) end() { close(t.ended) }

// dial connects from the thread's host. address must be numeric, because resolving a name could move the
// dial to another thread, and so to another namespace.
func (t *thread) dial(ctx context.Context, network, address string) (c net.Conn, err error) {
	err = t.do(func() (err error) {
		c, err = new(net.Dialer).DialContext(ctx, network, address)
		return err
	})
	return c, err
}
