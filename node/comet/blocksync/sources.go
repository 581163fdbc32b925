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
	// A latency is forgotten once its source has not been asked for latencyLifetime times the pool's patience.
	latencyLifetime = 10
	// minHedgeDelay is the least time after which a request is repeated to a second source.
	minHedgeDelay = 250 * time.Millisecond
	// probeBeyond is the lead, in blocks, above which the node asks a source to prove its height.
	probeBeyond = 4
	// maxProbeDelay limits the interval between probes that prove nothing, as after a change of validators.
	maxProbeDelay = time.Minute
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
		if idle >= latencyLifetime*p.patience() && len(s.asked) == 0 {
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

// timeResponse records a source's response. While following, a source cannot hide its delays behind one quick response,
// or behind those to probes, which it can forge.
func (p *pool) timeResponse(s *source, height int64, now time.Time) {
	switch took := now.Sub(s.asked[height]); {
	case !p.following:
		s.waiting, s.latency = now, took
	case height != s.probed:
		s.waiting, s.latency = now, max(took, s.latency/8*7)
	}
}

// latency returns how long a source is likely to need for a block. While following, its unanswered requests count too.
func (p *pool) latency(s *source, now time.Time) time.Duration {
	if p.following && len(s.asked) > 0 {
		return max(s.latency, now.Sub(s.asked[s.oldestRequest()]))
	}
	return s.latency
}

// overdue reports whether a request should be repeated to a second source, which has the given latency. A source can delay
// every block by slightly less than the pool's patience, which does not matter in the first sync but would keep a node behind.
func (p *pool) overdue(age, latency time.Duration) bool {
	return p.following && age > minHedgeDelay+2*latency+p.patience()-basePatience
}

// probe requests the latest block of one source whose lead is mostly unproven, for the commit in that block. A node that
// executes blocks as fast as they arrive would otherwise have no proof that it is behind.
func (p *pool) probe(now time.Time, request func(peer p2p.Peer, height int64) bool) {
	proven := p.proven() - p.next
	for _, s := range p.responsive(now) {
		if s.proven >= s.probed-1 || s.height < p.next+probeBeyond {
			s.probeDelay = 0
		}
		lead, due := s.height-p.next, s.asked[s.probed].IsZero() && now.After(s.nextProbe)
		if due && lead > probeBeyond && proven < lead/2 && p.offers(s, s.height) && request(s.peer, s.height) {
			s.ask(s.height, now)
			s.probeDelay = min(max(2*s.probeDelay, p.patience()), maxProbeDelay)
			s.probed, s.nextProbe = s.height, now.Add(s.probeDelay)
			return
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
