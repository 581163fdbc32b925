package gossip

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/p2p/mock"
	"github.com/cosmos/gogoproto/proto"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// listPool is a fake mempool that accepts any transaction up to its capacity.
type listPool struct {
	arrivals chan struct{}
	judging  sync.RWMutex // a write lock blocks validation

	mu    sync.Mutex
	list  []app.Waiting       // guarded by mu
	known map[crypto.Hash]int // indexes into list; guarded by mu
	room  int                 // guarded by mu

	behind   atomic.Uint32 // if nonzero, the code with which Offer rejects transactions
	quota    int           // limit on transactions from peers; guarded by mu
	releases uint64        // guarded by mu
	refused  int           // quota rejections; guarded by mu
}

func newListPool() *listPool {
	return &listPool{arrivals: make(chan struct{}, 1), known: map[crypto.Hash]int{}, room: 1 << 30, quota: 1 << 30}
}

func (p *listPool) add(raw []byte, peer string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	hash := crypto.Keccak256(raw)
	if _, known := p.known[hash]; known {
		return nil
	}
	if len(p.list) >= p.room {
		return app.ErrPoolFull
	}
	if peer != "" && len(p.list) >= p.quota {
		p.refused++
		return app.ErrMemberQuota
	}
	p.known[hash] = len(p.list)
	p.list = append(p.list, app.Waiting{
		Tx: &ledger.Tx{Raw: raw, Hash: hash}, Seq: uint64(len(p.list) + 1), Member: p.Member(raw), Peer: peer, Since: time.Now(),
	})
	return nil
}

// submit adds numbered transactions, as clients would.
func (p *listPool) submit(from, count int) {
	for i := range count {
		_ = p.add(binary.BigEndian.AppendUint64(nil, uint64(from+i)), "")
	}
	select {
	case p.arrivals <- struct{}{}:
	default:
	}
}

func (p *listPool) Offer(raw []byte, peer string) (app.Admission, error) {
	p.judging.RLock()
	defer p.judging.RUnlock()
	if code := ledger.Code(p.behind.Load()); code != ledger.Applied {
		return app.Admission{Code: code, NeedsUpgrade: code == ledger.CodeMalformed}, nil
	}
	return app.Admission{}, p.add(raw, peer)
}

func (p *listPool) Pending(hash crypto.Hash) ([]byte, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if at, known := p.known[hash]; known {
		return p.list[at].Tx.Raw, true
	}
	return nil, false
}

func (p *listPool) WaitingAfter(seq uint64, f func(app.Waiting) bool) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	for ; seq < uint64(len(p.list)); seq++ {
		if !f(p.list[seq]) {
			return seq
		}
	}
	return uint64(len(p.list))
}

func (p *listPool) Arrivals() <-chan struct{} { return p.arrivals }

func (p *listPool) HasRoom() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return 2*len(p.list) <= p.room
}

// Member treats the first byte as the member's address.
func (p *listPool) Member(raw []byte) crypto.Address { return crypto.Address{raw[0]} }

func (p *listPool) QuotaReleases() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.releases
}

// setQuota sets the limit on transactions from peers, and increments QuotaReleases to signal free capacity.
func (p *listPool) setQuota(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.quota, p.releases = n, p.releases+1
}

func (p *listPool) setRoom(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.room = n
}

func (p *listPool) len() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.list)
}

// network runs a test with a fake clock, which advances when all goroutines are blocked. A test can therefore check
// that something never happens without really waiting.
func network(t *testing.T, f func(t *testing.T)) {
	t.Parallel()
	synctest.Test(t, f)
}

// until advances the clock until the condition is true, or fails the test.
func until(t *testing.T, so func() bool, what func() string) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !so(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal(what())
		}
	}
}

// member is a node of a test's network.
type member struct {
	*Reactor
	pool    *listPool
	syncing atomic.Bool
}

func newMember(t *testing.T) *member { return newPatientMember(t, relayAfter) }

// newPatientMember returns a member that announces hashes after the given delay.
func newPatientMember(t *testing.T, relay time.Duration) *member {
	return newMemberWith(t, func(r *Reactor) { r.relayAfter = relay })
}

