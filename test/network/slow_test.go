//go:build long

package network

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/tallystick/tallystick/config"
)

// Clients that send half a request or nothing, and never read, must time out without delaying other clients.
func TestSlowClientsTimeOutWithoutBlockingOthers(t *testing.T) {
	t.Parallel()
	// Node `patient` never times out a read during the test, so it shows whether slow clients block other clients. Node
	// `strict` has a short read timeout, and must disconnect the slow clients.
	const patient, strict = 0, 1
	n := New(t, 2, Options{Config: func(i int, c *config.Config) {
		if i == strict {
			c.RPC.ReadTimeout = time.Second
		}
	}})
	n.StartAll()
	halves := []string{
		"",
		"POST / HT",
		"POST / HTTP/1.1\r\nHost: x\r\n",
		"POST / HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 100\r\n\r\n{\"jsonrpc\":",
		"POST / HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n5\r\n{\"jso",
	}
	slow := map[int][]net.Conn{}
	for i := range 40 * len(halves) {
		for _, to := range []int{patient, strict} {
			connection, err := net.Dial("tcp", n.validators[to].rpc)
			if err != nil {
				t.Fatal(err)
			}
			defer connection.Close()
			_, _ = connection.Write([]byte(halves[i%len(halves)])) // the node may have disconnected already
			slow[to] = append(slow[to], connection)
		}
	}
	load := n.StartLoad(LoadOptions{To: []int{patient}})
	load.WaitReceipts(100)
	for i, connection := range slow[strict] {
		if err := connection.SetReadDeadline(time.Now().Add(stallTimeout)); err != nil {
			t.Fatal(err)
		}
		if _, err := io.Copy(io.Discard, connection); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("slow client %d, which sent %q, is still connected", i, halves[i%len(halves)])
		}
	}
	load.Stop()
	load.Verify(patient)
	n.Stop(patient)
}
