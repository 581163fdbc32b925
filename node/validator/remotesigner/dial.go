package remotesigner

import (
	"context"
	"errors"
	"net"
	"time"
)

// lookupTimeout limits a DNS lookup. It allows for several silent name servers and search domains.
const lookupTimeout = time.Minute

// dialTCP connects to a host:port. Each of the host's addresses gets little time, so that a node is found soon after it
// returns. The lookup has a separate limit, so that a slow name server does not use up that time.
func dialTCP(ctx context.Context, address string, lookUp func(ctx context.Context, host string) ([]string, error)) (net.Conn, error) {
	dialer := net.Dialer{Timeout: handshakeTimeout}
	host, port, err := net.SplitHostPort(address)
	if err != nil || host == "" {
		return dialer.DialContext(ctx, "tcp", address)
	}
	limited, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	ips, problems := lookUp(limited, host)
	for _, ip := range ips {
		conn, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(ip, port))
		if err == nil {
			return conn, nil
		}
		problems = errors.Join(problems, err)
	}
	if problems == nil {
		problems = errors.New(host + " has no address")
	}
	return nil, problems
}
