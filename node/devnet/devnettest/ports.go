package devnettest

import (
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"slices"
	"strconv"
	"testing"

	"github.com/tallystick/tallystick/node/setup/layout"
)

// portRange returns the lowest and highest port for tests. The system does not give these ports to outgoing
// connections, so a validator's ports stay free while it is down.
func portRange() (low, high int) {
	if runtime.GOOS == "linux" {
		return 61_000, 65_535 // IANA assigns none of these to a service
	}
	return 44_900, 49_151 // macOS and Windows use all higher ports for outgoing connections
}

// FreeAddress returns an unused loopback address, which is reserved until the test ends.
func FreeAddress(t testing.TB) string {
	t.Helper()
	port, release, err := reserve([]int{0})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(release)
	return loopback(port)
}

// FreePorts returns the base port for a devnet, whose ports are reserved until the test ends.
func FreePorts(t testing.TB, validators int) int {
	t.Helper()
	base, release, err := ReservePorts(validators)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(release)
	return base
}

// ReservePorts is FreePorts for code that runs outside a test, such as TestMain.
func ReservePorts(validators int) (base int, release func(), err error) {
	offsets := []int{layout.ExplorerPort}
	for i := range validators {
		offsets = append(offsets, i, layout.PeerPorts+i, layout.MetricsPorts+i)
	}
	return reserve(offsets)
}

// reserve finds a base for which the ports at all offsets are unused, and reserves them.
func reserve(offsets []int) (base int, release func(), err error) {
	low, high := portRange()
	for _, i := range rand.Perm(min(high-slices.Max(offsets), layout.MaxBasePort) - low + 1) {
		if release, err = reserveAt(low+i, offsets); err == nil {
			return low + i, release, nil
		}
	}
	return 0, nil, fmt.Errorf("no free ports from %d to %d: %w", low, high, err)
}

// reserveAt reserves each TCP port by binding the UDP port with the same number. That excludes tests in all processes
// of all users, leaves the TCP port free for a node, and ends automatically if the process is killed.
func reserveAt(base int, offsets []int) (release func(), err error) {
	var locks []net.PacketConn
	release = func() {
		for _, lock := range locks {
			lock.Close()
		}
	}
	for _, offset := range offsets {
		lock, err := net.ListenPacket("udp", loopback(base+offset))
		if err != nil {
			release()
			return nil, err
		}
		locks = append(locks, lock)
		probe, err := net.Listen("tcp", loopback(base+offset))
		if err != nil {
			release()
			return nil, err
		}
		probe.Close()
	}
	return release, nil
}

func loopback(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
