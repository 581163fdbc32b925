package gossip

import (
	"bytes"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"time"

	"github.com/cometbft/cometbft/mempool"
	"github.com/cometbft/cometbft/p2p"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/internal/reactor"
)

// Pool is the node's mempool. It must be safe for concurrent use.
type Pool interface {
	// Offer validates a peer's transaction and adds it to the pool. It takes ownership of raw.
	Offer(raw []byte, peer string) (app.Admission, error)
	// Pending returns the bytes of a pending transaction.
	Pending(crypto.Hash) ([]byte, bool)
	// WaitingAfter calls f for the pending transactions after a sequence number, in arrival order.
	WaitingAfter(seq uint64, f func(app.Waiting) bool) uint64
	// Arrivals signals that clients have submitted transactions.
	Arrivals() <-chan struct{}
	// HasRoom reports whether the pool has ample free capacity.
	HasRoom() bool
	// Member returns the member that sponsors the claimed sender of a transaction, without verifying the
	// claim. It returns zero if there is no member or the encoding does not name the sender.
	Member(raw []byte) crypto.Address
	// QuotaReleases counts how many times an account or member has exceeded its quota and then dropped to
	// half of that quota.
	QuotaReleases() uint64
}

const (
	// batchInterval is the minimum time between batches of clients' transactions. The first transaction
	// after an idle period is sent immediately.
	batchInterval = 15 * time.Millisecond
	// pollInterval is how often peers are served if no event wakes the send goroutine.
	pollInterval = 100 * time.Millisecond
	// sendQueue is the capacity of a connection's send queue, in messages.
	sendQueue = 16
)

// Reactor gossips one node's transactions. Create it with New.
type Reactor struct {
	reactor.Base
	self    p2p.ID
	mesh    Mesh
	pool    Pool
	syncing func() bool
	queue   *queue
	wake    chan struct{} // wakes the send goroutine; capacity 1
	dropped prometheus.Counter
	// relayAfter is a field so that tests can change it.
	relayAfter time.Duration
	workers    int // goroutines that validate transactions

	mu    sync.Mutex
	peers map[p2p.ID]*peer // guarded by mu
}

// New returns a reactor for the node with the ID `self`. The `syncing` function reports whether the node is in block
// sync, during which the reactor drops peers' transactions.
func New(self p2p.ID, mesh Mesh, pool Pool, syncing func() bool, metrics prometheus.Registerer) *Reactor {
	r := &Reactor{
		self: self, mesh: mesh, pool: pool, syncing: syncing, queue: newQueue(), wake: make(chan struct{}, 1),
		peers: make(map[p2p.ID]*peer), relayAfter: relayAfter, workers: runtime.GOMAXPROCS(0),
		dropped: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "tallystick_node_gossip_dropped_total",
			Help: "Gossip messages dropped because the validation queue was full. Their transactions are requested again later.",
		}),
	}
	metrics.MustRegister(r.dropped)
	r.BaseReactor = *p2p.NewBaseReactor("Gossip", r)
	return r
}

// GetChannels implements p2p.Reactor.
func (*Reactor) GetChannels() []*p2p.ChannelDescriptor {
	return []*p2p.ChannelDescriptor{{
		ID: mempool.MempoolChannel, Priority: 5, SendQueueCapacity: sendQueue,
		RecvMessageCapacity: maxMessageBytes, MessageType: &Message{},
	}}
}

// OnStart implements service.Service.
func (r *Reactor) OnStart() error {
	for range r.workers {
		r.Running.Go(r.work)
	}
	r.Running.Go(r.send)
	return nil
}

// peerKey is the key under which a connection stores its *peer.
const peerKey = "tallystick.gossip"

// InitPeer implements p2p.Reactor.
func (*Reactor) InitPeer(p p2p.Peer) p2p.Peer {
	p.Set(peerKey, newPeer(p))
	return p
}

