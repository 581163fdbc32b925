package app

import (
	"cmp"
	"container/heap"
	"container/list"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// candidates lists the pending transactions to consider for a block. The `bytes` and `signatures` arguments
// limit the list's total size and signature count. The last transaction may exceed these limits, because a
// paced block can be smaller than one transaction.
//
// The list is in fair order: the next transaction comes from the member whose transactions in the list so far
// weigh the least. Within a member, accounts take turns. A member with many pending transactions therefore
// cannot crowd out a member with few, and a busy account cannot crowd out its member's other accounts. Accounts
// without a sponsor are treated as one member.
//
// One transaction can fill a block, so members also take turns across blocks: see groupHeap. The list includes every
// member's first transaction, even beyond the limits, because the proposer may have to skip the ones before it.
//
// candidates visits only the transactions that it lists, plus one sender per member.
func (p *pendingTable) candidates(params *ledger.Params, bytes, signatures uint64) []*pendingTx {
	p.mu.Lock()
	defer p.mu.Unlock()
	t := p.fairQueue(params)
	listed := make([]*pendingTx, 0, min(uint64(len(p.hashes)), signatures))
	var size, signed uint64
	for len(t.groups) > 0 && (size < bytes && signed < signatures || t.groups[0].weight == 0) {
		e := t.next()
		size, signed = size+uint64(len(e.tx.Raw)), signed+uint64(e.tx.SignatureCount())
		listed = append(listed, e)
	}
	return listed
}

// recordTurns records which members have transactions in the block that led to the state `now`. Every node sees the
// same blocks, so the turns continue when the proposer changes. The caller must hold mu.
func (p *pendingTable) recordTurns(txs []*ledger.Tx, now *committed) error {
	if len(p.groups) == 0 { // nobody is waiting, as during block sync
		return nil
	}
	for _, tx := range txs {
		if s := p.senders[tx.Sender]; s != nil {
			p.served[s.group.member] = now.height
			continue
		}
		member, err := now.memberOf(tx.Sender)
		if err != nil {
			return err
		}
		p.served[member] = now.height
	}
	return nil
}

// hasHeavierMember reports whether the pending transactions of any member exceed the given weight. It ignores
// the member given in the `besides` argument.
func (p *pendingTable) hasHeavierMember(weight uint64, besides crypto.Address) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for member, g := range p.groups {
		if g.weight > weight && member != besides {
			return true
		}
	}
	return false
}

// weights converts a transaction's signatures and legs to bytes. A transaction's weight is the largest
// fraction that it uses of any block limit (bytes, signatures or legs), scaled to bytes.
type weights struct {
	signature uint64 // weight of one signature
	leg       uint64 // weight of one leg
}

func weightsOf(params *ledger.Params) weights {
	return weights{
		signature: max(params.MaxBlockBytes/max(params.MaxBlockSignatures, 1), 1),
		leg:       params.MaxBlockBytes / max(params.MaxBlockLegs, 1),
	}
}

func (w weights) of(tx *ledger.Tx) uint64 {
	return max(uint64(len(tx.Raw)), uint64(tx.SignatureCount())*w.signature, uint64(tx.Legs())*w.leg)
}

// fairQueue iterates over the pending transactions in fair order.
type fairQueue struct {
	weights           // each turn credits an account with one signature's weight
	groups  groupHeap // members that have unlisted transactions
}

// memberQueue is the iteration state for one member.
type memberQueue struct {
	weight uint64        // total weight listed so far
	served ledger.Height // the member's last turn, or 0
	load   uint64        // weight of all its pending transactions
	first  uint64        // seq of the first transaction to be listed
	fresh  *list.Element // the first sender that has not had a turn, or nil
	round  []senderQueue // senders still due a turn in this round
	later  []senderQueue // senders due a turn in the next round
}

// senderQueue is the iteration state for one sender.
type senderQueue struct {
	next *list.Element // the sender's next pending transaction
	debt uint64        // weight listed in excess of the sender's credit
}

// fairQueue starts an iteration. The caller must hold mu for this call and for every
// step.
func (p *pendingTable) fairQueue(params *ledger.Params) *fairQueue {
	t := &fairQueue{weights: weightsOf(params), groups: make(groupHeap, 0, len(p.groups))}
	for _, g := range p.groups {
		fresh := g.senders.Front()
		first := fresh.Value.(*senderPending).arrived.Front().Value.(*pendingTx)
		t.groups = append(t.groups, &memberQueue{fresh: fresh, served: p.served[g.member], load: g.weight, first: first.seq})
	}
	heap.Init(&t.groups)
	return t
}

// next returns the next transaction. The queue must not be empty.
func (t *fairQueue) next() *pendingTx {
	g := t.groups[0]
	e := t.nextOf(g)
	g.weight += t.of(e.tx)
	if g.fresh == nil && len(g.round) == 0 && len(g.later) == 0 {
		heap.Pop(&t.groups)
	} else {
		heap.Fix(&t.groups, 0)
	}
	return e
}

// nextOf returns a member's next transaction. The member must have one.
func (t *fairQueue) nextOf(g *memberQueue) *pendingTx {
	for {
		s := g.nextSender()
		if s.debt -= min(s.debt, t.signature); s.debt > 0 {
			g.later = append(g.later, s)
			continue
		}
		e := s.next.Value.(*pendingTx)
		s.debt = t.of(e.tx)
		if s.next = s.next.Next(); s.next != nil {
			g.later = append(g.later, s)
		}
		return e
	}
}

// nextSender removes and returns the sender whose turn it is.
func (g *memberQueue) nextSender() (s senderQueue) {
	if g.fresh != nil {
		s.next = g.fresh.Value.(*senderPending).arrived.Front()
		g.fresh = g.fresh.Next()
		return s
	}
	if len(g.round) == 0 {
		g.round, g.later = g.later, nil
	}
	s, g.round = g.round[0], g.round[1:]
	return s
}

// groupHeap is a min-heap of members, ordered by the total weight of the transactions that the queue has
// returned for each member. Ties go to the member that has been absent from blocks for longest, then to the one with
// the least pending weight, and then to the earliest arrival.
type groupHeap []*memberQueue

func (h groupHeap) Len() int { return len(h) }
func (h groupHeap) Less(i, j int) bool {
	x, y := h[i], h[j]
	if x.weight != y.weight {
		return x.weight < y.weight
	}
	return cmp.Or(cmp.Compare(x.served, y.served), cmp.Compare(x.load, y.load), cmp.Compare(x.first, y.first)) < 0
}
func (h groupHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }

// Push implements heap.Interface.
func (h *groupHeap) Push(x any) { *h = append(*h, x.(*memberQueue)) }

// Pop implements heap.Interface.
func (h *groupHeap) Pop() any {
	last := len(*h) - 1
	g := (*h)[last]
	*h = (*h)[:last]
	return g
}
