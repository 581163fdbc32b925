package blocksync

import (
	"crypto/sha256"
	"errors"
	"maps"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/types"
)

const (
	// window limits the heights that are requested ahead, and requestsPerPeer the requests that one peer has not answered.
	// The first sync exceeds both for small blocks from a single peer (runs.go).
	window          = 64
	requestsPerPeer = 20
	// budgetBlocks limits the bytes of unverified blocks, in blocks of the largest size. The next two blocks are extra.
	budgetBlocks = 4
	// A peer is slow if it sends no requested block for basePatience, plus the time for a block at slowBytesPerSecond.
	basePatience       = 2 * time.Second
	slowBytesPerSecond = 256 << 10
	// slowestBytesPerSecond is the least traffic, from all peers together, that counts as a working link.
	slowestBytesPerSecond = 192 << 10
	// Until the next block is executed, a peer's traffic earns time for at most creditedBlocks blocks of the largest size.
	// The next two blocks can be queued behind all its other responses.
	creditedBlocks = requestsPerPeer + 2
)

// pool decides which blocks to request from which peers, and holds them until they are verified. It reads no clock.
type pool struct {
	next     int64 // the height of the next block to execute
	maxSize  func() int64
	expected int64 // the likely size of the coming blocks
	lastSize int64 // of the latest executed block
	meanSize int64 // of the latest executed blocks, as a moving average
	sources  map[p2p.ID]*source
	blocks   map[int64]*fetched
	// progressed is when a block was last executed, or a node first reported its blocks.
	progressed time.Time
	following  bool // consensus is running, and the rules of sources.go apply
}

// source is a node that has reported its blocks. Its latency and fault remain if it reconnects.
type source struct {
	id           p2p.ID
	peer         p2p.Peer // nil while disconnected
	base, height int64    // unverified

	asked   map[int64]time.Time // when each unanswered request was sent on this connection
	waiting time.Time           // the latest response, or the first request after all were answered
	latency time.Duration       // of the latest response

	owesStatus bool // a status request is unanswered

	received int64 // the connection's count of bytes when transferTime last read it
	credited int64 // the bytes received while requests were outstanding, since a block was last executed

	rejected *rejection    // the source is ignored if this is not nil
	penalty  time.Duration // how long the latest rejection lasts while following

	// These fields matter only while following.
	interrupted int64 // the block that the source was sending when its last connection ended
	probed      int64 // the latest block that was requested only for its commit
	nextProbe   time.Time
	probeDelay  time.Duration // doubles while probes prove nothing
	commit      *types.Commit // the highest unverified commit that the source has sent, or nil
	proven      int64         // the height of its highest verified commit
}

// ask records a request.
func (s *source) ask(height int64, now time.Time) {
	if len(s.asked) == 0 {
		s.waiting = now
	}
	s.asked[height] = now
}

// oldestRequest returns the height that an honest source answers next, or 0.
func (s *source) oldestRequest() (oldest int64) {
	for height, at := range s.asked {
		if oldest == 0 || at.Before(s.asked[oldest]) || at.Equal(s.asked[oldest]) && height < oldest {
			oldest = height
		}
	}
	return oldest
}

// rejection describes a block that could not be verified.
type rejection struct {
	from   *source
	height int64
	sum    [sha256.Size]byte
	reason error
}

// fetched is an unverified block.
type fetched struct {
	*Block
	height  int64
	from    *source
	partial bool // the block exceeded the budget, and only its last commit is needed so far
}

func newPool(next int64, maxSize func() int64) *pool {
	return &pool{
		next: next, maxSize: maxSize, expected: maxSize(), meanSize: maxSize(),
		sources: map[p2p.ID]*source{}, blocks: map[int64]*fetched{},
	}
}

