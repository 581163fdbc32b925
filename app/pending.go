package app

import (
	"container/list"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common/prque"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// pendingTable is this node's mempool. It is the only place where pending transactions
// are stored; CometBFT's mempool contains none. Every transaction in the table was
// includable at the table's height, and no two have the same sender and nonce.
//
// A commit updates the table without scanning it. Spent transactions are found by hash
// and by (sender, nonce), expired ones through a heap, and those affected by an account
// change by sender. Quotas are in quota.go, and the sharing of block space is in
// fairqueue.go.
type pendingTable struct {
	mu         sync.Mutex
	limits     pendingLimits // pool size and quotas
	height     ledger.Height // every entry was includable at this height; guarded by mu
	hasMembers bool          // the network has members; guarded by mu
	weights    weights       // from the parameters at height; guarded by mu
	pacer      *blockPacer
	hashes     map[crypto.Hash]*pendingTx        // guarded by mu
	groups     map[crypto.Address]*group         // by member; no group is empty; guarded by mu
	served     map[crypto.Address]ledger.Height  // by member, the last block with its transactions; guarded by mu
	senders    map[crypto.Address]*senderPending // no entry is empty; guarded by mu
	shared     map[*pendingTx]struct{}           // entries that may depend on other accounts; guarded by mu
	expiring   *prque.Prque[int64, *pendingTx]   // entries with a validUntil, earliest first; guarded by mu
	toRecheck  []*pendingTx                      // to be rechecked at the next commit; guarded by mu
	arrived    []*pendingTx                      // sorted by seq, including some removed entries; guarded by mu
	unswept    int64                             // total size of the removed entries in arrived; guarded by mu
	seq        uint64                            // seq of the latest arrival; guarded by mu
	bytes      int64                             // total size, as measured by PendingBytes; guarded by mu
	filled     bool                              // the pool overflowed and is not yet half empty; guarded by mu
	releases   uint64                            // see Application.QuotaReleases; guarded by mu
	reasons    *waitReasons                      // cached result of computeWaitReasons, or nil; guarded by mu

	network  func() *ledger.Network
	payments pendingPayments // the entries with an idempotency tag; guarded by mu

	admissions admissions // recent arrivals, whether or not still pending

	// The `added` channel has capacity 1. It signals that a client's transaction was added since the channel was
	// last read.
	added chan struct{}
}

// pendingTx is an entry in the mempool. Only the fields `at` and `removed` change after insertion.
type pendingTx struct {
	tx      *ledger.Tx
	seq     uint64    // arrival sequence number, from 1
	from    string    // the peer that sent it; empty for a client of this node
	since   time.Time // arrival time
	at      int       // index in the expiry heap, or -1; guarded by mu
	removed bool      // removed from the mempool; guarded by mu

	sender *senderPending
	weight uint64        // computed on arrival
	place  *list.Element // its element in the sender's list

	attempt *attempt // nil if the transaction has no idempotency tag
}

// senderPending contains one sender's pending transactions.
type senderPending struct {
	nonces  map[ledger.Nonce]*pendingTx
	lowest  ledger.Nonce // lower bound on the pending nonces
	bytes   int64
	weight  uint64
	arrived list.List     // of *pendingTx, in order of arrival
	group   *group        // the group of the sender's member
	place   *list.Element // its element in the group's list of senders
	refused bool          // the sender hit its quota, and has not yet freed half of it
}

func newPendingTable(limits pendingLimits, pace *blockPacer) *pendingTable {
	return &pendingTable{
		limits: limits, pacer: pace, added: make(chan struct{}, 1), payments: pendingPayments{},
		hashes: make(map[crypto.Hash]*pendingTx), senders: make(map[crypto.Address]*senderPending),
		groups: make(map[crypto.Address]*group), shared: make(map[*pendingTx]struct{}),
		served:   make(map[crypto.Address]ledger.Height),
		expiring: prque.New[int64](func(e *pendingTx, at int) { e.at = at }),
	}
}

// addition is the result of adding a transaction to the mempool.
type addition uint8

const (
	added         addition = iota
	present                // the same transaction is already pending
	nonceConflict          // another transaction with the same sender and nonce is pending
	overAccount            // the sender's quota is exhausted
	overMember             // the quota of the sender's member is exhausted
	full                   // the pool is full
	stale                  // a block was committed after the transaction was validated
)

// add inserts tx into the mempool. height is the height at which tx was found includable, and member is its
// sender's sponsor. If a pending transaction already uses the nonce, add returns that transaction as `other`.
// The result `first` is true if the pool was previously empty.
func (p *pendingTable) add(tx *ledger.Tx, member crypto.Address, height ledger.Height, from string) (what addition, other *ledger.Tx, first bool) {
	tagged := p.attemptOf(tx)
	p.mu.Lock()
	defer p.mu.Unlock()
	if height != p.height {
		return stale, nil, false
	}
	if e := p.byID(tx); e != nil {
		if e.tx.Hash == tx.Hash {
			return present, nil, false
		}
		return nonceConflict, e.tx, false
	}
	if what := p.checkQuotas(tx.Sender, member, pendingSize(tx)); what != added {
		return what, nil, false
	}
	p.insert(tx, tagged, member, from)
	if from == "" {
		select {
		case p.added <- struct{}{}:
		default:
		}
	}
	return added, nil, len(p.hashes) == 1
}

// raws returns the raw bytes of all pending transactions, in order of arrival.
func (p *pendingTable) raws() (raws [][]byte) {
	p.after(0, func(e *pendingTx) bool {
		raws = append(raws, e.tx.Raw)
		return true
	})
	return raws
}

// insert adds tx to every index. The caller must hold mu.
func (p *pendingTable) insert(tx *ledger.Tx, tagged *attempt, member crypto.Address, from string) {
	p.seq++
	e := &pendingTx{tx: tx, seq: p.seq, from: from, since: time.Now(), at: -1, weight: p.weights.of(tx), attempt: tagged}
	if tagged != nil {
		p.payments.add(tagged, tx)
	}
	p.hashes[tx.Hash] = e
	p.admissions.add(tx.Hash)
	s := p.senders[tx.Sender]
	if s == nil {
		s = &senderPending{nonces: make(map[ledger.Nonce]*pendingTx), lowest: tx.Nonce}
		p.senders[tx.Sender] = s
		p.join(s, member)
	}
	s.nonces[tx.Nonce] = e
	s.lowest = min(s.lowest, tx.Nonce)
	e.sender, e.place = s, s.arrived.PushBack(e)
	s.weight, s.group.weight = s.weight+e.weight, s.group.weight+e.weight
	p.updateUsage(s, 1, pendingSize(tx))
	p.pacer.recordArrival(e.since, s.group.member, s.group.weight)
	if tx.ValidUntil != 0 {
		p.expiring.Push(e, -int64(tx.ValidUntil))
	}
	if !needsOnlySender(tx) {
		p.shared[e] = struct{}{}
	}
	p.bytes += pendingSize(tx)
	p.arrived = append(p.arrived, e)
}

// needsOnlySender reports whether tx needs only its sender's authorisation. This is true of a payment under an
// allowance, whose payer does not sign. For a transfer, the function does not allocate.
func needsOnlySender(tx *ledger.Tx) bool {
	t, ok := tx.Op.(*ledger.Transfer)
	if !ok {
		return len(tx.Authorisers()) == 1
	}
	return !slices.ContainsFunc(t.Legs, func(leg ledger.Leg) bool { return leg.From != tx.Sender })
}

// remove deletes e from every index. The caller must hold mu.
func (p *pendingTable) remove(e *pendingTx) {
	delete(p.hashes, e.tx.Hash)
	delete(p.shared, e)
	if e.attempt != nil {
		p.payments.remove(e.attempt)
	}
	s := e.sender
	delete(s.nonces, e.tx.Nonce)
	s.arrived.Remove(e.place)
	s.weight, s.group.weight = s.weight-e.weight, s.group.weight-e.weight
	p.updateUsage(s, -1, -pendingSize(e.tx))
	if len(s.nonces) == 0 {
		delete(p.senders, e.tx.Sender)
		p.leave(s)
	}
	if e.at >= 0 {
		p.expiring.Remove(e.at)
	}
	p.bytes -= pendingSize(e.tx)
	p.filled = p.filled && !p.limits.all.halfFree(len(p.hashes), p.bytes)
	e.removed = true
	p.unswept += pendingSize(e.tx)
	if len(p.arrived) > 2*len(p.hashes)+minSweep || p.unswept > maxUnsweptBytes {
		p.sweep()
	}
}

// minSweep is the number of removed entries that may remain in pendingTable.arrived without triggering a
// sweep, however small the pool is.
const minSweep = 1024

// maxUnsweptBytes limits the memory of those entries, which no quota covers.
const maxUnsweptBytes = 16 << 20

// sweep deletes removed entries from p.arrived. The caller must hold mu.
func (p *pendingTable) sweep() {
	kept := make([]*pendingTx, 0, len(p.hashes)+minSweep)
	for _, e := range p.arrived {
		if !e.removed {
			kept = append(kept, e)
		}
	}
	p.arrived, p.unswept = kept, 0
}

// byID returns the pending entry with the same sender and nonce as tx, or nil. The
// caller must hold mu.
func (p *pendingTable) byID(tx *ledger.Tx) *pendingTx {
	if s := p.senders[tx.Sender]; s != nil {
		return s.nonces[tx.Nonce]
	}
	return nil
}

// get returns the pending transaction with the given hash, or nil.
func (p *pendingTable) get(hash crypto.Hash) *ledger.Tx {
	p.mu.Lock()
	defer p.mu.Unlock()
	if e := p.hashes[hash]; e != nil {
		return e.tx
	}
	return nil
}

// The `after` method calls f for each pending transaction that arrived after seq, in order of arrival, until f
// returns false. It returns the sequence number from which to resume. If f returned false, that number is just
// before the entry that f rejected; otherwise it is the newest entry's number. f must be fast and must not call
// back into the table.
func (p *pendingTable) after(seq uint64, f func(*pendingTx) bool) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.afterLocked(seq, f)
}

// afterLocked is like p.after, but the caller must hold mu.
func (p *pendingTable) afterLocked(seq uint64, f func(*pendingTx) bool) uint64 {
	at := sort.Search(len(p.arrived), func(i int) bool { return p.arrived[i].seq > seq })
	for _, e := range p.arrived[at:] {
		if !e.removed && !f(e) {
			return seq
		}
		seq = e.seq
	}
	return p.seq
}

// len returns the number of pending transactions.
func (p *pendingTable) len() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.hashes)
}

// size returns the total size of the pending transactions, as measured by PendingBytes.
func (p *pendingTable) size() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.bytes
}
