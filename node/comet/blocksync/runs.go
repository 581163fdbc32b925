package blocksync

import (
	"time"

	"github.com/cometbft/cometbft/p2p"
)

// With requestsPerPeer, round trips limit the rate of small blocks from a distant peer. If only one source has the blocks, the
// first sync therefore requests a longer run from it. Several sources fill the ordinary window between them, and a run would
// leave all but one idle.
//
// A request cannot be cancelled, and the blocks of a run may turn out to be large. Those that exceed the budget are then
// fetched again after the run. The rules in this file keep other sources from causing such a wait.

const (
	// runWindow replaces window and requestsPerPeer for a run. It must leave room in the queuedTasks of every release.
	runWindow = 128
	// smallBlockBytes is the greatest mean size for a run, which a slow link then carries within basePatience.
	smallBlockBytes = 4 << 10
	// meanOverBlocks is roughly how many of the latest blocks determine the mean size.
	meanOverBlocks = 32
)

// runSource returns the source for a run, or nil if the ordinary limits apply.
func (p *pool) runSource() (only *source) {
	if p.following || p.meanSize > smallBlockBytes || p.spare() < runWindow*p.expected {
		return nil
	}
	for _, s := range p.sources {
		hasNext := s.base <= p.next && p.next <= s.height
		if s.peer == nil || s.rejected != nil || !hasNext && len(s.asked) == 0 {
			continue
		}
		if only != nil || !hasNext {
			return nil
		}
		only = s
	}
	for _, b := range p.blocks {
		if b.from != only { // if the block proved false, its new request would be queued behind the run
			return nil
		}
	}
	return only
}

// requestRun asks a source for all missing blocks up to the horizon.
func (p *pool) requestRun(s *source, now time.Time, request func(peer p2p.Peer, height int64) bool) {
	for height := p.next; height < p.horizon() && height <= s.height && len(s.asked) < runWindow; height++ {
		if p.blocks[height] != nil || !s.asked[height].IsZero() {
			continue
		}
		if !request(s.peer, height) {
			return
		}
		s.ask(height, now)
	}
}

// horizon returns the first height that is too far ahead to keep.
func (p *pool) horizon() int64 {
	if p.following {
		return p.next + window
	}
	return p.next + runWindow
}

// owesRun reports whether a source owes more blocks than the time that its traffic can earn allows for.
func (p *pool) owesRun(s *source) bool { return !p.following && len(s.asked) > creditedBlocks }

// runIsLate reports whether a source that has connected since a run began should be asked for its blocks. Each answer could
// otherwise take almost the pool's patience.
func (p *pool) runIsLate(s *source, now time.Time) bool {
	return p.owesRun(s) && now.Sub(s.asked[s.oldestRequest()]) >= basePatience
}
