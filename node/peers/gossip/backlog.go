package gossip

import (
	"cmp"
	"maps"
	"slices"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/crypto"
)

// window is the number of pending transactions that are scanned to fill a message. It limits a scan to about
// 0.1 ms. One member's flood cannot keep other members' transactions outside the window for long. If the
// flood's transactions are small, a full window of them is sent quickly. If they are large, the quotas keep
// them from filling a window.
const window = 8192

// backlog is the send state of a congested peer. Members are served round-robin, because in arrival order
// one member's flood would delay all others.
type backlog struct {
	sentEarly map[uint64]bool           // sequence numbers above peer.sent that were already sent
	rounds    uint64                    // number of messages sent
	served    map[crypto.Address]uint64 // the round in which each member was last served
}

func newBacklog() *backlog {
	return &backlog{sentEarly: map[uint64]bool{}, served: map[crypto.Address]uint64{}}
}

// memberBacklog is one member's transactions that have not been sent to a peer.
type memberBacklog struct {
	member crypto.Address
	txs    []app.Waiting
	bytes  int
}

// catchUp sends one message of clients' transactions, divided between members. It discards the backlog once
// all of the clients' transactions have been sent.
func (p *peer) catchUp(pool Pool) progress {
	chosen := p.backlog.choose(p.backlog.byMember(pool, p.sent))
	if len(chosen) > 0 {
		txs := make([][]byte, len(chosen))
		for i := range chosen {
			txs[i] = chosen[i].Tx.Raw
		}
		if !p.try(newTxs(txs)) {
			return busy
		}
		p.backlog.markSent(chosen)
	}
	last := true
	p.sent = pool.WaitingAfter(p.sent, func(w app.Waiting) bool {
		last = w.Peer != "" || p.backlog.sentEarly[w.Seq]
		delete(p.backlog.sentEarly, w.Seq)
		return last
	})
	if last {
		p.backlog = nil
	} else {
		p.backlog.forget(p.sent)
	}
	if len(chosen) > 0 {
		return sent
	}
	return idle
}

// byMember returns the unsent transactions after a sequence number, grouped by member. Each group is in
// arrival order and holds at most one message's worth.
func (b *backlog) byMember(pool Pool, after uint64) (shares []*memberBacklog) {
	members, seen := map[crypto.Address]*memberBacklog{}, 0
	pool.WaitingAfter(after, func(w app.Waiting) bool {
		if seen++; w.Peer != "" || b.sentEarly[w.Seq] {
			return seen < window
		}
		s := members[w.Member]
		if s == nil {
			s = &memberBacklog{member: w.Member}
			members[w.Member], shares = s, append(shares, s)
		}
		if s.bytes < batchBytes {
			s.txs, s.bytes = append(s.txs, w), s.bytes+txSize(w.Tx.Raw)
		}
		return seen < window
	})
	return shares
}

// choose fills a message. Each member gets an equal share, starting with the least recently served. A
// second pass fills the remaining space.
func (b *backlog) choose(shares []*memberBacklog) (chosen []app.Waiting) {
	slices.SortStableFunc(shares, func(x, y *memberBacklog) int { return cmp.Compare(b.served[x.member], b.served[y.member]) })
	size := 0
	for _, part := range []int{batchBytes / max(len(shares), 1), batchBytes} {
		for _, s := range shares {
			for given := 0; len(s.txs) > 0; s.txs = s.txs[1:] {
				txBytes := txSize(s.txs[0].Tx.Raw)
				if given > 0 && given+txBytes > part || len(chosen) > 0 && size+txBytes > batchBytes || len(chosen) == maxTxs {
					break
				}
				chosen = append(chosen, s.txs[0])
				given = given + txBytes
				size = size + txBytes
			}
		}
	}
	return chosen
}

// markSent records that the chosen transactions were sent.
func (b *backlog) markSent(chosen []app.Waiting) {
	b.rounds++
	for i := range chosen {
		b.sentEarly[chosen[i].Seq], b.served[chosen[i].Member] = true, b.rounds
	}
}

// forget shrinks sentEarly once it has grown large, by removing the entries that the send cursor has passed.
func (b *backlog) forget(sent uint64) {
	if len(b.sentEarly) > 2*window {
		maps.DeleteFunc(b.sentEarly, func(seq uint64, _ bool) bool { return seq <= sent })
	}
}
