package ratelimit

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// setUnsentLimit ignores errors, because the connection also works without the limit.
func setUnsentLimit(conn net.Conn, bytes int) {
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return
	}
	if raw, err := socket.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, bytes) })
	}
}
