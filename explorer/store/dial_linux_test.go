package store

import (
	"net"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// TCP_USER_TIMEOUT detects a dead database host while sent data is unacknowledged, which keepalives cannot do.
func TestDatabaseDialerSetsTCPUserTimeout(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	c, err := dialer.DialContext(t.Context(), "tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	raw, err := c.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var limit int
	if failed := raw.Control(func(fd uintptr) {
		limit, err = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT)
	}); failed != nil ||
		err != nil {
		t.Fatal(failed, err)
	}
	if int64(limit) != silence.Milliseconds() {
		t.Errorf("what was sent may go without an answer for %d ms, want %s", limit, silence)
	}
}

// The dialer's TCP options must not break connections to a Unix socket.
func TestUnixDialWorks(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("unix", filepath.Join(t.TempDir(), "s"))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	c, err := dialer.DialContext(t.Context(), "unix", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	c.Close()
}
