package screen

import (
	"sync"
	"time"

	"github.com/cometbft/cometbft/p2p"
)

// Block sync continues while any peer claims a greater height, for more than 30 seconds without a block. A restarted
// validator cannot vote meanwhile. This file withdraws the claims of a minority that supplies no blocks. If such a claim
// was true after all, the node still catches up through consensus, but more slowly.
const (
	// firstRequestAfter is how long CometBFT waits for peers before it requests any block.
	firstRequestAfter = 3 * time.Second
	// stalledAfter is how long block sync may add no block before the claims are compared.
	stalledAfter = 2 * time.Second
	// reviewInterval is how often the progress of block sync is checked.
	reviewInterval = 250 * time.Millisecond
)

// claim is the height that a peer last reported.
type claim struct {
	peer      p2p.Peer
	member    string
	height    int64
	withdrawn bool // block sync no longer uses the peer
}

// claims holds the peers' claims during block sync. Reconnecting does not restore a withdrawn claim.
type claims struct {
	mu     sync.Mutex // also held while block sync is told of a claim or its withdrawal, which keeps both in order
	byNode map[p2p.ID]claim
}

// receiveClaim passes a peer's status to block sync, unless the peer's claim has been withdrawn.
func (r *syncReactor) receiveClaim(e p2p.Envelope, height int64) {
	member := r.screen.o.Member(nil, e.Src.ID())
	r.claims.mu.Lock()
	defer r.claims.mu.Unlock()
	withdrawn := r.claims.byNode[e.Src.ID()].withdrawn
	r.claims.byNode[e.Src.ID()] = claim{e.Src, member, height, withdrawn}
	// Block sync never ends without a peer, so a claim that needs no more blocks always passes.
	if !withdrawn || !isAhead(height, r.height()) {
		r.Reactor.Receive(e)
	}
}

// isAhead reports whether a claimed height keeps a node in block sync, which leaves the last two blocks to consensus.
func isAhead(claimed, own int64) bool { return claimed > own+2 }

// watchClaims withdraws claims whenever block sync stalls, until block sync ends.
func (r *syncReactor) watchClaims() {
	height, progressed := r.height(), time.Now().Add(firstRequestAfter)
	for tick := time.Tick(reviewInterval); r.IsRunning() && r.syncing(); {
		now := <-tick
		if latest := r.height(); latest > height {
			height, progressed = latest, now
		} else if now.Sub(progressed) >= stalledAfter {
			r.withdrawMinority(height)
		}
	}
}

// withdrawMinority removes the peers that claim to be ahead from block sync, if more members are connected that do not.
// Otherwise it accepts those peers' next claims again.
func (r *syncReactor) withdrawMinority(own int64) {
	r.claims.mu.Lock()
	defer r.claims.mu.Unlock()
	ahead, level := map[string]bool{}, map[string]bool{}
	for _, c := range r.claims.byNode {
		switch {
		case !c.peer.IsRunning():
		case isAhead(c.height, own):
			ahead[c.member] = true
		default:
			level[c.member] = true
		}
	}
	for id, c := range r.claims.byNode {
		withdrawn := len(level) > len(ahead) && isAhead(c.height, own)
		if withdrawn && !c.withdrawn {
			r.Reactor.RemovePeer(c.peer, nil)
			r.screen.warn("block sync ignores a peer that claims more blocks than the other members have, but supplies none", c.member, "peer", string(id), "claimed", c.height)
		}
		c.withdrawn = withdrawn
		r.claims.byNode[id] = c
	}
}
