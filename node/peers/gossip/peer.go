package gossip

import (
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cometbft/cometbft/mempool"
	"github.com/cometbft/cometbft/p2p"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/crypto"
)

const (
	// greetInterval is the minimum time between greetings to a peer, and announceAllInterval the minimum
	// time between responses to its greetings.
	greetInterval       = 2 * time.Second
	announceAllInterval = time.Second
	// maxWanted limits a peer's outstanding requests, in hashes.
	maxWanted = 8 * maxHashes
)

// peer is the state of a connected peer.
type peer struct {
	id         p2p.ID
	connection p2p.Peer

	missed  atomic.Bool  // some of the peer's transactions were dropped, so the peer must be greeted
	greeted atomic.Bool  // the peer has sent a greeting that is not yet answered
	queued  atomic.Int64 // number of its jobs that are queued or running
	bytes   atomic.Int64 // total size of those jobs

	flows []*flow // its non-empty flows in round-robin order; guarded by queue.mu

	mu       sync.Mutex
	wanted   []crypto.Hash // its outstanding requests, in order; guarded by mu
	awaiting bool          // one of its transactions exceeded a quota; guarded by mu
	releases uint64        // Pool.QuotaReleases before the first such rejection; guarded by mu

	// The send goroutine owns the remaining fields.
	ready            bool      // the peer has sent its first greeting, and so accepts transactions
	sent             uint64    // sequence number up to which clients' transactions were sent
	backlog          *backlog  // nil unless the connection is congested
	answerNext       bool      // the next message is reserved for its requests
	lastGreeted      time.Time // when this node last greeted it
	lastAnnouncedAll time.Time // when this node last answered its greeting

	told         announcements
	postponement time.Duration // the age at which postponed hashes are announced to it; 0 if none are postponed
}

// newPeer returns the state of a new peer, with a greeting scheduled.
func newPeer(connection p2p.Peer) *peer {
	p := &peer{id: connection.ID(), connection: connection}
	p.missed.Store(true)
	return p
}

// await records that a quota rejected one of the peer's transactions. The `releases` argument is the value of
// Pool.QuotaReleases before the rejection.
func (p *peer) await(releases uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.awaiting {
		p.awaiting, p.releases = true, releases
	}
}

// quotaReleased reports whether Pool.QuotaReleases has changed since await was called. It returns true at
// most once per call of await.
func (p *peer) quotaReleased(releases uint64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.awaiting || releases == p.releases {
		return false
	}
	p.awaiting = false
	return true
}

// want queues the peer's requests for transactions. If too many are outstanding, it drops the new ones and
// schedules another announcement of all pending transactions.
func (p *peer) want(hashes []crypto.Hash) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.wanted)+len(hashes) > maxWanted {
		p.greeted.Store(true)
		return
	}
	p.wanted = append(p.wanted, hashes...)
}

// takeWanted removes and returns as many requested transactions as fit in a message.
func (p *peer) takeWanted(pool Pool) (txs [][]byte, taken []crypto.Hash) {
	p.mu.Lock()
	defer p.mu.Unlock()
	size, n := 0, 0
	for ; n < len(p.wanted) && len(txs) < maxTxs; n++ {
		raw, pending := pool.Pending(p.wanted[n])
		if !pending {
			continue
		}
		if size += txSize(raw); size > batchBytes && len(txs) > 0 {
			break
		}
		txs = append(txs, raw)
	}
	taken, p.wanted = p.wanted[:n], p.wanted[n:]
	return txs, taken
}

// putBack undoes takeWanted.
func (p *peer) putBack(taken []crypto.Hash) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.wanted = append(taken[:len(taken):len(taken)], p.wanted...)
}

// try queues a message on the connection. It returns false if the connection is full or closed.
func (p *peer) try(m *Message) bool {
	return p.connection.TrySend(p2p.Envelope{ChannelID: mempool.MempoolChannel, Message: m})
}