// AddPeer implements p2p.Reactor.
func (r *Reactor) AddPeer(p p2p.Peer) {
	if known, ok := p.Get(peerKey).(*peer); ok {
		r.mu.Lock()
		r.peers[p.ID()] = known
		r.mu.Unlock()
		r.notify()
	}
}

// RemovePeer implements p2p.Reactor.
func (r *Reactor) RemovePeer(p p2p.Peer, _ any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if known := r.peers[p.ID()]; known != nil && known.connection == p {
		delete(r.peers, p.ID())
	}
}

// notify wakes the send goroutine.
func (r *Reactor) notify() { reactor.TrySend(r.wake, struct{}{}) }

// Receive implements p2p.Reactor. It never blocks, because that would delay the peer's votes and blocks.
func (r *Reactor) Receive(e p2p.Envelope) {
	from, known := e.Src.Get(peerKey).(*peer)
	m, ours := e.Message.(*Message)
	if !known || !ours {
		return
	}
	switch {
	case m.kind == kindGreet:
		from.greeted.Store(true)
		r.notify()
	case m.kind == kindWant:
		from.want(m.hashes)
		r.notify()
	case r.syncing():
		from.missed.Store(true)
	default:
		if !r.enqueue(from, m) {
			from.missed.Store(true)
			r.dropped.Inc()
		}
	}
}

// enqueue queues as much of a message as fits, and reports whether the whole message was queued.
func (r *Reactor) enqueue(from *peer, m *Message) (all bool) {
	if m.kind != kindTxs || from.bytes.Load() < fifoBytes {
		return r.queue.put(from, m)
	}
	all = true
	for _, p := range splitByMember(m, r.pool.Member) {
		all = r.queue.putSorted(from, p) && all
	}
	return all
}

// work processes jobs until the reactor stops.
func (r *Reactor) work() {
	for {
		select {
		case <-r.Quit():
			return
		case <-r.queue.jobs:
			j := r.queue.take()
			r.do(j)
			r.queue.release(j)
		}
	}
}

func (r *Reactor) do(j job) {
	txs := j.txs
	if m := j.message; m != nil {
		if m.kind == kindHave {
			r.ask(j.from, m.hashes)
			return
		}
		txs = m.txs
	}
	for _, raw := range txs {
		if !r.IsRunning() {
			return
		}
		if j.message != nil {
			raw = bytes.Clone(raw) // a pending transaction must not keep the whole message in memory
		}
		releases := r.pool.QuotaReleases() // read before Offer, so that a concurrent release is not missed
		v, err := r.pool.Offer(raw, string(j.from.id))
		switch {
		case errors.Is(err, app.ErrPoolFull), retryable(v):
			j.from.missed.Store(true)
		case errors.Is(err, app.ErrAccountQuota), errors.Is(err, app.ErrMemberQuota):
			j.from.await(releases)
		case err != nil && !errors.Is(err, app.ErrNotReady):
			r.Logger.Error("cannot validate a peer's transaction", "err", err)
			return
		}
	}
}

// retryable reports whether a rejected transaction could be valid on a peer that is a few blocks ahead,
// where accounts, keys, permissions, the time and the protocol version may differ.
func retryable(v app.Admission) bool {
	switch v.Code {
	case ledger.CodeUnknownSender, ledger.CodeSenderInactive, ledger.CodeNonceTooHigh, ledger.CodeTooManySignatures,
		ledger.CodeUnauthorized, ledger.CodeSuperfluous, ledger.CodeLifetimeTooLong:
		return true
	}
	return v.NeedsUpgrade
}

// ask requests the announced transactions that are not in the pool.
func (r *Reactor) ask(from *peer, hashes []crypto.Hash) {
	var missing []crypto.Hash
	for _, h := range hashes {
		if _, pending := r.pool.Pending(h); !pending {
			missing = append(missing, h)
		}
	}
	if len(missing) > 0 && !from.try(newHashes(kindWant, missing)) {
		from.missed.Store(true)
	}
}

// String implements service.Service.
func (r *Reactor) String() string { return fmt.Sprintf("Gossip{%d queued}", len(r.queue.jobs)) }
