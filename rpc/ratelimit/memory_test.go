package ratelimit

import (
	"context"
	"fmt"
	"io"
	"net"
	"runtime"
	"strings"
	"testing"
	"time"
)

// pipes is a listener of in-memory connections, on which a write returns once the server has read it.
type pipes chan net.Conn

func (p pipes) Accept() (net.Conn, error) {
	if c, open := <-p; open {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (pipes) Close() error   { return nil }
func (pipes) Addr() net.Addr { return &net.TCPAddr{} }

// costliestRequest returns an unfinished request of about `size` bytes that takes the most memory. It has as many headers as
// are allowed, and the rest is a path with an escape, which the server holds both raw and decoded.
func costliestRequest(size int) string {
	var headers strings.Builder
	for i := range requestHeaders {
		fmt.Fprintf(&headers, "%x:\n", i)
	}
	return "GET /%41" + strings.Repeat("x", max(size-headers.Len()-32, 0)) + " HTTP/1.1\r\n" + headers.String()
}

func liveMiB() float64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc+m.StackInuse) / (1 << 20)
}

// memoryHeld returns the live memory, in MiB, of a server on which each connection has sent the same bytes.
func memoryHeld(s *Server, request string) float64 {
	before, listener := liveMiB(), make(pipes)
	go s.Serve(listener)
	defer s.Shutdown(context.Background())
	defer close(listener)
	for range s.o.Connections {
		client, server := net.Pipe()
		defer client.Close()
		listener <- server
		io.WriteString(client, request) // fails if the server has evicted the connection
	}
	return liveMiB() - before
}

// BenchmarkHeaderMemory measures the worst case at the default limits on connections of JSON-RPC and the explorer, with the
// shared budget for headers and with only a limit per request.
func BenchmarkHeaderMemory(b *testing.B) {
	for _, connections := range []int{4096, 8192} {
		o := ServerOptions{Connections: connections, HeaderTimeout: time.Hour}
		b.Run(fmt.Sprintf("%d connections, budget", connections), func(b *testing.B) {
			b.ReportMetric(memoryHeld(NewServer(nil, o), costliestRequest(maxHeaderBytes/connections)), "MiB")
		})
		for _, kib := range []int{8, 32} {
			b.Run(fmt.Sprintf("%d connections, %d KiB each", connections, kib), func(b *testing.B) {
				s := NewServer(nil, o)
				s.MaxHeaderBytes, s.ConnState = kib<<10, nil
				b.ReportMetric(memoryHeld(s, costliestRequest(s.MaxHeaderBytes+plainAheadBytes)), "MiB") // net/http allows one buffer more
			})
		}
	}
}
