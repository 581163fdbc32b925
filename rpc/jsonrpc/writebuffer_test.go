package jsonrpc

import (
	"bytes"
	"errors"
	"net"
	"testing"
)

// writes is a connection that records each write.
type writes struct {
	net.Conn
	all [][]byte
	err error
}

func (w *writes) Write(b []byte) (int, error) {
	w.all = append(w.all, bytes.Clone(b))
	return len(b), w.err
}

func TestBufferedWritesAreFlushedInOrder(t *testing.T) {
	w := &writes{}
	c := &writeBuffer{Conn: w}
	write := func(s string, hold bool) {
		t.Helper()
		c.hold(hold)
		if n, err := c.Write([]byte(s)); n != len(s) || err != nil {
			t.Fatalf("%d, %v", n, err)
		}
	}
	write("a", false)
	write("b", true)
	write("c", true)
	write("d", false)
	write("e", false)
	large := string(make([]byte, maxBuffered))
	write("f", true)
	write(large, true) // exceeds the buffer
	write("g", false)
	want := []string{"a", "bcd", "e", "f" + large, "g"}
	if len(w.all) != len(want) {
		t.Fatalf("%d writes", len(w.all))
	}
	for i := range want {
		if string(w.all[i]) != want[i] {
			t.Errorf("write %d is %.10q", i, w.all[i])
		}
	}
	write("h", true)
	write(string(make([]byte, 8<<20)), false)
	if cap(c.unsent) > 2*maxBuffered {
		t.Errorf("%d bytes are kept after a large message", cap(c.unsent))
	}
	w.err = errors.New("gone")
	write("h", true)
	c.hold(false)
	if _, err := c.Write([]byte("i")); !errors.Is(err, w.err) {
		t.Errorf("a failed write: %v", err)
	}
}