// claim records the blocks that a peer reports.
func (p *pool) claim(peer p2p.Peer, base, height int64, now time.Time) {
	if !peer.IsRunning() {
		return
	}
	s := p.sources[peer.ID()]
	if s == nil {
		s = &source{id: peer.ID()}
		p.sources[s.id], p.progressed = s, now
	}
	if s.peer != peer {
		p.disconnect(s.peer)
		s.peer = peer
		s.asked = map[int64]time.Time{}
		s.received = 0
		s.commit, s.proven = nil, 0
	}
	s.base, s.height, s.owesStatus = base, height, false
}

// askStatus requests the sources' ranges of blocks. It does not repeat a request that is queued behind blocks: on a slow
// link, the repetitions would fill the peer's queue, and the peer would drop requests for blocks.
func (p *pool) askStatus(request func(peer p2p.Peer) bool) {
	for _, s := range p.sources {
		if queued := s.owesStatus && len(s.asked) > 0; s.peer != nil && !queued {
			s.owesStatus = request(s.peer)
		}
	}
}

// sourceOf returns the source of a connection, or nil.
func (p *pool) sourceOf(peer p2p.Peer) *source {
	if peer == nil {
		return nil
	}
	if s := p.sources[peer.ID()]; s != nil && s.peer == peer {
		return s
	}
	return nil
}

func (p *pool) disconnect(peer p2p.Peer) {
	if s := p.sourceOf(peer); s != nil {
		if len(s.asked) > 0 {
			s.latency, s.interrupted = max(s.latency, p.patience()), s.oldestRequest()
		}
		s.peer, s.asked = nil, nil
	}
}

// lacks records that a peer does not have a requested block. The peer is not asked again until its next status.
func (p *pool) lacks(peer p2p.Peer, height int64) {
	if s := p.sourceOf(peer); s != nil && !s.asked[height].IsZero() {
		delete(s.asked, height)
		s.base, s.latency = max(s.base, height+1), max(s.latency, p.patience())
	}
}

// add keeps a block if it is still needed and within the budget. It returns false if the block was not requested.
func (p *pool) add(peer p2p.Peer, height int64, b *Block, now time.Time) bool {
	s := p.sourceOf(peer)
	if s == nil || s.asked[height].IsZero() {
		return false
	}
	// A run replaces other copies. If one of them proved false, a new request would be queued behind the run.
	redundant := p.blocks[height] != nil && !p.owesRun(s)
	p.timeResponse(s, height, now)
	delete(s.asked, height)
	switch size := int64(b.Size()); {
	case height < p.next || height >= p.horizon() || redundant || s.rejected != nil:
	case height == p.next && size > p.maxSize():
		p.reject(&fetched{Block: b, height: height, from: s}, errors.New("a block is larger than maxBlockBytes allows"))
	case height <= p.next+1 && size <= p.maxSize() || size <= p.spare():
		p.blocks[height] = &fetched{Block: b, height: height, from: s}
	case height == p.next+1: // its size may be valid, because the next block can raise maxBlockBytes
		short, _ := b.withoutBody() // the caller has decoded the head
		p.blocks[height] = &fetched{Block: short, height: height, from: s, partial: true}
	default:
		p.expected = max(p.expected, size)
	}
	return true
}

// spare returns the bytes that the budget still allows.
func (p *pool) spare() int64 {
	spare := budgetBlocks * p.maxSize()
	for _, b := range p.blocks {
		spare -= int64(b.Size())
	}
	return spare
}

// reject discards the blocks of a block's source, and requests no more from it.
func (p *pool) reject(b *fetched, reason error) {
	b.from.rejected = &rejection{b.from, b.height, sha256.Sum256(b.Encoded), reason}
	b.from.penalty = min(max(2*b.from.penalty, firstPenalty), maxPenalty)
	b.from.proven = 0
	maps.DeleteFunc(p.blocks, func(_ int64, other *fetched) bool { return other.from == b.from })
}

// advance records that the next block has been executed. It returns the rejected copies of that block.
func (p *pool) advance(size int, now time.Time) (suspects []*rejection) {
	for _, s := range p.sources {
		s.credited = 0
	}
	p.expected = int64(size)
	p.lastSize = int64(size)
	p.meanSize += (int64(size) - p.meanSize) / meanOverBlocks
	return p.moveTo(p.next+1, now)
}

