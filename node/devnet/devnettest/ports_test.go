package devnettest

import (
	"net"
	"testing"

	"github.com/tallystick/tallystick/node/setup/layout"
)

func TestDevnetCanListenOnItsReservedPorts(t *testing.T) {
	network := layout.Network{Validators: 4, BasePort: FreePorts(t, 4)}
	if err := network.CheckPorts(); err != nil {
		t.Fatal(err)
	}
	for _, offset := range []int{0, 3, layout.PeerPorts + 3, layout.MetricsPorts + 3, layout.ExplorerPort} {
		if _, err := reserveAt(network.BasePort, []int{offset}); err == nil {
			t.Errorf("the port at offset %d was reserved twice", offset)
		}
	}
}

func TestPortOfAnotherProgramIsNotReserved(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	port := listener.Addr().(*net.TCPAddr).Port
	if _, err := reserveAt(port, []int{0}); err == nil {
		t.Errorf("port %d was reserved while it was in use", port)
	}
}
