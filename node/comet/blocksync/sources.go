package blocksync

import (
	"maps"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/types"
)

// This file has the rules for sources that the pool adds while it follows the chain. That lasts for months, so no verdict on
// a source is permanent, and a faulty source has many attempts.

const (
	// A source whose block was rejected is ignored for firstPenalty. Each further rejection doubles that, up to maxPenalty.
	firstPenalty = 10 * time.Second
	maxPenalty   = time.Hour
	// latencyLifetime is how long a measured latency counts against a source that has not been asked since.
	latencyLifetime = 10 * time.Second
	// minHedgeDelay is the least time after which a request is repeated to a second source.
	minHedgeDelay = 250 * time.Millisecond
	// probeBeyond is the lead, in blocks, above which the node asks a source to prove its height.
	probeBeyond = 4
)

// moveTo discards the blocks below a height, which consensus has committed. It returns the rejected copies of those blocks.
func (p *pool) moveTo(next int64, now time.Time) (suspects []*rejection) {
	if next <= p.next {
		return nil
	}
	for _, s := range p.sources {
		if r := s.rejected; r != nil && p.next <= r.height && r.height < next {
			suspects = append(suspects, r)
		}
	}
	p.next, p.progressed = next, now
	maps.DeleteFunc(p.blocks, func(height int64, b *fetched) bool { return height < next || height == next && b.partial })
	return suspects
}

// rehabilitate ends the penalties that have expired, and forgets outdated latencies.
func (p *pool) rehabilitate(now time.Time) {
	for _, s := range p.sources {
		idle := now.Sub(s.waiting)
		if idle >= s.penalty {
			s.rejected = nil
		}
		if idle >= latencyLifetime && len(s.asked) == 0 {
			s.latency = 0
		}
	}
}

// offers reports whether a source may be asked for a block.
//
// While following, a source must be two blocks ahead, so one peer's false height causes no requests to the others. The
// block that it owed when its connection ended may have exceeded the message limit. The limit covers that block once
// consensus has committed the one before it, which can raise maxBlockBytes.
func (p *pool) offers(s *source, height int64) bool {
	if p.following && (s.height <= p.next || p.next < s.interrupted && s.interrupted <= height) {
		return false
	}
	return s.base <= height && height <= s.height && s.asked[height].IsZero() && len(s.asked) < window
}

// overdue reports whether a request of the given age should be repeated to another source. A source can delay every block
// by slightly less than the pool's patience, which does not matter in the first sync but would keep a node behind.
func (p *pool) overdue(age time.Duration, other *source) bool {
	return p.following && age > minHedgeDelay+2*other.latency+p.patience()-basePatience
}

// probe requests the latest block of each source whose lead is mostly unproven, for the commit in that block. A node that
// executes blocks as fast as they arrive would otherwise have no proof that it is behind.
func (p *pool) probe(now time.Time, request func(peer p2p.Peer, height int64) bool) {
	proven := p.proven() - p.next
	for _, s := range p.responsive(now) {
		lead := s.height - p.next
		if lead > probeBeyond && proven < lead/2 && s.asked[s.probed].IsZero() && p.offers(s, s.height) && request(s.peer, s.height) {
			s.ask(s.height, now)
			s.probed = s.height
		}
	}
}

// noteCommit keeps the last commit of a block that a peer has sent, if it could prove a greater height.
func (p *pool) noteCommit(peer p2p.Peer, commit *types.Commit) {
	if s := p.sourceOf(peer); p.following && s != nil && (s.commit == nil || commit.Height > s.commit.Height) {
		s.commit = commit
	}
}

// takeCommits removes the unverified commits, and returns those that are worth verifying.
func (p *pool) takeCommits() map[*source]*types.Commit {
	commits, known := map[*source]*types.Commit{}, max(p.proven(), p.next)
	for _, s := range p.sources {
		if s.commit != nil && s.commit.Height > known {
			commits[s] = s.commit
		}
		s.commit = nil
	}
	return commits
}

// proven returns the greatest proven height. It ignores disconnected and rejected sources, which may have an abandoned history.
func (p *pool) proven() (height int64) {
	for _, s := range p.sources {
		if s.peer != nil && s.rejected == nil {
			height = max(height, s.proven)
		}
	}
	return height
}
