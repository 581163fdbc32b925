package gossip

import (
	"bytes"
	"slices"
	"sync"

	"github.com/tallystick/tallystick/crypto"
)

const (
	// queueJobs limits the whole queue, and peerJobs and peerBytes limit one peer's share. A member's queued bytes
	// may not exceed the bytes still free in that share, so one flooding member gets at most half of the share.
	queueJobs = 8192
	peerJobs  = 512
	peerBytes = 16 << 20
	// fifoBytes is the largest backlog for which a peer's messages are processed in arrival order. It
	// represents tens of milliseconds of work. With a larger backlog, members are served round-robin.
	fifoBytes = 256 << 10
)

// job is either a received message or one member's transactions. A member's transactions are copied out of
// their message, so that the message can be freed.
type job struct {
	from    *peer
	message *Message // nil if txs is set
	txs     [][]byte
	size    int64
}

// flow is a FIFO queue of one peer's jobs that share a flowKey.
type flow struct {
	key   flowKey
	jobs  []job
	bytes int64 // total size of jobs
}

// flowKey identifies a member's flow. The zero value identifies the flow of whole messages.
type flowKey struct {
	sorted bool
	member crypto.Address
}

// queue holds the jobs of all peers. It serves peers round-robin, and likewise the flows of each peer, so
// that a flood cannot starve other peers or members.
type queue struct {
	jobs chan struct{} // one token per queued job

	mu   sync.Mutex
	ring []*peer // peers with queued jobs, in round-robin order; guarded by mu
}

func newQueue() *queue { return &queue{jobs: make(chan struct{}, queueJobs)} }

// put adds the job for a whole message. It returns false if the queue or the peer's share is full.
func (q *queue) put(from *peer, m *Message) (ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.add(job{from: from, message: m, size: int64(len(m.bytes))}, flowKey{})
}

// putSorted adds a member's transactions to its flow, and takes ownership of them.
func (q *queue) putSorted(from *peer, p memberTxs) (ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	key := flowKey{true, p.member}
	if l := from.flow(key); l != nil {
		if l.bytes+p.size > peerBytes-from.bytes.Load()-p.size {
			return false
		}
		if last := &l.jobs[len(l.jobs)-1]; last.size+p.size <= batchBytes && len(last.txs)+len(p.txs) <= maxTxs {
			last.txs, last.size = append(last.txs, p.txs...), last.size+p.size
			l.bytes += p.size
			from.bytes.Add(p.size)
			return true
		}
	}
	return q.add(job{from: from, txs: p.txs, size: p.size}, key)
}

// add adds a job to a flow. The caller must hold mu.
func (q *queue) add(j job, key flowKey) (ok bool) {
	p := j.from
	if p.queued.Load() >= peerJobs || p.bytes.Load()+j.size > peerBytes || len(q.jobs) == queueJobs {
		return false
	}
	p.queued.Add(1)
	p.bytes.Add(j.size)
	l := p.flow(key)
	if l == nil {
		l = &flow{key: key}
		if p.flows = append(p.flows, l); len(p.flows) == 1 {
			q.ring = append(q.ring, p)
		}
	}
	l.jobs, l.bytes = append(l.jobs, j), l.bytes+j.size
	q.jobs <- struct{}{} // never blocks: capacity was checked, and all senders hold mu
	return true
}

// flow returns the non-empty flow with a key, or nil. A peer has at most one flow per member, one for
// transactions without a member, and one for whole messages. The caller must hold queue.mu.
func (p *peer) flow(key flowKey) *flow {
	if i := slices.IndexFunc(p.flows, func(l *flow) bool { return l.key == key }); i >= 0 {
		return p.flows[i]
	}
	return nil
}

// take removes the next job. The caller must first receive a token from q.jobs, and must call q.release after
// processing the job.
func (q *queue) take() job {
	q.mu.Lock()
	defer q.mu.Unlock()
	p := q.ring[0]
	q.ring = q.ring[1:]
	l := p.flows[0]
	p.flows = p.flows[1:]
	j := l.jobs[0]
	l.bytes -= j.size
	if l.jobs = l.jobs[1:]; len(l.jobs) > 0 {
		p.flows = append(p.flows, l)
	}
	if len(p.flows) > 0 {
		q.ring = append(q.ring, p)
	}
	return j
}

// release returns a finished job's capacity to its peer.
func (*queue) release(j job) {
	j.from.queued.Add(-1)
	j.from.bytes.Add(-j.size)
}

// memberTxs is one member's transactions from a message.
type memberTxs struct {
	member crypto.Address
	txs    [][]byte
	size   int64
}

// splitByMember copies a message's transactions and groups them by member. The member is unverified, and
// only affects scheduling.
func splitByMember(m *Message, member func(raw []byte) crypto.Address) (parts []memberTxs) {
	for _, raw := range m.txs {
		key := member(raw)
		i := slices.IndexFunc(parts, func(p memberTxs) bool { return p.member == key })
		if i < 0 {
			i, parts = len(parts), append(parts, memberTxs{member: key})
		}
		parts[i].txs = append(parts[i].txs, bytes.Clone(raw))
		parts[i].size += int64(txSize(raw))
	}
	return parts
}
