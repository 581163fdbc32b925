package network

import (
	"fmt"
	"strings"
	"syscall"
)

// These faults require Options.Hosts. They drop packets silently, as an unplugged cable does. The test's
// own RPC calls are never affected.

// filter returns the bridge's nftables rules. ARP still works during a cut, as it does behind a router;
// otherwise, senders would get an immediate error.
func filter(hosts int) string {
	var firewalls, passes strings.Builder
	for i := range hosts {
		// Each host has a stateful firewall, which passes only connections whose SYN it has seen.
		fmt.Fprintf(&firewalls, `
	set seen%[1]d { type ipv4_addr . inet_service . ipv4_addr . inet_service; size 65535; flags dynamic; }
	chain firewall%[1]d {
		tcp flags syn add @seen%[1]d { ip saddr . tcp sport . ip daddr . tcp dport }
		ip protocol tcp ip saddr . tcp sport . ip daddr . tcp dport != @seen%[1]d drop
	}`, i)
		fmt.Fprintf(&passes, `
		iifname "host%[1]d" jump firewall%[1]d
		oifname "host%[1]d" jump firewall%[1]d`, i)
	}
	return `table bridge lan {
	set cut { type ifname . ifname; }
	chain loss { }` + firewalls.String() + `
	chain forward {
		type filter hook forward priority 0;
		ether type != ip accept
		iifname . oifname @cut drop
		jump loss` + passes.String() + `
	}
	chain input {
		type filter hook input priority 0;
		ether type ip drop
	}
}`
}

// Cut partitions two groups of validators until Heal.
func (n *Network) Cut(some, others []int) {
	n.t.Helper()
	n.CutOneWay(some, others)
	n.CutOneWay(others, some)
}

// CutOneWay drops all packets from one group of validators to another until Heal.
func (n *Network) CutOneWay(from, to []int) {
	n.t.Helper()
	var pairs []string
	for _, a := range from {
		for _, b := range to {
			pairs = append(pairs, fmt.Sprintf("host%d . host%d", a, b))
		}
	}
	n.change("add element bridge lan cut { " + strings.Join(pairs, ", ") + " }")
}

// Heal ends all cuts.
func (n *Network) Heal() {
	n.t.Helper()
	n.change("flush set bridge lan cut")
}

// Lose starts dropping a percentage of all packets. Pass 0 to stop.
func (n *Network) Lose(percent int) {
	n.t.Helper()
	commands := "flush chain bridge lan loss"
	if percent > 0 {
		commands += fmt.Sprintf("\nadd rule bridge lan loss numgen random mod 100 <= %d drop", percent-1)
	}
	n.change(commands)
}

// Forget clears the validators' firewall state, so packets on existing connections are dropped. New
// connections work.
func (n *Network) Forget(validators ...int) {
	n.t.Helper()
	for _, i := range validators {
		n.change(fmt.Sprintf("flush set bridge lan seen%d", i))
	}
}

// Move changes the IP address of validator i. Its host name resolves to the new address.
func (n *Network) Move(i int) {
	n.t.Helper()
	v := n.validators[i]
	old := v.address()
	v.moves++
	n.inside(v.host, fmt.Sprintf("address del %s/8 dev eth0\naddress add %s/8 dev eth0", old, v.address()), "ip", "-batch", "-")
	// The bridge answers ARP for the old address, and drops its packets.
	n.inside(n.bridge, "", "ip", "address", "add", old+"/32", "dev", "lan")
	n.nameHosts()
}

// change applies nftables commands to the bridge.
func (n *Network) change(commands string) {
	n.t.Helper()
	n.inside(n.bridge, commands, "nft", "-f", "-")
}

// Pause suspends validators with SIGSTOP.
func (n *Network) Pause(validators ...int) {
	n.t.Helper()
	n.signal(syscall.SIGSTOP, validators)
}

// Resume continues paused validators.
func (n *Network) Resume(validators ...int) {
	n.t.Helper()
	n.signal(syscall.SIGCONT, validators)
}

func (n *Network) signal(s syscall.Signal, validators []int) {
	n.t.Helper()
	for _, i := range validators {
		if err := n.validators[i].process.Load().cmd.Process.Signal(s); err != nil {
			n.t.Fatalf("%s: %s: %v", n.validators[i].name(), s, err)
		}
	}
}