func newMemberWith(t *testing.T, configure func(*Reactor)) *member {
	m := &member{pool: newListPool()}
	m.Reactor = New("", meshView{}, m.pool, m.syncing.Load, prometheus.NewRegistry())
	m.workers = max(m.workers, 2) // lets the race detector see concurrent workers, even on one processor
	configure(m.Reactor)
	if err := m.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Stop() })
	return m
}

// link is one end of a connection: what is sent on it arrives at the other end.
type link struct {
	*mock.Peer
	to   *member
	back *link
	busy atomic.Bool
	room atomic.Int64 // messages to accept before busy is set; 0 for no limit
	txs  atomic.Int64 // number of transactions sent
	asks atomic.Int64 // number of messages sent that announce or request hashes

	hashes atomic.Int64 // total number of hashes sent
}

// ID implements p2p.Peer. It is random unless the other end has an ID.
func (l *link) ID() p2p.ID { return cmp.Or(l.to.self, l.Peer.ID()) }

// TrySend implements p2p.Peer.
func (l *link) TrySend(e p2p.Envelope) bool {
	if l.busy.Load() {
		return false
	}
	raw, err := proto.Marshal(e.Message)
	if err != nil {
		panic(err)
	}
	m, err := read(raw)
	if err != nil {
		panic(err)
	}
	l.txs.Add(int64(len(m.txs)))
	if len(m.hashes) > 0 {
		l.asks.Add(1)
		l.hashes.Add(int64(len(m.hashes)))
	}
	l.to.Receive(p2p.Envelope{Src: l.back, ChannelID: e.ChannelID, Message: m})
	if l.room.Load() > 0 && l.room.Add(-1) == 0 {
		l.busy.Store(true)
	}
	return true
}

// connect connects two members, and returns both ends.
func connect(t *testing.T, a, b *member) (ab, ba *link) {
	end := func(to *member) *link { return &link{Peer: mock.NewPeer(net.IPv4(127, 0, 0, 1)), to: to} }
	ab, ba = end(b), end(a)
	ab.back, ba.back = ba, ab
	a.InitPeer(ab)
	b.InitPeer(ba)
	a.AddPeer(ab)
	b.AddPeer(ba)
	t.Cleanup(func() {
		a.RemovePeer(ab, nil)
		b.RemovePeer(ba, nil)
	})
	return ab, ba
}

// holds waits until the member has the wanted number of transactions.
func (m *member) holds(t *testing.T, what string, want int) {
	t.Helper()
	until(t, func() bool { return m.pool.len() == want }, func() string {
		return fmt.Sprintf("%s: %d transactions arrived of %d", what, m.pool.len(), want)
	})
}

// established waits until the node has completed the gossip handshake (greeting) with the given number of peers.
func (m *member) established(t *testing.T, peers int) {
	t.Helper()
	ready := func() (n int) {
		m.mu.Lock()
		defer m.mu.Unlock()
		for _, p := range m.peers {
			if !p.missed.Load() && !p.greeted.Load() {
				n++
			}
		}
		return n
	}
	until(t, func() bool { return ready() == peers }, func() string { return "the peers do not greet each other" })
	time.Sleep(2 * pollInterval) // lets the reactor finish handling the greeting
}

// In a full mesh, each transaction is sent once from its origin to each peer, and is never relayed.
func TestFullMeshSendsEachTransactionOncePerPeer(t *testing.T) {
	network(t, func(t *testing.T) {
		const nodes, each = 4, 1000
		var members []*member
		for range nodes { // no hash is announced during the test, however slow the machine is
			members = append(members, newPatientMember(t, time.Hour))
		}
		var links []*link
		for i, a := range members {
			for _, b := range members[:i] {
				ab, ba := connect(t, a, b)
				links = append(links, ab, ba)
			}
		}
		for _, m := range members {
			m.established(t, nodes-1)
		}
		for i, m := range members {
			m.pool.submit(i*each, each)
		}
		for _, m := range members {
			m.holds(t, "full mesh", nodes*each)
		}
		for _, l := range links {
			if n := l.txs.Load(); n != each || l.asks.Load() != 0 {
				t.Errorf("%d transactions and %d messages about hashes crossed a link, want %d and none", n, l.asks.Load(), each)
			}
		}
	})
}

