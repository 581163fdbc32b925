//go:build !linux

package ratelimit

import "net"

func setUnsentLimit(net.Conn, int) {}