// end releases the blocks, and makes the pool discard late responses.
func (p *pool) end() {
	p.next += runWindow
	clear(p.blocks)
}

func (p *pool) patience() time.Duration {
	return basePatience + time.Duration(p.lastSize)*time.Second/slowBytesPerSecond
}

// transferTime returns the time that a slow link needs for the bytes that have arrived since a block was last executed. A
// block's size is unknown until it is complete, so this counts all traffic of the peers that owe a block, up to a limit.
func (p *pool) transferTime() (total time.Duration) {
	for _, s := range p.sources {
		if s.peer != nil {
			before := s.received
			if s.received = s.peer.Status().RecvMonitor.Bytes; len(s.asked) > 0 && s.rejected == nil {
				s.credited = min(s.credited+s.received-before, creditedBlocks*p.maxSize())
			}
		}
		total += time.Duration(s.credited) * time.Second / slowestBytesPerSecond
	}
	return total
}

// schedule requests the missing blocks that no responsive peer has been asked for. The `request` function reports whether
// it has sent a request.
func (p *pool) schedule(now time.Time, request func(peer p2p.Peer, height int64) bool) {
	if s := p.runSource(); s != nil {
		p.requestRun(s, now, request)
		return
	}
	responsive, patience := p.responsive(now), p.patience()
	coming := map[int64][]time.Time{} // when each height was requested
	latencies := map[*source]time.Duration{}
	for _, s := range responsive {
		latencies[s] = p.latency(s, now)
		for height, asked := range s.asked {
			// A peer could answer the other requests, and withhold the blocks that are needed now.
			withheld := height <= p.next+1 && min(now.Sub(asked), now.Sub(p.progressed)) >= patience
			if height >= p.next && p.blocks[height] == nil && !withheld {
				coming[height] = append(coming[height], asked)
			}
		}
	}
	spare := p.spare() - int64(len(coming))*p.expected
	for height := p.next; height < p.next+window; height++ {
		asked, isComing := coming[height]
		urgent := height <= p.next+1
		if p.blocks[height] != nil || len(asked) > 1 || !isComing && !urgent && spare < p.expected {
			continue
		}
		s := p.quickest(latencies, height)
		if s == nil || isComing && !p.overdue(now.Sub(asked[0]), latencies[s]) || len(s.asked) >= requestsPerPeer && !urgent || !request(s.peer, height) {
			continue
		}
		if s.ask(height, now); !isComing {
			spare -= p.expected
		}
	}
}

// responsive returns the sources that have not been rejected, and have not kept the pool waiting.
func (p *pool) responsive(now time.Time) (sources []*source) {
	for _, s := range p.sources {
		late := len(s.asked) > 0 && now.Sub(s.waiting) >= p.patience() || p.runIsLate(s, now)
		if s.peer != nil && s.rejected == nil && !late {
			sources = append(sources, s)
		}
	}
	return sources
}

// quickest returns the source that is likely to supply a block first, or nil. A peer that delays its responses is
// therefore used only if no other has the block.
func (p *pool) quickest(latencies map[*source]time.Duration, height int64) (best *source) {
	delay := func(s *source) time.Duration {
		return time.Duration(len(s.asked)+1) * (latencies[s] + time.Millisecond)
	}
	for s := range latencies {
		if p.offers(s, height) && (best == nil || delay(s) < delay(best)) {
			best = s
		}
	}
	return best
}

// survey sorts the connected sources by their claims. Consensus fetches the last two blocks, so a source that has no more
// than those is level. A source that lags behind this node, or has pruned the next block, is neither ahead nor level.
func (p *pool) survey() (connected, ahead int, level []p2p.ID) {
	for _, s := range p.sources {
		if s.peer == nil {
			continue
		}
		connected++
		switch {
		case s.height < p.next-2:
		case s.height <= p.next+1:
			level = append(level, s.id)
		case s.base <= p.next:
			ahead++
		}
	}
	return connected, ahead, level
}
