package screen

import (
	"sync"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/types"
	"golang.org/x/time/rate"
)

// Consensus writes every vote, proposal and block part to the WAL, valid or not, and keeps every conflicting vote in
// memory until the next block. Each peer therefore has an allowance in each round, beyond which its messages are delayed.
// They are not discarded, because an honest peer sends a message only once on each connection.
const (
	// blocksPerRound is the allowance, in blocks of the largest size. A peer may send a proposal twice, and then
	// the decided block.
	blocksPerRound = 4
	// minMessageCost is the least that a message counts, in bytes. It limits the number of votes.
	minMessageCost = 8 << 10
	// pacedBytesPerSecond is the rate beyond the allowance: one block part or eight votes.
	pacedBytesPerSecond = rate.Limit(types.BlockPartSizeBytes)
)

// allowances holds each peer's allowance for the current round. Reconnecting does not renew it.
type allowances struct {
	mu     sync.Mutex // guards the fields below
	height int64
	round  int32
	byNode map[p2p.ID]*rate.Limiter
}

// RenewAllowances restores the allowances if consensus has reached another round. It is called for each added vote,
// because a node that catches up skips the other steps of a round.
func (s *Screen) RenewAllowances(height int64, round int32) {
	a := &s.allowances
	a.mu.Lock()
	defer a.mu.Unlock()
	if height != a.height || round != a.round {
		a.height, a.round = height, round
		clear(a.byNode)
	}
}

// charge deducts a message from a peer's allowance, and returns how long the message must wait.
func (s *Screen) charge(node p2p.ID, bytes int, now time.Time) time.Duration {
	a := &s.allowances
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.byNode[node] == nil {
		a.byNode[node] = rate.NewLimiter(pacedBytesPerSecond, int(blocksPerRound*s.MaxBlockSize()))
	}
	cost := min(max(bytes, minMessageCost), int(types.BlockPartSizeBytes)) // CometBFT rejects a larger part
	return a.byNode[node].ReserveN(now, cost).DelayFrom(now)
}

// pace waits until a peer's message may reach consensus, which also delays the peer's other messages. It returns false
// if the peer disconnects first.
func (s *Screen) pace(from p2p.Peer, bytes int) bool {
	delay := s.charge(from.ID(), bytes, time.Now())
	if delay == 0 {
		return true
	}
	s.warn("delaying a peer that sends too many consensus messages", s.o.Member(nil, from.ID()), "peer", string(from.ID()))
	select {
	case <-time.After(delay):
		return true
	case <-from.Quit():
		return false
	}
}