func TestAnnouncingKnownHashesCausesNoResend(t *testing.T) {
	network(t, func(t *testing.T) {
		a := newMember(t)
		b := newMember(t)
		c := newMember(t)
		connect(t, a, b)
		connect(t, a, c)
		bc, cb := connect(t, b, c)
		for _, m := range []*member{a, b, c} {
			m.established(t, 2)
		}
		for _, m := range []*member{a, b, c} { // as if a fourth node had sent them
			_ = m.pool.add([]byte("a transaction"), "a fourth")
		}
		until(t, func() bool { return bc.asks.Load() > 0 && cb.asks.Load() > 0 }, func() string { return "nobody was told the hash" })
		time.Sleep(2 * pollInterval)
		if n := bc.txs.Load() + cb.txs.Load(); n != 0 {
			t.Errorf("%d transactions were sent", n)
		}
	})
}

func TestTransactionsAreRelayedWithoutAFullMesh(t *testing.T) {
	network(t, func(t *testing.T) {
		var members []*member
		for i := range 4 {
			members = append(members, newMember(t))
			if i > 0 {
				connect(t, members[i-1], members[i])
			}
		}
		members[0].pool.submit(0, 300)
		members[3].pool.submit(1000, 300)
		for _, m := range members {
			m.holds(t, "line", 600)
		}
	})
}

// A node that connects late, finishes catching up or reconnects receives the pending transactions that it missed.
func TestLatePeersReceivePendingTransactions(t *testing.T) {
	network(t, func(t *testing.T) {
		early := newMember(t)
		late := newMember(t)
		behind := newMember(t)
		early.pool.submit(0, 2*maxHashes+5)
		behind.syncing.Store(true)
		connect(t, early, behind)
		_, back := connect(t, early, late)
		late.holds(t, "late", 2*maxHashes+5)
		early.pool.submit(1_000_000, 10)
		late.holds(t, "after that", 2*maxHashes+15)
		if behind.pool.len() != 0 {
			t.Error("a node took transactions while it was catching up")
		}
		behind.syncing.Store(false)
		behind.holds(t, "caught up", 2*maxHashes+15)

		late.RemovePeer(back, nil)
		early.RemovePeer(back.back, nil)
		early.pool.submit(2_000_000, 10)
		late.pool.submit(3_000_000, 10)
		connect(t, early, late)
		late.holds(t, "connected again", 2*maxHashes+35)
		early.holds(t, "connected again", 2*maxHashes+35)
	})
}

// Messages that overflow the queue are dropped without blocking, and their transactions are sent again.
func TestTransactionsDroppedByAFullQueueAreResent(t *testing.T) {
	network(t, func(t *testing.T) {
		a, b := newMember(t), newMember(t)
		_, ba := connect(t, a, b)
		a.established(t, 1)
		b.established(t, 1)
		b.pool.judging.Lock()
		const count = 2*peerJobs + 100
		for i := range count {
			raw := binary.BigEndian.AppendUint64(nil, uint64(i))
			_ = a.pool.add(raw, "")
			b.Receive(p2p.Envelope{Src: ba, Message: newTxs([][]byte{raw})})
		}
		known := ba.Get(peerKey).(*peer)
		if n := known.queued.Load(); n > peerJobs {
			t.Errorf("%d messages of one peer wait, more than %d", n, peerJobs)
		}
		if !known.missed.Load() {
			t.Error("nobody knows that something was dropped")
		}
		b.pool.judging.Unlock()
		b.holds(t, "overflow", count)
		synctest.Wait()
		if held, bytes := known.queued.Load(), known.bytes.Load(); held != 0 || bytes != 0 {
			t.Errorf("%d messages, %d bytes are counted of an empty queue", held, bytes)
		}
	})
}

