package app

import (
	"fmt"
	"time"

	"github.com/ethereum/go-ethereum/rlp"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Pending returns the raw bytes of a transaction in this node's mempool.
func (a *Application) Pending(hash crypto.Hash) ([]byte, bool) {
	if tx := a.pending.get(hash); tx != nil {
		return tx.Raw, true
	}
	return nil, false
}

// Waiting is a transaction in this node's mempool.
type Waiting struct {
	Tx     *ledger.Tx     // shared; must not be modified
	Seq    uint64         // arrival sequence number, from 1
	Member crypto.Address // the sender's sponsor, whose quota it uses; zero if none
	Peer   string         // the peer that sent it; empty for a client of this node
	Since  time.Time      // arrival time
}

// WaitingAfter calls f for each pending transaction that arrived after seq, in order of
// arrival, until f returns false. It returns the seq from which to resume: every
// transaction up to that point was either accepted by f or is no longer pending. f must
// be fast and must not call the application.
func (a *Application) WaitingAfter(seq uint64, f func(Waiting) bool) uint64 {
	return a.pending.after(seq, func(e *pendingTx) bool {
		return f(e.waiting())
	})
}

func (e *pendingTx) waiting() Waiting {
	return Waiting{Tx: e.tx, Seq: e.seq, Member: e.sender.group.member, Peer: e.from, Since: e.since}
}

// Member returns the sponsor of the account that a native transaction names as its
// sender. It checks nothing else, so the signatures may be invalid. It returns zero if
// the account has no sponsor, raw is not a native transaction, or the network has no
// members. It costs one state read.
func (a *Application) Member(raw []byte) crypto.Address {
	c := a.latest.Load()
	sender, ok := namedSender(raw)
	if !ok || !c.hasMembers {
		return crypto.Address{}
	}
	member, err := c.memberOf(sender)
	if err != nil { // c is no longer retained, or the disk failed, which other reads will report
		return crypto.Address{}
	}
	return member
}

// namedSender extracts a native transaction's sender, the second item of its RLP list.
func namedSender(raw []byte) (sender crypto.Address, ok bool) {
	if len(raw) == 0 || raw[0] != ledger.NativeType {
		return sender, false
	}
	items, _, err := rlp.SplitList(raw[1:])
	if err != nil {
		return sender, false
	}
	_, _, items, err = rlp.Split(items)
	if err != nil {
		return sender, false
	}
	address, _, err := rlp.SplitString(items)
	if err != nil || len(address) != crypto.AddressSize {
		return sender, false
	}
	return crypto.Address(address), true
}

// Arrivals returns a channel that receives one value after one or more client
// transactions are admitted. It supports a single reader.
func (a *Application) Arrivals() <-chan struct{} { return a.pending.added }

// HasRoom reports whether the mempool has capacity. It becomes false when a transaction
// is rejected because the pool is full, and true again when the pool is half empty.
func (a *Application) HasRoom() bool {
	a.pending.mu.Lock()
	defer a.pending.mu.Unlock()
	return !a.pending.filled
}

// QuotaReleases counts how many times an account or member has exceeded its quota and then dropped to half of
// that quota. Transactions that were rejected for a quota can be offered again when the count increases.
func (a *Application) QuotaReleases() uint64 {
	a.pending.mu.Lock()
	defer a.pending.mu.Unlock()
	return a.pending.releases
}

// WaitReason explains why a pending transaction is not yet in a block. It is based on
// the block that this node would propose; other validators have their own mempools.
type WaitReason uint8

// Wait reasons.
const (
	// WaitsForNextBlock means that the transaction would be in the next block.
	WaitsForNextBlock WaitReason = iota
	// WaitsInQueue means that more transactions are pending than fit in a block, and
	// others are ahead of this one.
	WaitsInQueue
	// WaitsForShortBlocks means that the transaction would be in the next block if
	// blocks were not being paced.
	WaitsForShortBlocks
	// WaitsNew means that the transaction arrived after the queue order was last
	// computed, a moment ago.
	WaitsNew
	// WaitsForRecheck means that the transaction was not includable when this node last
	// proposed a block. It is rechecked at the next commit.
	WaitsForRecheck
)

// PendingTx is a pending transaction with the reason why it is waiting.
type PendingTx struct {
	Waiting
	Reason WaitReason
}

// reasonsMaxAge is how long a computed queue order is reused, so that a client that
// polls continuously cannot force a recomputation on every call.
const reasonsMaxAge = 100 * time.Millisecond

// waitReasons caches the reasons from the last computation of the queue order.
type waitReasons struct {
	at     time.Time
	height ledger.Height
	seq    uint64                // seq of the latest arrival at that time
	of     map[uint64]WaitReason // by seq; omits transactions whose reason is WaitsInQueue
}

// PendingTxs lists up to limit pending transactions that arrived after the given sequence number, in order of
// arrival. If sender is not nil, it lists only that sender's transactions. It also returns the total number
// of pending transactions from all senders.
//
// The cost is proportional to the length of the list. If more transactions are pending than fit in a block,
// some calls also do work proportional to the size of a block.
func (a *Application) PendingTxs(sender *crypto.Address, after uint64, limit int) (list []PendingTx, all int, err error) {
	c, now := a.latest.Load(), time.Now()
	if c.net == nil {
		return nil, 0, nil
	}
	params, err := ledger.ReadParams(c.reader)
	if err != nil {
		return nil, 0, fmt.Errorf("read params: %w", err)
	}
	paced, light := a.pacer.weightLimit(now)
	if paced == 0 || !a.pending.hasHeavierMember(paced, light) {
		paced = params.MaxBlockBytes
	}
	p := a.pending
	p.mu.Lock()
	defer p.mu.Unlock()
	queueOrder := p.computeWaitReasons(&params, paced, now)
	rechecked := make(map[*pendingTx]bool, len(p.toRecheck))
	for _, e := range p.toRecheck {
		rechecked[e] = true
	}
	p.each(sender, after, func(e *pendingTx) bool {
		o := PendingTx{e.waiting(), queueOrder.reason(e.seq)}
		if rechecked[e] {
			o.Reason = WaitsForRecheck
		}
		list = append(list, o)
		return len(list) < limit
	})
	return list, len(p.hashes), nil
}

// The `each` method calls f for every pending transaction whose seq is greater than `after`, in order of
// arrival, until f returns false. If sender is not nil, it visits only that sender's transactions. The caller
// must hold mu.
func (p *pendingTable) each(sender *crypto.Address, after uint64, f func(*pendingTx) bool) {
	if sender == nil {
		p.afterLocked(after, f)
		return
	}
	s := p.senders[*sender]
	if s == nil {
		return
	}
	for place := s.arrived.Front(); place != nil; place = place.Next() {
		if e := place.Value.(*pendingTx); e.seq > after && !f(e) {
			return
		}
	}
}

// computeWaitReasons computes which transactions would be in the next block, whose weight
// limit is `paced`. It returns nil if all pending transactions fit. The caller must hold mu.
func (p *pendingTable) computeWaitReasons(params *ledger.Params, paced uint64, now time.Time) *waitReasons {
	var weight uint64
	for _, g := range p.groups {
		weight += g.weight
	}
	if weight <= min(paced, params.MaxBlockBytes) {
		return nil
	}
	if o := p.reasons; o != nil && o.height == p.height && now.Sub(o.at) < reasonsMaxAge {
		return o
	}
	o := &waitReasons{at: now, height: p.height, seq: p.seq, of: map[uint64]WaitReason{}}
	t := p.fairQueue(params)
	weight = 0
	for len(t.groups) > 0 && weight < params.MaxBlockBytes {
		e := t.next()
		if weight < paced {
			o.of[e.seq] = WaitsForNextBlock
		} else {
			o.of[e.seq] = WaitsForShortBlocks
		}
		weight += t.of(e.tx)
	}
	p.reasons = o
	return o
}

// reason returns the wait reason of the transaction with the given seq.
func (o *waitReasons) reason(seq uint64) WaitReason {
	if o == nil {
		return WaitsForNextBlock
	}
	if reason, ok := o.of[seq]; ok {
		return reason
	}
	if seq > o.seq {
		return WaitsNew
	}
	return WaitsInQueue
}
