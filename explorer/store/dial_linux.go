package store

import (
	"time"

	"golang.org/x/sys/unix"
)

// setUserTimeout makes the kernel close a connection whose data is unacknowledged for d.
func setUserTimeout(fd int, d time.Duration) error {
	return unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(d.Milliseconds()))
}
