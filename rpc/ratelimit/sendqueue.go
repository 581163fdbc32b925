package ratelimit

import (
	"context"
	"net"
)

// ConnOf returns the connection of a request to a Server, or nil for any other request.
func ConnOf(request context.Context) net.Conn {
	conn, _ := request.Value(connectionKey{}).(net.Conn)
	return conn
}

// LimitSendQueue makes writes on a Server's connection keep pace with the client, until restore is called. Otherwise, Linux
// queues megabytes, and resumes a write only after the client has read a third of them, so that a slow but steady client
// misses the write's deadline. Only unsent bytes count, so the limit does not slow down a distant client.
func LimitSendQueue(conn net.Conn, bytes int) (restore func()) {
	c, ok := withoutTLS(conn).(*connection)
	if !ok {
		return func() {}
	}
	setUnsentLimit(c.Conn, bytes)
	return func() { setUnsentLimit(c.Conn, 0) } // the system's default
}
