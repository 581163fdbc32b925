package relay

import (
	"context"
	"fmt"
	"time"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/p2p"
)

const (
	announceInterval = time.Second
	// maxAnnounceDelay limits the delay between equal announcements, which doubles while they have no effect.
	maxAnnounceDelay = 30 * time.Second
)

// announce sends peers the votes that gossip omits, until ctx ends. It waits for the consensus lock only while a height
// is late.
func (r *Reactor) announce(ctx context.Context) {
	var decision backoff[string]
	for tick := time.Tick(announceInterval); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
		now := time.Now()
		if !r.isLate(now) {
			continue
		}
		rs := r.consensus.GetRoundState()
		if rs.Step != cstypes.RoundStepCommit || rs.ProposalBlockParts == nil {
			r.announceRound(rs, now)
			r.announceLock(rs, now)
			continue
		}
		received := fmt.Sprint(rs.Height, rs.ProposalBlockParts.BitArray())
		if stalled := received == decision.subject; decision.due(received, now) && stalled {
			r.announceDecision(rs)
		}
	}
}

func (r *Reactor) isLate(now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.progress.idle && now.Sub(r.progress.since) > lateAfter
}

// backoff spaces the announcements of one subject.
type backoff[T comparable] struct {
	subject     T
	since, next time.Time
}

// due reports whether to announce a subject now. A new subject is due at once.
func (b *backoff[T]) due(subject T, now time.Time) bool {
	if subject != b.subject {
		b.subject, b.since = subject, now
	} else if now.Before(b.next) {
		return false
	}
	b.next = now.Add(min(now.Sub(b.since), maxAnnounceDelay))
	return true
}

// sendAll waits while the connection is full, and gives up at the first timeout.
func sendAll(peer p2p.Peer, messages []p2p.Envelope) {
	for _, m := range messages {
		if !peer.Send(m) {
			return
		}
	}
}
