package presence

import (
	"bytes"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/p2p/mock"

	"github.com/tallystick/tallystick/internal/fuzztest"
)

// network connects reactors in memory. Node i has address(i), and the first nodes are the validators.
type network struct {
	nodes  []*Reactor
	locals []Local
	ends   map[[2]int]*end
	now    time.Time
	mail   []func()
	sent   int
}

// end is node `from`'s connection to node `to`.
type end struct {
	*mock.Peer
	net      *network
	from, to int
}

func (e *end) TrySend(m p2p.Envelope) bool {
	n := e.net
	n.sent++
	n.mail = append(n.mail, func() {
		if back := n.ends[[2]int{e.to, e.from}]; back != nil {
			m.Src = back
			n.nodes[e.to].Receive(m)
		}
	})
	return true
}

func address(i int) Address { return Address{byte(i + 1)} }

func newNetwork(validators, others int, links ...[2]int) *network {
	n := &network{ends: map[[2]int]*end{}, now: time.Unix(1, 0)}
	var set []Address
	for i := range validators {
		set = append(set, address(i))
	}
	for i := range validators + others {
		n.nodes, n.locals = append(n.nodes, New()), append(n.locals, Local{Validators: set, Own: address(i), Voting: true})
	}
	for _, l := range links {
		n.connect(l[0], l[1])
	}
	return n
}

func mesh(nodes int) (links [][2]int) {
	for a := range nodes {
		for b := range a {
			links = append(links, [2]int{a, b})
		}
	}
	return links
}

func (n *network) connect(a, b int) {
	for _, l := range [][2]int{{a, b}, {b, a}} {
		e := &end{mock.NewPeer(net.IPv4(127, 0, 0, 1)), n, l[0], l[1]}
		n.ends[l] = e
		n.nodes[e.from].AddPeer(n.nodes[e.from].InitPeer(e))
	}
}

func (n *network) isolate(node int) {
	for l, e := range n.ends {
		if l[0] == node || l[1] == node {
			n.nodes[e.from].RemovePeer(e, nil)
			delete(n.ends, l)
		}
	}
}

// run simulates the network for the duration d.
func (n *network) run(d time.Duration) {
	for range d / interval {
		n.now = n.now.Add(interval)
		for i, r := range n.nodes {
			r.update(n.locals[i], n.now)
		}
		for _, deliver := range n.mail {
			deliver()
		}
		n.mail = nil
	}
}

func (n *network) meshed(a, b int) bool { return n.nodes[a].Meshed(n.ends[[2]int{a, b}].ID()) }

// settle is long enough for presence reports to reach all nodes, and for an offline validator to be marked absent.
const settle = (maxHops+2)*interval + absentAfter

func TestValidatorBehindSentriesIsAbsentOnlyWhileItIsDown(t *testing.T) {
	// Validator 3 reaches the others through nodes 4 and 5.
	n := newNetwork(4, 2, append(mesh(3), [2]int{3, 4}, [2]int{4, 5}, [2]int{5, 0}, [2]int{5, 1})...)
	expect := func(when string, want bool) {
		t.Helper()
		for node := range 3 {
			for v := range 4 {
				if got := n.nodes[node].Absent(address(v)); got != (want && v == 3) {
					t.Fatalf("%s: node %d finds validator %d absent: %t", when, node, v, got)
				}
			}
		}
	}
	for range settle / interval {
		n.run(interval)
		expect("while the network starts", false)
	}
	n.isolate(3)
	n.run(absentAfter)
	expect("after a short interruption", false)
	n.run(settle)
	expect("after a failure", true)
	n.connect(3, 4)
	n.run(5 * interval)
	expect("after it returns", false)
	n.locals[3].Voting = false
	n.run(settle)
	expect("while it cannot vote", true)

	before := n.sent
	if n.run(settle); n.sent != before {
		t.Errorf("a stable network sent %d reports", n.sent-before)
	}
}

func TestOfflineValidatorStaysAbsentWhenAnotherPeerConnects(t *testing.T) {
	n := newNetwork(4, 1, mesh(3)...)
	n.run(settle)
	n.connect(4, 0)
	if n.run(interval); !n.nodes[0].Absent(address(3)) {
		t.Error("a peer that has not reported yet makes the validator present")
	}
}

func TestNodeCountsAsMeshedOnlyIfConnectedToAllReachableValidators(t *testing.T) {
	for name, c := range map[string]struct {
		net    *network
		change func(*network)
		want   bool // whether nodes 0 and 1 are both directly connected to every reachable validator
	}{
		"a full mesh":                    {newNetwork(4, 0, mesh(4)...), nil, true},
		"a validator is down":            {newNetwork(4, 0, mesh(3)...), nil, true},
		"an observer has one peer":       {newNetwork(4, 1, append(mesh(4), [2]int{4, 0})...), nil, true},
		"one node lacks a link":          {newNetwork(4, 0, append(mesh(3), [2]int{3, 0}, [2]int{3, 2})...), nil, false},
		"a validator is behind a sentry": {newNetwork(4, 1, append(mesh(3), [2]int{3, 4}, [2]int{4, 0}, [2]int{4, 1})...), nil, false},
		"one node is in block sync":      {newNetwork(4, 0, mesh(4)...), func(n *network) { n.locals[1].Validators = nil }, false},
		"two nodes use one key":          {newNetwork(4, 1, mesh(5)...), func(n *network) { n.locals[4].Own = address(1) }, false},
	} {
		if c.change != nil {
			c.change(c.net)
		}
		if c.net.run(settle); c.net.meshed(0, 1) != c.want || c.net.meshed(1, 0) != c.want {
			t.Errorf("%s: meshed: %t and %t, want %t", name, c.net.meshed(0, 1), c.net.meshed(1, 0), c.want)
		}
	}
}

func TestPresenceReportOmitsNonValidatorAddresses(t *testing.T) {
	n := newNetwork(2, 0, mesh(2)...)
	n.nodes[0].peers[n.ends[[2]int{0, 1}].ID()].report = report{address(1): 0, address(9): 0}
	if own, _ := n.nodes[0].merge(n.locals[0]); len(own) != 2 || own[address(1)] != 1 {
		t.Errorf("the report is %v", own)
	}
}

func TestDecodeRejectsInvalidReports(t *testing.T) {
	a, b := report{address(0): 1}.encode(), report{address(1): maxHops}.encode()
	if r, err := decode(slices.Concat(a, b[1:])); err != nil || len(r) != 2 {
		t.Fatalf("a valid report: %v, %v", r, err)
	}
	for name, in := range map[string][]byte{
		"empty": nil, "truncated": a[:entryBytes], "another format": slices.Concat([]byte{format + 1}, a[1:]),
		"unsorted": slices.Concat(b, a[1:]), "repeated": slices.Concat(a, a[1:]),
		"too many hops": report{address(0): maxHops + 1}.encode(), "too long": slices.Concat(a, bytes.Repeat(a[1:], maxEntries)),
	} {
		if r, err := decode(in); err == nil {
			t.Errorf("%s: accepted as %v", name, r)
		}
	}
}

func FuzzDecode(tf *testing.F) {
	f := fuzztest.New(tf)
	f.Add(report{{}: 2, address(0): 0, address(1): maxHops}.encode())
	f.Fuzz(func(t *testing.T, in []byte) {
		r, err := decode(in)
		if err == nil && 1+len(r)*entryBytes != len(in) {
			t.Errorf("%x is read as %v", in, r)
		}
		for a, hops := range r {
			if hops > maxHops {
				t.Errorf("%x is %d hops away", a, hops)
			}
		}
	})
}