// send serves the peers until the reactor stops.
func (r *Reactor) send() {
	var last time.Time // when clients' transactions were last sent
	for tick := time.Tick(pollInterval); ; {
		select {
		case <-r.Quit():
			return
		case <-r.pool.Arrivals():
			select {
			case <-r.Quit():
				return
			case <-time.After(batchInterval - time.Since(last)):
			}
			last = time.Now()
		case <-r.wake:
		case <-tick:
		}
		r.serveAll(time.Now())
	}
}

// serveAll sends each peer as much as its connection accepts without blocking.
func (r *Reactor) serveAll(now time.Time) {
	r.mu.Lock()
	peers := slices.Collect(maps.Values(r.peers))
	r.mu.Unlock()
	r.schedule(peers)
	for _, p := range peers {
		r.greet(p, now)
		r.serve(p, now)
	}
}

// greet asks a peer to announce all its pending transactions, if this node has dropped some of them and now
// has the capacity to accept them.
func (r *Reactor) greet(p *peer, now time.Time) {
	if p.quotaReleased(r.pool.QuotaReleases()) {
		p.missed.Store(true)
	}
	if !p.missed.Load() || now.Sub(p.lastGreeted) < greetInterval || r.syncing() || !r.pool.HasRoom() {
		return
	}
	p.missed.Store(false) // cleared before sending, so that a concurrent drop is not lost
	if p.try(newGreeting()) {
		p.lastGreeted = now
	} else {
		p.missed.Store(true)
	}
}

// serve sends transactions and announcements until none are left or the connection is full.
func (r *Reactor) serve(p *peer, now time.Time) {
	if p.greeted.Load() && now.Sub(p.lastAnnouncedAll) >= announceAllInterval {
		p.greeted.Store(false)
		p.ready, p.lastAnnouncedAll = true, now
		p.sent = r.pool.WaitingAfter(math.MaxUint64, nil)
		p.told = announcements{joined: p.sent}
		p.backlog = nil
	}
	if p.ready && r.sendTxs(p) {
		r.announce(p, now)
	}
}

// progress is the result of an attempt to send one message.
type progress uint8

const (
	idle progress = iota // there was nothing to send
	sent                 // a message was sent
	busy                 // the connection is full
)

// sendTxs alternates between transactions from this node's clients and transactions that the peer requested, so
// that neither kind starves the other. It returns false if the connection is full.
func (r *Reactor) sendTxs(p *peer) bool {
	for idles := 0; idles < 2; {
		step := r.forward
		if p.answerNext {
			step = r.answer
		}
		switch step(p) {
		case busy:
			if p.backlog == nil {
				p.backlog = newBacklog()
			}
			return false
		case idle:
			idles++
		case sent:
			idles = 0
		}
		p.answerNext = !p.answerNext
	}
	return true
}

// answer sends one message of requested transactions.
func (r *Reactor) answer(p *peer) progress {
	txs, taken := p.takeWanted(r.pool)
	switch {
	case len(taken) == 0:
		return idle
	case len(txs) > 0 && !p.try(newTxs(txs)):
		p.putBack(taken)
		return busy
	}
	return sent
}

// forward sends a message of clients' transactions.
func (r *Reactor) forward(p *peer) progress {
	if p.backlog != nil {
		return p.catchUp(r.pool)
	}
	m, next := r.batch(p.sent)
	if m != nil && !p.try(m) {
		return busy
	}
	if p.sent = next; m == nil {
		return idle
	}
	return sent
}

// batch returns a message with the clients' transactions that follow a sequence number, or nil if there are
// none. It also returns the new cursor.
func (r *Reactor) batch(after uint64) (*Message, uint64) {
	var txs [][]byte
	size := 0
	next := r.pool.WaitingAfter(after, func(w app.Waiting) bool {
		if w.Peer != "" {
			return true
		}
		if size += txSize(w.Tx.Raw); len(txs) > 0 && size > batchBytes || len(txs) == maxTxs {
			return false
		}
		txs = append(txs, w.Tx.Raw)
		return true
	})
	if len(txs) == 0 {
		return nil, next
	}
	return newTxs(txs), next
}
