package blocksync

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/p2p/conn"
)

const (
	fullBlock      = 4 << 20 // the default maxBlockBytes
	defaultMaxSize = 7 << 20
	linkRate       = 230_000 // usable bytes per second on a 2 Mbit/s link
)

// Status implements p2p.Peer.
func (p *simulatedPeer) Status() (s conn.ConnectionStatus) {
	s.RecvMonitor.Bytes = p.sent
	return s
}

// slowRun returns the state of a block sync whose latest block has the timestamp now. With an older block, a stalled sync
// would take longer to time out.
func slowRun(now time.Time) *run {
	s := &run{Reactor: &Reactor{pool: newPool(1, func() int64 { return defaultMaxSize })}, started: now}
	s.state.LastBlockTime, s.o.HaveThird = now, func([]p2p.ID) bool { return false }
	return s
}

func recordRequest(to p2p.Peer, height int64) bool {
	peer := to.(*simulatedPeer)
	peer.requests = append(peer.requests, height)
	return true
}

// syncOverSlowLink fetches blocks from peers that share one link, and returns the next height when block sync ends.
func syncOverSlowLink(blocks []*Block, count int) int64 {
	now := time.Unix(1e9, 0)
	s := slowRun(now)
	peers := make([]*simulatedPeer, count)
	partial := make([]int, count)
	p := s.pool
	for i := range peers {
		peers[i] = &simulatedPeer{id: p2p.ID(fmt.Sprint(i))}
		p.claim(peers[i], 1, int64(len(blocks)), now)
	}
	for ; !s.caughtUp(now); now = now.Add(time.Second) {
		s.state.LastBlockTime = now
		p.schedule(now, recordRequest)
		busy := 0
		for _, peer := range peers {
			busy += min(1, len(peer.requests))
		}
		for i, peer := range peers {
			for share := linkRate / max(1, busy); share > 0 && len(peer.requests) > 0; {
				b := blocks[peer.requests[0]-1]
				n := min(share, b.Size()-partial[i])
				share = share - n
				partial[i] = partial[i] + n
				peer.sent = peer.sent + int64(n)
				if partial[i] == b.Size() {
					p.add(peer, peer.requests[0], b, now)
					peer.requests, partial[i] = peer.requests[1:], 0
				}
			}
		}
		for p.blocks[p.next] != nil && p.blocks[p.next+1] != nil {
			p.advance(p.blocks[p.next].Size(), now)
			s.executed = now
		}
	}
	return p.next
}

func TestBlockSyncCompletesOverASlowConnection(t *testing.T) {
	sizes := []*Block{blockOfSize(0), blockOfSize(fullBlock / 8), blockOfSize(fullBlock)}
	for seed := range uint64(60) {
		r := rand.New(rand.NewPCG(seed, 0))
		var blocks []*Block
		for len(blocks) < 100 {
			b := sizes[r.IntN(len(sizes))]
			for range 1 + r.IntN(1<<r.IntN(7)) {
				blocks = append(blocks, b)
			}
		}
		peers := 1 + int(seed%6)
		if next := syncOverSlowLink(blocks, peers); next < int64(len(blocks))-1 {
			t.Errorf("seed %d: block sync from %d peers ended at block %d of %d", seed, peers, next, len(blocks))
		}
	}
}

func TestBlockSyncTimesOutIfPeerSendsBytesButNoBlocks(t *testing.T) {
	for _, rate := range []int64{0, 1000, linkRate, 1 << 30} {
		for _, reconnectEvery := range []int{3, 20, 1000} {
			for level, limit := range []time.Duration{15 * time.Minute, 90 * time.Second, 3 * time.Second} {
				now := time.Unix(1e9, 0)
				s := slowRun(now)
				s.o.HaveThird = func(nodes []p2p.ID) bool { return len(nodes) >= 2 }
				for i := range level {
					s.pool.claim(&simulatedPeer{id: p2p.ID(fmt.Sprint(i))}, 0, 0, now)
				}
				faulty := &simulatedPeer{id: "faulty"}
				s.pool.claim(faulty, 1, 1000, now)
				for i := 0; !s.caughtUp(now); i, now = i+1, now.Add(time.Second) {
					if i%reconnectEvery == 0 {
						faulty = &simulatedPeer{id: "faulty"}
					}
					s.pool.claim(faulty, 1, 1000, now)
					s.pool.schedule(now, recordRequest)
					if faulty.sent += rate; now.Sub(s.started) > limit {
						t.Fatalf("at %d bytes per second, with a connection every %d s, block sync lasts over %s", rate, reconnectEvery, limit)
					}
				}
			}
		}
	}
}
