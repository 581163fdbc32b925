package blocksync

import (
	"time"

	"github.com/cometbft/cometbft/p2p"
)

// With requestsPerPeer, round trips limit the rate of small blocks from a distant peer. The first sync therefore requests a
// run of consecutive small blocks from one preferred source.
//
// A request cannot be cancelled, and the blocks of a run may turn out to be large. The node must never need a block that is
// queued behind them, because creditedBlocks does not cover that wait. A source therefore gets more than requestsPerPeer
// only if it supplies every earlier block too, and only one source does so at a time.

const (
	// runWindow replaces window and requestsPerPeer for a run. It must leave room in the queuedTasks of every release.
	runWindow = 128
	// smallBlockBytes is the greatest mean size for a run, which a slow link then carries within basePatience.
	smallBlockBytes = 4 << 10
	// meanOverBlocks is roughly how many of the latest blocks determine the mean size.
	meanOverBlocks = 32
	// maxRunLatency is the latency at which a source no longer qualifies for a run.
	maxRunLatency = basePatience / 4
	// assumedLatency limits an outdated latency, so that a slow run does not keep the node from trying other sources.
	assumedLatency = 100 * time.Millisecond
)

// horizon returns the first height that is too far ahead to keep.
func (p *pool) horizon() int64 {
	if p.following {
		return p.next + window
	}
	return p.next + runWindow
}

// owesRun reports whether a source still owes a block from when it had more than requestsPerPeer requests.
func (p *pool) owesRun(s *source) bool {
	return !p.following && s != nil && s == p.preferred && len(s.asked) > 0 && !s.asked[s.oldestRequest()].After(p.exceeded)
}

// runIsLate reports whether other sources should be asked for a source's run. Its answers could otherwise each take
// almost the pool's patience.
func (p *pool) runIsLate(s *source, now time.Time) bool {
	return p.owesRun(s) && now.Sub(s.asked[s.oldestRequest()]) >= basePatience
}

// runLatency returns a source's latency, counting its unanswered requests, and whether the source qualifies for a run.
func (p *pool) runLatency(s *source, now time.Time) (latency time.Duration, qualifies bool) {
	if s.peer == nil || s.rejected != nil || s.base > p.next || s.height < p.next+runWindow {
		return 0, false
	}
	if latency = s.latency; len(s.asked) > 0 {
		latency = max(latency, now.Sub(s.asked[s.oldestRequest()]))
	} else if now.Sub(s.waiting) >= latencyLifetime*basePatience {
		latency = min(latency, assumedLatency)
	}
	return latency, latency < maxRunLatency
}

// runSource returns the source for a run, or nil if the requests must be spread over all sources. The preferred source
// changes only if another is twice as quick, because the new one must wait for the blocks that were already requested.
func (p *pool) runSource(now time.Time) (best *source) {
	if p.following || p.meanSize > smallBlockBytes || p.spare() < runWindow*p.expected {
		return nil
	}
	var least time.Duration
	for _, s := range p.sources {
		latency, qualifies := p.runLatency(s, now)
		if s == p.preferred {
			latency /= 2
		}
		if qualifies && (best == nil || latency < least) {
			best, least = s, latency
		}
	}
	if best != p.preferred && p.owesRun(p.preferred) {
		return nil
	}
	p.preferred = best
	return best
}

// requestRun asks a source for the missing blocks, except those for which another source was asked recently.
func (p *pool) requestRun(s *source, now time.Time, request func(peer p2p.Peer, height int64) bool) {
	limit := runWindow
	for height := p.next; height < p.horizon() && len(s.asked) < limit; height++ {
		switch b := p.blocks[height]; {
		case b != nil && b.from == s || !s.asked[height].IsZero():
		case b != nil || p.askedSince(height, now.Add(-maxRunLatency)):
			limit = requestsPerPeer
		case !request(s.peer, height):
			return
		default:
			if s.ask(height, now); len(s.asked) > requestsPerPeer {
				p.exceeded = now
			}
		}
	}
}

// askedSince reports whether any source has an unanswered request for a block that is newer than the given time.
func (p *pool) askedSince(height int64, since time.Time) bool {
	for _, s := range p.sources {
		if s.asked[height].After(since) {
			return true
		}
	}
	return false
}
