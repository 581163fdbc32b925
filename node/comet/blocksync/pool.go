package blocksync

import (
	"crypto/sha256"
	"errors"
	"maps"
	"time"

	"github.com/cometbft/cometbft/p2p"
)

const (
	// window limits the heights that are requested ahead, and requestsPerPeer the requests that one peer has not answered.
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
	sources  map[p2p.ID]*source
	blocks   map[int64]*fetched
	// progressed is when a block was last executed, or a node first reported its blocks.
	progressed time.Time
}

// source is a node that has reported its blocks. Its latency and fault remain if it reconnects.
type source struct {
	id           p2p.ID
	peer         p2p.Peer // nil while disconnected
	base, height int64    // unverified

	asked   map[int64]time.Time // when each unanswered request was sent on this connection
	waiting time.Time           // the latest response, or the first request after all were answered
	latency time.Duration       // of the latest response

	received int64 // the connection's count of bytes when transferTime last read it
	credited int64 // the bytes received while requests were outstanding, since a block was last executed

	rejected *rejection // the source is ignored if this is not nil
}

// rejection describes a block that could not be verified.
type rejection struct {
	height int64
	sum    [sha256.Size]byte
	reason error
}

// fetched is an unverified block.
type fetched struct {
	*Block
	from    *source
	partial bool // the block exceeded the budget, and only its last commit is needed so far
}

func newPool(next int64, maxSize func() int64) *pool {
	return &pool{next: next, maxSize: maxSize, expected: maxSize(), sources: map[p2p.ID]*source{}, blocks: map[int64]*fetched{}}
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
	}
	s.base, s.height = base, height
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
			s.latency = max(s.latency, p.patience())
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
	s.waiting, s.latency = now, now.Sub(s.asked[height])
	delete(s.asked, height)
	switch size := int64(b.Size()); {
	case height < p.next || p.blocks[height] != nil || s.rejected != nil:
	case height == p.next && size > p.maxSize():
		p.reject(&fetched{Block: b, from: s}, height, errors.New("a block is larger than maxBlockBytes allows"))
	case height <= p.next+1 && size <= p.maxSize() || size <= p.spare():
		p.blocks[height] = &fetched{Block: b, from: s}
	case height == p.next+1: // its size may be valid, because the next block can raise maxBlockBytes
		short, _ := b.withoutBody() // the caller has decoded the head
		p.blocks[height] = &fetched{Block: short, from: s, partial: true}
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
func (p *pool) reject(b *fetched, height int64, reason error) {
	b.from.rejected = &rejection{height, sha256.Sum256(b.Encoded), reason}
	maps.DeleteFunc(p.blocks, func(_ int64, other *fetched) bool { return other.from == b.from })
}

// advance records that the next block has been executed. It returns the sources whose copy of that block was rejected.
func (p *pool) advance(size int, now time.Time) (suspects []*source) {
	for _, s := range p.sources {
		s.credited = 0
		if s.rejected != nil && s.rejected.height == p.next {
			suspects = append(suspects, s)
		}
	}
	delete(p.blocks, p.next)
	p.next = p.next + 1
	p.expected = int64(size)
	p.lastSize = int64(size)
	p.progressed = now
	if b := p.blocks[p.next]; b != nil && b.partial {
		delete(p.blocks, p.next)
	}
	return suspects
}

// end releases the blocks, and makes the pool discard late responses.
func (p *pool) end() {
	p.next += window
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
	var responsive []*source
	coming, patience := map[int64]bool{}, p.patience()
	for _, s := range p.sources {
		if s.peer != nil && s.rejected == nil && (len(s.asked) == 0 || now.Sub(s.waiting) < patience) {
			responsive = append(responsive, s)
			for height, asked := range s.asked {
				// A peer could answer the other requests, and withhold the blocks that are needed now.
				if height > p.next+1 || min(now.Sub(asked), now.Sub(p.progressed)) < patience {
					coming[height] = true
				}
			}
		}
	}
	spare := p.spare() - int64(len(coming))*p.expected
	for height := p.next; height < p.next+window && (height <= p.next+1 || spare >= p.expected); height++ {
		if p.blocks[height] != nil || coming[height] {
			continue
		}
		if s := quickest(responsive, height); s != nil && (len(s.asked) < requestsPerPeer || height <= p.next+1) && request(s.peer, height) {
			if len(s.asked) == 0 {
				s.waiting = now
			}
			s.asked[height] = now
			spare -= p.expected
		}
	}
}

// quickest returns the source that is likely to supply a block first, or nil. A peer that delays its responses is
// therefore used only if no other has the block.
func quickest(sources []*source, height int64) (best *source) {
	delay := func(s *source) time.Duration { return time.Duration(len(s.asked)+1) * (s.latency + time.Millisecond) }
	for _, s := range sources {
		if s.base <= height && height <= s.height && s.asked[height].IsZero() && (best == nil || delay(s) < delay(best)) {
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
