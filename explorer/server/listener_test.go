package server

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/tallystick/tallystick/explorer/explorertest/pipenet"
)

// dialled opens a connection from an address, and reports whether the server responds on it. The connection
// stays open.
func dialled(t *testing.T, network *pipenet.Listener, from string) (c net.Conn, requests bool) {
	t.Helper()
	c, err := network.Dial(t.Context(), from)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	if _, err := io.WriteString(c, "GET /api/v1/status HTTP/1.1\r\nHost: x\r\n\r\n"); err != nil {
		return c, false
	}
	response, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		return c, false
	}
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	return c, err == nil && response.StatusCode == http.StatusOK
}

func TestExplorerLimitsConnectionsPerAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network, _ := opened(t, New(Options{Queries: reader(t), Limits: Limits{Connections: 4, AddressConnections: 2}}))
		first, ok := dialled(t, network, "192.0.2.2")
		if !ok {
			t.Fatal("the first is not answered")
		}
		if _, ok := dialled(t, network, "192.0.2.2"); !ok {
			t.Fatal("the second is not answered")
		}
		for range 10 {
			if _, ok := dialled(t, network, "192.0.2.2"); ok {
				t.Fatal("a third is answered")
			}
		}
		if _, ok := dialled(t, network, "192.0.2.3"); !ok {
			t.Fatal("another address is not answered")
		}
		first.Close()
		synctest.Wait() // let the server notice the closed connection
		if _, ok := dialled(t, network, "192.0.2.2"); !ok {
			t.Fatal("a connection that has ended is still counted")
		}
	})
}
