package blocksync

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/cometbft/cometbft/p2p"
)

const testMaxSize = 1 << 20

// simulatedPeer answers block requests one at a time, each after delay. It never answers if delay is negative.
type simulatedPeer struct {
	p2p.Peer
	id       p2p.ID
	delay    time.Duration
	block    *Block
	reverses bool // it answers the latest request first
	requests []int64
	free     time.Time // when the peer started to serve its current request
	served   int
	sent     int64 // total bytes sent to the node
}

func (p *simulatedPeer) ID() p2p.ID      { return p.id }
func (p *simulatedPeer) IsRunning() bool { return true }

// blockOfSize returns an encoded block with one transaction of the given size.
func blockOfSize(size int) *Block {
	data, _ := testBlock(make([]byte, size)).Marshal()
	return &Block{Encoded: data}
}

// simulate syncs 1,000 heights from the peers, and rejects any block other than valid. It returns the simulated duration
// and the pool's peak memory use in bytes.
func simulate(t *testing.T, valid *Block, peers ...*simulatedPeer) (took time.Duration, peak int64) {
	t.Helper()
	began := time.Unix(1, 0)
	p, now := newPool(1, func() int64 { return testMaxSize }), began
	p.claim(peers[0], 1, 1001, now)
	for ; p.next <= 1000; now = now.Add(5 * time.Millisecond) {
		if now.Sub(p.progressed) > giveUpAfter/2 {
			t.Fatalf("the pool waits for block %d", p.next)
		}
		p.schedule(now, func(to p2p.Peer, height int64) bool {
			peer := to.(*simulatedPeer)
			if len(peer.requests) == 0 {
				peer.free = now
			}
			peer.requests = append(peer.requests, height)
			return true
		})
		for _, peer := range peers {
			p.claim(peer, 1, 1001, now) // only the first peer is known when the first requests are sent
			for peer.delay >= 0 && len(peer.requests) > 0 && now.Sub(peer.free) >= peer.delay {
				if peer.reverses {
					slices.SortFunc(peer.requests, func(a, b int64) int { return int(b - a) })
				}
				if !p.add(peer, peer.requests[0], peer.block, now) {
					t.Fatalf("block %d of %s counts as unrequested", peer.requests[0], peer.id)
				}
				peer.requests = peer.requests[1:]
				peer.free = now
				peer.served = peer.served + 1
				peak = max(peak, budgetBlocks*testMaxSize-p.spare())
			}
		}
		for p.blocks[p.next] != nil && p.blocks[p.next+1] != nil {
			if first := p.blocks[p.next]; first.Block != valid {
				p.reject(first, errors.New("invalid"))
			} else {
				p.advance(valid.Size(), now)
			}
		}
	}
	return now.Sub(began), peak
}

func TestFaultyPeerAddsOnlyBoundedDelayAndMemoryUseToBlockSync(t *testing.T) {
	valid := blockOfSize(1000)
	honest := func() *simulatedPeer { return &simulatedPeer{id: "honest", delay: 5 * time.Millisecond, block: valid} }
	alone, _ := simulate(t, valid, honest())
	for name, faulty := range map[string]*simulatedPeer{
		"silent":           {delay: -1},
		"almost too slow":  {delay: basePatience - 100*time.Millisecond, block: valid},
		"reverse order":    {delay: basePatience - 100*time.Millisecond, block: valid, reverses: true},
		"large blocks":     {block: blockOfSize(testMaxSize - 1000)},
		"oversized blocks": {block: blockOfSize(20 * testMaxSize)},
	} {
		took, peak := simulate(t, valid, faulty, honest())
		if took > alone+requestsPerPeer*basePatience || peak > (budgetBlocks+2)*testMaxSize {
			t.Errorf("%s: block sync took %s instead of %s, and held %d bytes", name, took, alone, peak)
		}
	}
}

func TestLargeBlocksOnASlowLinkAreFetchedOnce(t *testing.T) {
	valid := blockOfSize(testMaxSize - 1000)
	a, b := &simulatedPeer{id: "a", delay: 3 * time.Second, block: valid}, &simulatedPeer{id: "b", delay: 3 * time.Second, block: valid}
	if _, peak := simulate(t, valid, a, b); a.served+b.served > 1100 || peak > (budgetBlocks+2)*testMaxSize {
		t.Errorf("the peers sent %d and %d blocks, and the pool held %d bytes", a.served, b.served, peak)
	}
}

func TestTooLargeBlockIsRefetchedAfterSizeLimitRises(t *testing.T) {
	limit := int64(testMaxSize)
	now := time.Unix(1, 0)
	peer := &simulatedPeer{}
	p := newPool(1, func() int64 { return limit })
	var requested []int64
	schedule := func() {
		p.schedule(now, func(_ p2p.Peer, height int64) bool { requested = append(requested, height); return true })
	}
	p.claim(peer, 1, 2, now)
	schedule()
	large := blockOfSize(10 * testMaxSize)
	p.add(peer, 1, blockOfSize(0), now)
	p.add(peer, 2, large, now)
	if _, err := p.blocks[2].Head(); err != nil || p.blocks[2].Size() > 1000 {
		t.Fatalf("the pool holds %d bytes of the second block: %v", p.blocks[2].Size(), err)
	}
	limit *= 16
	p.advance(0, now)
	schedule()
	if p.add(peer, 2, large, now); !slices.Equal(requested, []int64{1, 2, 2}) || p.blocks[2].Block != large {
		t.Errorf("the pool requested %v, and holds %v", requested, p.blocks[2])
	}
}

func TestPoolAcceptsOnlyRequestedBlocksAfterSyncEnds(t *testing.T) {
	now := time.Unix(1, 0)
	peer := &simulatedPeer{}
	b := blockOfSize(0)
	p := newPool(1, func() int64 { return testMaxSize })
	p.claim(peer, 1, 2, now)
	p.schedule(now, func(p2p.Peer, int64) bool { return true })
	p.end()
	late := p.add(peer, 2, b, now)
	again := p.add(peer, 2, b, now)
	other := p.add(peer, 3, b, now)
	if !late || again || other || len(p.blocks) > 0 {
		t.Errorf("accepted a late block: %v, a repeated one: %v, another: %v; holds %d", late, again, other, len(p.blocks))
	}
}

func TestWithheldBlocksAreRequestedFromAnotherPeer(t *testing.T) {
	for answersOthers, want := range map[bool][]int64{false: {1, 2, 3, 4}, true: {1, 2}} {
		now := time.Unix(1, 0)
		faulty := &simulatedPeer{id: "faulty"}
		honest := &simulatedPeer{id: "honest"}
		p := newPool(1, func() int64 { return testMaxSize })
		schedule := func() {
			p.schedule(now, func(to p2p.Peer, height int64) bool {
				to.(*simulatedPeer).requests = append(to.(*simulatedPeer).requests, height)
				return true
			})
		}
		p.claim(faulty, 1, 4, now)
		schedule()
		p.claim(honest, 1, 4, now)
		if now = now.Add(basePatience); answersOthers {
			p.add(faulty, 4, blockOfSize(0), now)
		}
		if schedule(); !slices.Equal(honest.requests, want) {
			t.Errorf("the honest peer is asked for %v, want %v", honest.requests, want)
		}
	}
}
