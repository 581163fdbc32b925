package network

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/tallystick/tallystick/config"
)

// A host is a network namespace that contains one thread of this process. That thread starts and dials the
// host's validator. All hosts are attached to a bridge in a separate namespace, so no packet can reach the real
// network. The namespaces are anonymous, so the kernel removes them when their last process exits. Hosts
// resolve each other's names through a shared file, mounted as /etc/hosts.

// hostTools lists the required programs and their Debian packages.
var hostTools = []struct{ program, debian string }{{"ip", "iproute2"}, {"nft", "nftables"}}

// makeHosts gives each validator its own host. If a prerequisite is missing, the test is skipped, or fails in
// CI.
func (n *Network) makeHosts(d Latency) {
	n.t.Helper()
	if os.Geteuid() != 0 {
		lacking(n.t, "root")
	}
	for _, tool := range hostTools {
		if _, err := exec.LookPath(tool.program); err != nil {
			lacking(n.t, fmt.Sprintf("%s (Debian's %s)", tool.program, tool.debian))
		}
	}
	n.names = filepath.Join(n.t.TempDir(), "hosts")
	n.nameHosts()
	n.bridge, _ = n.newHost()
	n.inside(n.bridge, "link add lan type bridge\nlink set lan up", "ip", "-batch", "-")
	n.inside(n.bridge, filter(len(n.validators)), "nft", "-f", "-")
	for i, v := range n.validators {
		var id int
		v.host, id = n.newHost()
		cable := fmt.Sprintf("link add host%d type veth peer name eth0 netns %d\n", i, id)
		if d.RoundTrip > 0 || d.Between != nil || d.Loss > 0 {
			n.delayPackets(i, d)
			cable = ""
		}
		n.inside(n.bridge, cable+fmt.Sprintf("link set host%d master lan up", i), "ip", "-batch", "-")
		n.inside(v.host, fmt.Sprintf("link set lo up\nlink set eth0 up\naddress add %s/8 dev eth0", v.address()), "ip", "-batch", "-")
		v.listenAsUsual()
		v.client = newClient(v.rpc, v.host.dial)
	}
}

// listenAsUsual gives the validator the default listen addresses, and makes peers dial it by its host name.
func (v *validator) listenAsUsual() {
	c := config.Default()
	v.listen = c.P2P.Listen
	v.rpc = c.RPC.Listen
	v.metrics = c.Metrics.Listen
	_, port, _ := strings.Cut(v.listen, ":")
	v.p2p = v.name() + ":" + port
}

// lacking skips or fails a test because a prerequisite is missing.
func lacking(t testing.TB, what string) {
	t.Helper()
	end := t.Skipf
	if os.Getenv("CI") == "true" {
		end = t.Fatalf
	}
	end("running validators on separate hosts requires %s", what)
}

// newHost returns a thread on a new host, and its kernel thread ID.
func (n *Network) newHost() (host *thread, id int) {
	n.t.Helper()
	host = newThread()
	n.t.Cleanup(host.end)
	err := host.do(func() error {
		id = syscall.Gettid()
		if err := syscall.Unshare(syscall.CLONE_NEWNET | syscall.CLONE_NEWNS); err != nil {
			return err
		}
		if err := syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, ""); err != nil {
			return err
		}
		return syscall.Mount(n.names, "/etc/hosts", "", syscall.MS_BIND, "")
	})
	if errors.Is(err, syscall.EPERM) {
		lacking(n.t, "permission to create namespaces")
	}
	if err != nil {
		n.t.Fatalf("create a host: %v", err)
	}
	return host, id
}

// inside runs a command on a host.
func (n *Network) inside(host *thread, input string, command ...string) {
	n.t.Helper()
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stdin = strings.NewReader(input)
	var out []byte
	err := host.do(func() (err error) {
		out, err = cmd.CombinedOutput()
		return err
	})
	if err != nil {
		n.t.Fatalf("%s: %v\n%s%s", strings.Join(command, " "), err, out, input)
	}
}

// address returns the IP address of a validator's host.
func (v *validator) address() string { return fmt.Sprintf("10.0.%d.%d", v.moves, v.index+1) }

// nameHosts rewrites the hosts file in place, because it is bind-mounted.
func (n *Network) nameHosts() {
	n.t.Helper()
	text := "127.0.0.1 localhost\n"
	for _, v := range n.validators {
		text += v.address() + " " + v.name() + "\n"
	}
	if err := os.WriteFile(n.names, []byte(text), 0o644); err != nil {
		n.t.Fatal(err)
	}
}
