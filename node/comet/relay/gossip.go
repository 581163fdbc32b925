package relay

import (
	"cmp"
	"sync/atomic"
	"time"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/p2p"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
)

const (
	// lateAfter is how long a height may take before all connections gossip. It exceeds the time for which a
	// proposer waits for transactions, and is half the default timeout for a proposal. SetProposeTimeout can shorten it.
	lateAfter = 500 * time.Millisecond
	// gossipFor is how long gossip continues after it was last needed, so that it does not restart for each block.
	gossipFor = 250 * time.Millisecond
)

// SetProposeTimeout makes gossip resume after half of the given timeout_propose, if that is less than the default of
// 500 ms. A proposal that was not pushed can then still arrive in time. The timeout must be positive.
func (r *Reactor) SetProposeTimeout(timeout time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lateAfter = min(lateAfter, timeout/2)
}

// late returns how long a height may take before all connections gossip. The caller must hold mu.
func (r *Reactor) late() time.Duration { return cmp.Or(r.lateAfter, lateAfter) }

// reviewInterval returns how often the need for gossip is checked between this validator's votes.
func (r *Reactor) reviewInterval() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return max(r.late()/5, retryInterval)
}

// progress is this node's position in consensus.
type progress struct {
	height   int64
	idle     bool      // the height's first round has not started
	since    time.Time // when the node reached the height or, unless it is idle, started the first round
	unpushed bool      // the latest block was not pushed, usually because it is too large
}

// step records a step of consensus. Steps can be reported out of order.
func (p *progress) step(height int64, step cstypes.RoundStepType, now time.Time) {
	idle := step == cstypes.RoundStepNewHeight
	if height > p.height || height == p.height && p.idle && !idle {
		p.height = height
		p.idle = idle
		p.since = now
	}
}

// needsGossip reports whether pushed messages are not enough for a meshed peer at the given height.
func (p *progress) needsGossip(peerHeight int64, now time.Time, late time.Duration) bool {
	switch {
	case peerHeight < p.height-1 || peerHeight > p.height+1:
		return true // one of the two nodes is catching up
	case p.idle && peerHeight >= p.height:
		return false
	}
	return p.unpushed || now.Sub(p.since) > late
}

func (r *Reactor) setUnpushed(unpushed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.progress.unpushed = unpushed
}

// session is a peer as CometBFT's gossip routines see it. They exit when the session ends.
type session struct {
	p2p.Peer
	ended atomic.Bool
}

// IsRunning implements p2p.Peer.
func (s *session) IsRunning() bool { return !s.ended.Load() && s.Peer.IsRunning() }

// review starts or stops gossip on each connection.
func (r *Reactor) review(now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, l := range r.links {
		if !r.peers.Meshed(id) || r.progress.needsGossip(l.state.GetHeight(), now, r.late()) {
			l.needed = now
		}
		switch wanted := now.Sub(l.needed) < gossipFor; {
		case wanted && l.gossip == nil:
			l.gossip = &session{Peer: l.peer}
			go r.startGossip(l.gossip) // it blocks if the connection is full
		case !wanted && l.gossip != nil:
			l.gossip.ended.Store(true)
			l.gossip = nil
		}
	}
}

// broadcaster is the switch as CometBFT's reactor sees it. It omits announcements that only gossip uses.
type broadcaster struct {
	p2p.Switcher
	reactor *Reactor
}

// TryBroadcast implements p2p.Switcher. The reactor uses it to announce each vote that it has received.
func (b broadcaster) TryBroadcast(e p2p.Envelope) {
	b.reactor.mu.Lock()
	defer b.reactor.mu.Unlock()
	for _, l := range b.reactor.links {
		if l.gossip != nil {
			l.peer.TrySend(e)
		}
	}
}

// BroadcastAsync implements p2p.Switcher. The reactor uses it to announce each step, and each block that has
// enough prevotes. Every peer learns the node's height and round.
func (b broadcaster) BroadcastAsync(e p2p.Envelope) {
	r := b.reactor
	r.mu.Lock()
	defer r.mu.Unlock()
	toAll := true
	if m, ok := e.Message.(*cmtcons.NewRoundStep); ok {
		step := cstypes.RoundStepType(m.Step)
		r.progress.step(m.Height, step, time.Now())
		toAll = step <= cstypes.RoundStepPropose
	}
	for _, l := range r.links {
		if (toAll || l.gossip != nil) && !l.peer.TrySend(e) {
			go l.peer.Send(e)
		}
	}
}
