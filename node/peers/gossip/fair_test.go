package gossip

import (
	"encoding/binary"
	"math/rand/v2"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/p2p/mock"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/crypto"
)

// memberTx returns a member's transaction n, with the given size. Member numbers start at 1.
func memberTx(member byte, n, size int) []byte {
	raw := make([]byte, size)
	raw[0] = member
	binary.BigEndian.PutUint32(raw[1:], uint32(n))
	return raw
}

// flood submits count transactions of a member, as clients would.
func (p *listPool) flood(member byte, count, size int) {
	for n := range count {
		_ = p.add(memberTx(member, n, size), "")
	}
	p.submit(0, 0) // adds nothing, but wakes the reactor
}

// order returns the member of each pending transaction, in order of arrival.
func (p *listPool) order() (members []byte) {
	p.WaitingAfter(0, func(w app.Waiting) bool {
		members = append(members, w.Tx.Raw[0])
		return true
	})
	return members
}

// One member floods a congested connection. Later transactions of two other members must still be in the first three
// messages. In the end, every transaction is sent exactly once.
func TestFloodByOneMemberDoesNotDelayOtherMembersInTheSendQueue(t *testing.T) {
	for name, size := range map[string]int{"small": 1000, "a message each": batchBytes + 1} {
		t.Run(name, func(t *testing.T) {
			network(t, func(t *testing.T) {
				a, b := newMember(t), newMember(t)
				ab, _ := connect(t, a, b)
				a.established(t, 1)
				b.established(t, 1)
				ab.busy.Store(true)
				count := 30 * batchBytes / size
				a.pool.flood(1, count, size)
				time.Sleep(2 * pollInterval) // the sender finds the connection busy
				_ = a.pool.add(memberTx(2, 0, 100), "")
				_ = a.pool.add(memberTx(3, 0, 100), "")
				ab.room.Store(3)
				ab.busy.Store(false)
				until(t, ab.busy.Load, func() string { return "the connection has not taken three messages" })
				synctest.Wait() // the receiver validates the transactions
				of := map[byte]int{}
				for _, m := range b.pool.order() {
					of[m]++
				}
				if of[1] == 0 || of[1] == count || of[2] != 1 || of[3] != 1 {
					t.Errorf("after three messages there are of each member %v", of)
				}
				ab.busy.Store(false)
				b.holds(t, "all", count+2)
				a.pool.flood(4, 10, 100)
				b.holds(t, "after that", count+12)
				if n := ab.txs.Load(); n != int64(count+12) {
					t.Errorf("%d transactions were sent", n)
				}
			})
		})
	}
}

func TestSenderAlternatesBetweenRequestedAndNewTransactions(t *testing.T) {
	pool := newListPool()
	l := &takes{Peer: mock.NewPeer(net.IPv4(127, 0, 0, 1))}
	p := newPeer(l)
	p.ready = true
	var hashes []crypto.Hash
	for n := range 40 {
		raw := memberTx(1, n, batchBytes/2)
		_ = pool.add(raw, "another peer")
		hashes = append(hashes, crypto.Keccak256(raw))
	}
	pool.flood(2, 40, batchBytes/2)
	p.want(hashes)
	b := Reactor{pool: pool, relayAfter: time.Hour}
	for range 6 {
		l.room = 1
		b.serve(p, time.Now())
	}
	of := map[byte]int{}
	for _, m := range l.taken {
		of[m.txs[0][0]]++
	}
	if of[1] != 3 || of[2] != 3 {
		t.Errorf("messages of what was asked for and of what is new: %v", of)
	}
}

// takes is a connection that accepts a limited number of messages.
type takes struct {
	*mock.Peer
	room  int
	taken []*Message
}

// TrySend implements p2p.Peer.
func (l *takes) TrySend(e p2p.Envelope) bool {
	if l.room == 0 {
		return false
	}
	l.room--
	l.taken = append(l.taken, e.Message.(*Message))
	return true
}

// Under random arrivals, removals and busy connections, each pending transaction is sent once, and the sender's
// bookkeeping stays bounded.
func TestBacklogSendsEachTransactionOnce(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	pool := newListPool()
	l := &takes{Peer: mock.NewPeer(net.IPv4(127, 0, 0, 1))}
	p := newPeer(l)
	p.ready = true
	total := 0
	for round := range 400 {
		if round < 300 {
			for range random.IntN(200) {
				member, from := byte(1+random.IntN(5)*random.IntN(2)), ""
				if random.IntN(5) == 0 {
					from = "another peer"
				} else {
					total++
				}
				_ = pool.add(memberTx(member, len(pool.list), 10+random.IntN(4000)), from)
			}
		}
		l.room = random.IntN(3)
		b := Reactor{pool: pool, relayAfter: time.Hour}
		b.serve(p, time.Now())
		if p.backlog != nil && len(p.backlog.sentEarly) > 3*window {
			t.Fatalf("%d are remembered as sent ahead", len(p.backlog.sentEarly))
		}
	}
	l.room = 1 << 20
	(&Reactor{pool: pool, relayAfter: time.Hour}).serve(p, time.Now())
	seen := map[crypto.Hash]bool{}
	for _, m := range l.taken {
		size := 0
		for _, raw := range m.txs {
			if hash := crypto.Keccak256(raw); seen[hash] {
				t.Fatal("something is sent twice")
			} else {
				seen[hash] = true
			}
			size += txSize(raw)
		}
		if size > batchBytes {
			t.Errorf("a message has %d bytes", size)
		}
	}
	if len(seen) != total || p.backlog != nil {
		t.Errorf("%d are sent of %d; behind: %v", len(seen), total, p.backlog != nil)
	}
}

