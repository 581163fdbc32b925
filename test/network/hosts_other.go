//go:build !linux

package network

// makeHosts skips the test, because hosts are Linux namespaces.
func (n *Network) makeHosts(Latency) {
	n.t.Helper()
	n.t.Skip("running validators on separate hosts requires Linux")
}
