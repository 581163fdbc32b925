package gossip

import (
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/p2p/mock"

	"github.com/tallystick/tallystick/crypto"
)

// hop is the maximum delay between receiving a transaction and announcing it to peers, if the announcement is not
// postponed.
const hop = relayAfter + pollInterval

// meshView lists the peers that are connected to all validators. The value is true if the peer is itself a validator. With
// an empty meshView, a node gossips like release 0.5.0.
type meshView map[p2p.ID]bool

func (v meshView) Meshed(id p2p.ID) bool {
	_, meshed := v[id]
	return meshed
}

func (v meshView) ValidatorOf(id p2p.ID) []byte {
	if !v[id] {
		return nil
	}
	return []byte(id)
}

func nodeID(i int) p2p.ID { return p2p.ID(fmt.Sprintf("%02d", i)) }

// site is a node in a test network. A faulty node relays nothing; tests simulate its messages by calling give on its
// peers.
type site struct {
	validator, faulty, older bool
	peers                    []int
	*member
}

type topology []*site

func fullMesh(validators int) (nodes topology) {
	for i := range validators {
		nodes = append(nodes, &site{validator: true})
		for j := range i {
			nodes.join(i, j)
		}
	}
	return nodes
}

func (nodes topology) join(a, b int) {
	nodes[a].peers, nodes[b].peers = append(nodes[a].peers, b), append(nodes[b].peers, a)
}

func (nodes topology) reachesAllValidators(i int) bool {
	for j, n := range nodes {
		if n.validator && j != i && !slices.Contains(nodes[i].peers, j) {
			return false
		}
	}
	return true
}

// start starts and connects the nodes, and returns their links.
func (nodes topology) start(t *testing.T) (links []*link) {
	for i, n := range nodes {
		view := meshView{}
		for _, j := range n.peers {
			if !n.older && nodes.reachesAllValidators(i) && (nodes[j].faulty || nodes.reachesAllValidators(j)) {
				view[nodeID(j)] = nodes[j].validator
			}
		}
		n.member = newMemberWith(t, func(r *Reactor) { r.self, r.mesh = nodeID(i), view })
		n.syncing.Store(n.faulty) // a syncing node accepts no transactions, so it relays none
		for _, j := range n.peers {
			if j < i {
				ab, ba := connect(t, n.member, nodes[j].member)
				links = append(links, ab, ba)
			}
		}
	}
	time.Sleep(2 * pollInterval)
	return links
}

// give adds a member's transactions to a node's pool, as if another node had sent them.
func (n *site) give(from int, member byte, count int) {
	for i := range count {
		_ = n.pool.add(memberTx(member, i, 8), string(nodeID(from)))
	}
}

func (nodes topology) expectEverywhere(t *testing.T, count int, within time.Duration) {
	t.Helper()
	time.Sleep(within + time.Millisecond)
	for i, n := range nodes {
		if got := n.pool.len(); !n.faulty && got != count {
			t.Fatalf("node %d has %d of %d transactions after %s", i, got, count, within)
		}
	}
}

func TestTransactionsSentToFewNodesReachAllHonestNodes(t *testing.T) {
	for seed := range uint64(24) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			network(t, func(t *testing.T) {
				const count = 10 * promptPerSecond
				random := rand.New(rand.NewPCG(seed, 0))
				public := 4 + random.IntN(13)
				nodes, order := fullMesh(public), random.Perm(public)
				faulty := min(successors-1, (public-1)/3)
				for _, i := range order[:faulty] {
					nodes[i].faulty = true
				}
				for _, i := range order[faulty:] {
					nodes[i].older = seed%2 == 1 && random.IntN(4) == 0
					if random.IntN(5) == 0 { // a replica, or a validator for which node i is the sentry
						nodes[i].validator = seed%3 != 0
						nodes = append(nodes, &site{validator: !nodes[i].validator})
						nodes.join(i, len(nodes)-1)
					}
				}
				nodes.start(t)
				for _, i := range order[faulty : faulty+1+random.IntN(2)] {
					nodes[i].give(order[0], 1, count)
				}
				nodes.expectEverywhere(t, count, 5*hop)
			})
		})
	}
}

// surrounded returns a full mesh of 16 validators. The five peers to which node 0 announces without delay are all faulty.
func surrounded() topology {
	nodes := fullMesh(16)
	for _, i := range []int{1, 2, 3, 4, 8} {
		nodes[i].faulty = true
	}
	return nodes
}

func TestPeersThatFailToRelayDelayOnlyTheTransactionsOfBusyMembers(t *testing.T) {
	network(t, func(t *testing.T) {
		nodes := surrounded()
		nodes.start(t)
		nodes[0].give(1, 1, 100)
		nodes[0].give(1, 2, 1)
		time.Sleep(hop)
		for i, n := range nodes {
			if !n.faulty && !slices.Contains(n.pool.order(), 2) {
				t.Errorf("node %d lacks the idle member's transaction", i)
			}
		}
		nodes.expectEverywhere(t, 101, 5*postponeStep+2*hop)
	})
}

func TestTransactionsFromANonValidatorAreRelayedPromptly(t *testing.T) {
	network(t, func(t *testing.T) {
		nodes := append(surrounded(), &site{})
		nodes.join(0, 16)
		nodes.start(t)
		nodes[16].pool.submit(0, 100)
		nodes.expectEverywhere(t, 100, batchInterval+hop)
	})
}

func TestEachTransactionIsAnnouncedToOnlyAFewPeersInABusyFullMesh(t *testing.T) {
	network(t, func(t *testing.T) {
		const count = 400
		nodes := fullMesh(16)
		links := nodes.start(t)
		nodes[0].pool.submit(0, count)
		nodes.expectEverywhere(t, count, 5*time.Second)
		var hashes int64
		for _, l := range links {
			hashes += l.hashes.Load()
		}
		if hashes > 15*5*count {
			t.Errorf("each hash was sent %d times, want at most five times for each node", hashes/count)
		}
	})
}

// Every transaction is announced once or twice, although the send queue is often full, and the mesh membership and the
// announcement delay change at random.
func TestEveryTransactionIsAnnouncedEvenIfTheSendQueueIsOftenFull(t *testing.T) {
	network(t, func(t *testing.T) {
		random := rand.New(rand.NewPCG(1, 0))
		pool, l := newListPool(), &takes{Peer: mock.NewPeer(net.IPv4(127, 0, 0, 1))}
		p, r := newPeer(l), &Reactor{pool: pool, relayAfter: relayAfter}
		for range 300 {
			for range random.IntN(150) {
				_ = pool.add(memberTx(byte(random.IntN(2)), pool.len(), 8), string(nodeID(random.IntN(2))))
			}
			r.mesh, l.room = meshView{nodeID(random.IntN(2)): true}, random.IntN(2)
			p.postponement = min(time.Duration(random.IntN(100))*postponeStep, maxPostponement)
			r.announce(p, time.Now())
			time.Sleep(pollInterval)
		}
		p.postponement, l.room = maxPostponement, 100
		r.announce(p, time.Now().Add(maxPostponement))
		told := map[crypto.Hash]int{}
		for _, m := range l.taken {
			if _, err := read(m.bytes); err != nil {
				t.Fatal(err)
			}
			for _, h := range m.hashes {
				told[h]++
			}
		}
		for _, w := range pool.list {
			if n := told[w.Tx.Hash]; n < 1 || n > 2 {
				t.Fatalf("transaction %d was announced %d times", w.Seq, n)
			}
		}
	})
}