// Once the receive queue has a backlog, one member's flood does not delay other members' transactions from the same
// peer.
func TestFloodByOneMemberDoesNotDelayOtherMembersInTheReceiveQueue(t *testing.T) {
	network(t, func(t *testing.T) {
		const size, messages = 1000, 40
		// With several workers, the order would also depend on the operating system's scheduler.
		a, b := newMember(t), newMemberWith(t, func(r *Reactor) { r.workers = 1 })
		_, ba := connect(t, a, b)
		a.established(t, 1)
		b.established(t, 1)
		b.pool.judging.Lock()
		n := 0
		for i := range messages {
			var txs [][]byte
			for range 100 {
				txs, n = append(txs, memberTx(1, n, size)), n+1
			}
			if i == messages-1 {
				txs = append(txs, memberTx(2, 0, size))
			}
			b.Receive(p2p.Envelope{Src: ba, Message: newTxs(txs)})
		}
		known := ba.Get(peerKey).(*peer)
		if held, bytes := known.queued.Load(), known.bytes.Load(); bytes < messages*100*size || held > messages+1 {
			t.Errorf("%d jobs, %d bytes are held", held, bytes)
		}
		b.pool.judging.Unlock()
		b.holds(t, "all", n+1)
		place := 0
		for i, m := range b.pool.order() {
			if m == 2 {
				place = i
			}
		}
		// Only two things may precede the other member's transaction: the first fifoBytes of the queue, which are served
		// in arrival order, and about one batch per worker.
		if most := (fifoBytes + (b.workers+2)*batchBytes) / size; place > most {
			t.Errorf("it is judged after %d of %d, want %d at most", place, n, most)
		}
		synctest.Wait()
		if held, bytes := known.queued.Load(), known.bytes.Load(); held != 0 || bytes != 0 {
			t.Errorf("%d jobs, %d bytes are counted of an empty queue", held, bytes)
		}
	})
}

// The receive queue limits how much data from each peer can wait for validation. Members that flood the queue must leave
// some of that capacity for other members.
func TestReceiveQueueLimitsEachPeerEvenIfSeveralMembersFloodIt(t *testing.T) {
	q := newQueue()
	p := newPeer(mock.NewPeer(net.IPv4(127, 0, 0, 1)))
	fill := func(member byte) (bytes int64) {
		for n := range 2 * peerBytes / batchBytes {
			raw := memberTx(member, n, batchBytes/2)
			one := memberTxs{crypto.Address{member}, [][]byte{raw}, int64(txSize(raw))}
			if q.putSorted(p, one) {
				bytes += one.size
			}
		}
		return bytes
	}
	for member, least := range []int64{peerBytes * 45 / 100, peerBytes * 20 / 100, peerBytes * 10 / 100} {
		if got := fill(byte(member + 1)); got < least || got > peerBytes/2 {
			t.Errorf("member %d has %d bytes of %d", member+1, got, peerBytes)
		}
	}
	if bytes := p.bytes.Load(); bytes > peerBytes {
		t.Errorf("%d bytes of one peer wait", bytes)
	}
	if raw := memberTx(9, 0, 1000); !q.putSorted(p, memberTxs{crypto.Address{9}, [][]byte{raw}, int64(txSize(raw))}) {
		t.Error("there is no room for one more")
	}
	q, p = newQueue(), newPeer(mock.NewPeer(net.IPv4(127, 0, 0, 1)))
	for n := range 2 * peerJobs {
		raw := memberTx(byte(n), n>>8, 100)
		q.putSorted(p, memberTxs{member: crypto.Address{byte(n), byte(n >> 8)}, txs: [][]byte{raw}, size: int64(txSize(raw))})
	}
	if held := p.queued.Load(); held != peerJobs || len(q.jobs) != peerJobs || len(p.flows) != peerJobs {
		t.Errorf("%d jobs of one peer wait, in %d lines", held, len(p.flows))
	}
	for len(q.jobs) > 0 {
		<-q.jobs
		q.release(q.take())
	}
	if p.queued.Load() != 0 || p.bytes.Load() != 0 || len(p.flows) != 0 || len(q.ring) != 0 {
		t.Error("something is left")
	}
}
