//go:build long

package network

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"testing"
	"time"
)

// The simulated network faults must drop packets without closing connections. After a partition or packet loss ends, TCP
// retransmits the data. After a firewall reset or an address change, only new connections work.
func TestSimulatedNetworkFaultsDropPacketsSilently(t *testing.T) {
	t.Parallel()
	n := New(t, 2, Options{Hosts: true})
	const here, there = 0, 1
	heard := n.echo(there)
	c := n.connect(here, there, heard)
	c.answers()

	for _, fault := range []struct {
		name  string
		begin func()
		end   func()
		heard bool // the byte arrives, but its echo is dropped
	}{
		{"cut", func() { n.Cut([]int{here}, []int{there}) }, n.Heal, false},
		{"cut on the way there", func() { n.CutOneWay([]int{here}, []int{there}) }, n.Heal, false},
		{"cut on the way back", func() { n.CutOneWay([]int{there}, []int{here}) }, n.Heal, true},
		{"all is lost", func() { n.Lose(100) }, func() { n.Lose(0) }, false},
	} {
		fault.begin()
		c.say()
		if fault.heard {
			c.isHeard()
		}
		c.silence(fault.name)
		n.vanishes(here, n.validators[there].address(), fault.name)
		fault.end()
		if !fault.heard {
			c.isHeard()
		}
		c.answer()
	}

	for _, firewall := range []int{here, there} {
		n.Forget(firewall)
		c.say()
		c.silence("a firewall forgets")
		next := n.connect(here, there, heard)
		next.answers()
		c.silence("a firewall forgot, and sees another connection")
		c = next
	}

	old := n.validators[there].address()
	n.Move(there)
	c.say()
	c.silence("the host has another address")
	n.vanishes(here, old, "the host has another address")
	n.connect(here, there, heard).answers()
	n.inside(n.validators[here].host, "", "grep", n.validators[there].address()+" "+n.validators[there].name(), "/etc/hosts")
}

// shortly is how long a test waits to confirm that nothing arrives.
const shortly = 300 * time.Millisecond

const echoPort = 7

// echo runs an echo server on a validator's host, and reports each byte that it receives.
func (n *Network) echo(i int) <-chan byte {
	n.t.Helper()
	heard := make(chan byte, 16)
	var listener net.Listener
	err := n.validators[i].host.do(func() (err error) {
		listener, err = net.Listen("tcp4", fmt.Sprint("0.0.0.0:", echoPort))
		return err
	})
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			c, err := listener.Accept()
			if err != nil {
				return // the test has ended
			}
			go func() {
				defer c.Close()
				one := make([]byte, 1)
				for {
					if _, err := io.ReadFull(c, one); err != nil {
						return
					}
					heard <- one[0]
					if _, err := c.Write(one); err != nil {
						return
					}
				}
			}()
		}
	}()
	return heard
}

// line is a connection to an echo server.
type line struct {
	net.Conn
	t     testing.TB
	heard <-chan byte // the bytes that the server received
	said  byte        // the last byte sent
}

// connect connects one validator's host to an echo server on another's.
func (n *Network) connect(from, to int, heard <-chan byte) *line {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), stallTimeout)
	defer cancel()
	c, err := n.validators[from].host.dial(ctx, "tcp", fmt.Sprintf("%s:%d", n.validators[to].address(), echoPort))
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { c.Close() })
	return &line{Conn: c, t: n.t, heard: heard}
}

// vanishes checks that dialling an address from a validator's host gets no response.
func (n *Network) vanishes(from int, address, why string) {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), shortly)
	defer cancel()
	_, err := n.validators[from].host.dial(ctx, "tcp", fmt.Sprintf("%s:%d", address, echoPort))
	if no, is := errors.AsType[net.Error](err); !is || !no.Timeout() {
		n.t.Fatalf("%s: dialling ends with %v; want no answer", why, err)
	}
}

// say sends the next byte.
func (l *line) say() {
	l.t.Helper()
	l.said++
	if _, err := l.Write([]byte{l.said}); err != nil {
		l.t.Fatal(err)
	}
}

// isHeard waits until the server has received the last byte.
func (l *line) isHeard() {
	l.t.Helper()
	select {
	case got := <-l.heard:
		if got != l.said {
			l.t.Fatalf("the other end hears %d; want %d", got, l.said)
		}
	case <-time.After(stallTimeout):
		l.t.Fatalf("the other end does not hear %d", l.said)
	}
}

// answer waits for the last byte to come back.
func (l *line) answer() {
	l.t.Helper()
	if err := l.SetReadDeadline(time.Now().Add(stallTimeout)); err != nil {
		l.t.Fatal(err)
	}
	got := make([]byte, 1)
	if _, err := io.ReadFull(l, got); err != nil || got[0] != l.said {
		l.t.Fatalf("the answer to %d is %d, %v", l.said, got[0], err)
	}
}

// answers checks that the server receives and echoes a byte.
func (l *line) answers() {
	l.t.Helper()
	l.say()
	l.isHeard()
	l.answer()
}

// silence checks that a read times out: no data arrives, and the connection stays open.
func (l *line) silence(why string) {
	l.t.Helper()
	if err := l.SetReadDeadline(time.Now().Add(shortly)); err != nil {
		l.t.Fatal(err)
	}
	if got, err := l.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		l.t.Fatalf("%s: read %d bytes, %v; want nothing", why, got, err)
	}
}