func TestReceiveQueueLimitsTheBytesFromOnePeer(t *testing.T) {
	network(t, func(t *testing.T) {
		a, b := newMember(t), newMember(t)
		_, ba := connect(t, a, b)
		b.pool.judging.Lock()
		defer b.pool.judging.Unlock()
		for i := range 2 * peerBytes / batchBytes {
			raw := make([]byte, batchBytes)
			binary.BigEndian.PutUint64(raw, uint64(i))
			b.Receive(p2p.Envelope{Src: ba, Message: newTxs([][]byte{raw})})
		}
		if n := ba.Get(peerKey).(*peer).bytes.Load(); n > peerBytes {
			t.Errorf("%d bytes of one peer wait, more than %d", n, peerBytes)
		}
	})
}

// A temporarily busy connection loses no transactions, and does not delay other peers.
func TestBusyConnectionLosesNoTransactions(t *testing.T) {
	network(t, func(t *testing.T) {
		a := newMember(t)
		slow := newMember(t)
		quick := newMember(t)
		ab, _ := connect(t, a, slow)
		connect(t, a, quick)
		a.established(t, 2)
		ab.busy.Store(true)
		a.pool.submit(0, 500)
		quick.holds(t, "quick", 500)
		a.pool.submit(500, 500)
		quick.holds(t, "quick", 1000)
		if slow.pool.len() != 0 {
			t.Error("a busy connection took something")
		}
		ab.busy.Store(false)
		slow.holds(t, "slow", 1000)
		if n := ab.txs.Load(); n != 1000 {
			t.Errorf("%d transactions were sent", n)
		}
	})
}

// Transactions that a full mempool rejects are sent again once it has capacity.
func TestTransactionsRejectedByAFullMempoolAreResentOnceItHasCapacity(t *testing.T) {
	network(t, func(t *testing.T) {
		a, b := newMember(t), newMember(t)
		connect(t, a, b)
		a.established(t, 1)
		b.pool.setRoom(10)
		a.pool.submit(0, 100)
		b.holds(t, "full", 10)
		b.pool.setRoom(1000)
		b.holds(t, "room", 100)
	})
}

// Transactions that a node rejects because it is a block behind are sent again. With a single peer, they would
// otherwise be lost.
func TestTransactionsRejectedByALaggingNodeAreResent(t *testing.T) {
	network(t, func(t *testing.T) {
		for _, code := range []ledger.Code{ledger.CodeUnknownSender, ledger.CodeSenderInactive, ledger.CodeUnauthorized, ledger.CodeMalformed} {
			a, b := newMember(t), newMember(t)
			connect(t, a, b)
			a.established(t, 1)
			b.established(t, 1)
			b.pool.behind.Store(uint32(code))
			a.pool.submit(0, 10)
			time.Sleep(3 * pollInterval)
			b.pool.behind.Store(0)
			b.holds(t, code.String(), 10)
		}
	})
}

// Transactions that the mempool rejects for exceeding a member's quota are requested again only when the quota has
// capacity.
func TestOverQuotaTransactionsAreResentOnceTheQuotaHasCapacity(t *testing.T) {
	network(t, func(t *testing.T) {
		a, b := newMember(t), newMember(t)
		ab, _ := connect(t, a, b)
		a.established(t, 1)
		b.established(t, 1)
		b.pool.setQuota(10)
		a.pool.submit(0, 100)
		b.holds(t, "quota", 10)
		time.Sleep(greetInterval + 3*pollInterval) // long enough for the node to ask its peer to resend
		if n := ab.txs.Load(); n != 100 {
			t.Errorf("%d transactions were sent, some of them again", n)
		}
		b.pool.setQuota(60)
		b.holds(t, "a release", 60)
		b.pool.setQuota(1000)
		b.holds(t, "another", 100)
	})
}

// A mempool quota rejects a peer's transaction, space is freed, and then another transaction is rejected. quotaReleased
// must still report the freed space, exactly once.
func TestSecondRejectionOfAPeersTransactionsDoesNotHideFreedMempoolQuota(t *testing.T) {
	p := newPeer(mock.NewPeer(net.IPv4(127, 0, 0, 1)))
	if p.quotaReleased(7) {
		t.Error("released of nothing")
	}
	p.await(7) // a transaction is rejected when quota has been freed 7 times
	p.await(8) // another is rejected after quota has been freed an 8th time
	if !p.quotaReleased(8) || p.quotaReleased(9) {
		t.Error("the release is missed, or counts twice")
	}
	p.await(9)
	if p.quotaReleased(9) || !p.quotaReleased(10) {
		t.Error("released before a release, or not after it")
	}
}

// The receive queue serves peers round-robin, so one peer's backlog does not delay the others.
func TestReceiveQueueServesPeersRoundRobin(t *testing.T) {
	q := newQueue()
	var peers []*peer
	for range 3 {
		peers = append(peers, newPeer(mock.NewPeer(net.IPv4(127, 0, 0, 1))))
	}
	put := func(peer, n int) bool {
		return q.put(peers[peer], newHashes(kindHave, []crypto.Hash{{byte(peer), byte(n)}}))
	}
	for n := range peerJobs {
		if !put(0, n) {
			t.Fatalf("message %d finds no place", n)
		}
	}
	if put(0, 0) {
		t.Error("a peer has more than its share")
	}
	for n := range 2 {
		put(1, n)
		put(2, n)
	}
	var got []byte
	for range 7 {
		<-q.jobs
		j := q.take()
		q.release(j)
		got = append(got, j.message.hashes[0][:2]...)
	}
	if want := []byte{0, 0, 1, 0, 2, 0, 0, 1, 1, 1, 2, 1, 0, 2}; !bytes.Equal(got, want) {
		t.Errorf("the order is %v, want %v", got, want)
	}
	for len(q.jobs) > 0 {
		<-q.jobs
		q.release(q.take())
	}
	if len(q.ring) != 0 || peers[0].queued.Load() != 0 || peers[0].bytes.Load() != 0 {
		t.Error("something is left")
	}
}

// To bound memory, a node drops a peer's requests beyond maxWanted transactions. It later announces all its transactions
// to that peer again, so that the peer can repeat the dropped requests.
func TestPeerCanRequestOnlyALimitedNumberOfTransactionsAtOnce(t *testing.T) {
	t.Parallel()
	p := newPeer(mock.NewPeer(net.IPv4(127, 0, 0, 1)))
	for range 20 {
		p.want(make([]crypto.Hash, maxHashes))
	}
	if len(p.wanted) > maxWanted || !p.greeted.Load() {
		t.Errorf("%d hashes are kept; told again: %v", len(p.wanted), p.greeted.Load())
	}
	pool := newListPool()
	pool.submit(0, 3)
	p.wanted = nil
	have := pool.list
	p.want([]crypto.Hash{{1}, have[2].Tx.Hash, have[0].Tx.Hash})
	txs, taken := p.takeWanted(pool)
	if len(txs) != 2 || len(taken) != 3 || len(p.wanted) != 0 {
		t.Errorf("%d transactions for %d hashes, %d left", len(txs), len(taken), len(p.wanted))
	}
	p.want([]crypto.Hash{{2}})
	p.putBack(taken)
	if len(p.wanted) != 4 || p.wanted[1] != have[2].Tx.Hash {
		t.Errorf("put back: %v", p.wanted)
	}
}

// Messages of an unknown type or from an unknown peer are ignored.
func TestReactorIgnoresUnknownPeersAndMessageTypes(t *testing.T) {
	network(t, func(t *testing.T) {
		a, b := newMember(t), newMember(t)
		_, ba := connect(t, a, b)
		b.Receive(p2p.Envelope{Src: mock.NewPeer(net.IPv4(127, 0, 0, 1)), Message: newGreeting()})
		b.Receive(p2p.Envelope{Src: ba, Message: nil})
		b.AddPeer(mock.NewPeer(net.IPv4(127, 0, 0, 1)))
		b.RemovePeer(mock.NewPeer(net.IPv4(127, 0, 0, 1)), nil)
		if len(b.peers) != 1 {
			t.Errorf("%d peers", len(b.peers))
		}
	})
}
