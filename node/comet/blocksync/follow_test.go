package blocksync

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cometbft/cometbft/p2p"
	sm "github.com/cometbft/cometbft/state"
)

// distantPeer answers each request after its delay, once the block exists.
type distantPeer struct {
	simulatedPeer
	lead     int64                            // by which it overstates its height
	extra    func(height int64) time.Duration // of a response; optional
	inFlight map[int64]time.Time
}

// followChain follows a chain of 35 blocks per second for two minutes, starting 500 blocks behind. It returns the greatest
// lag in the second minute.
func followChain(t *testing.T, valid *Block, peers []*distantPeer) (lag time.Duration) {
	const interval, behind, step = time.Second / 35, 500, 20 * time.Millisecond
	p, began := newFollowingPool(), time.Unix(1, 0)
	for elapsed := time.Duration(0); elapsed < 2*time.Minute; elapsed += step {
		now, top := began.Add(elapsed), behind+int64(elapsed/interval)
		request := func(to p2p.Peer, height int64) bool {
			peer := to.(*distantPeer)
			peer.inFlight[height] = now.Add(peer.delay)
			if peer.extra != nil {
				peer.inFlight[height] = now.Add(peer.extra(height))
			}
			return true
		}
		for _, peer := range peers {
			p.claim(peer, 1, top+peer.lead, now)
			for height, due := range peer.inFlight {
				if !due.After(now) && (height <= top || peer.block != valid || height > 1e9) {
					delete(peer.inFlight, height)
					peer.served++
					p.add(peer, height, peer.block, now)
				}
			}
			if len(peer.inFlight) > window || p.spare() < -2*testMaxSize {
				t.Fatalf("%s owes %d blocks, and the budget has %d bytes left", peer.id, len(peer.inFlight), p.spare())
			}
		}
		for p.blocks[p.next] != nil && p.blocks[p.next+1] != nil {
			if first := p.blocks[p.next]; first.Block != valid {
				p.reject(first, errors.New("invalid"))
			} else {
				p.advance(valid.Size(), now)
			}
		}
		if elapsed%reviewInterval == 0 {
			p.rehabilitate(now)
			p.probe(now, request)
		}
		if p.schedule(now, request); elapsed > time.Minute {
			lag = max(lag, time.Duration(top-p.next)*interval)
		}
	}
	return lag
}

func newFollowingPool() *pool {
	p := newPool(1, func() int64 { return testMaxSize })
	p.following = true
	return p
}

func TestOneFaultyPeerCannotKeepANodeBehind(t *testing.T) {
	valid := blockOfSize(1000)
	peer := func(id string, delay time.Duration, block *Block) *distantPeer {
		return &distantPeer{simulatedPeer: simulatedPeer{id: p2p.ID(id), delay: delay, block: block}, inFlight: map[int64]time.Time{}}
	}
	for seed := range uint64(25) {
		r := rand.New(rand.NewPCG(seed, 0))
		faulty := peer("faulty", 0, []*Block{valid, valid, valid, blockOfSize(10), blockOfSize(testMaxSize - 1000)}[seed%5])
		faulty.lead = []int64{0, 3, 1e9}[r.IntN(3)]
		every, delay := int64(1)<<r.IntN(7), []time.Duration{0, time.Second / 2, basePatience - 100*time.Millisecond, time.Hour}[r.IntN(4)]
		faulty.extra = func(height int64) time.Duration {
			if height%every == 0 {
				return delay
			}
			return 0
		}
		peers := []*distantPeer{faulty}
		for i := range 1 + r.IntN(3) {
			peers = append(peers, peer(fmt.Sprint(i), 150*time.Millisecond, valid))
		}
		lag, served := followChain(t, valid, peers), 0
		for _, honest := range peers[1:] {
			served += honest.served
		}
		if lag > 2*time.Second || served > 5200 {
			t.Errorf("seed %d: the lag reached %s, and the honest peers sent %d blocks for 4,700 heights", seed, lag, served)
		}
	}
}

func TestFalseHeightCausesNoRequestsToOtherPeers(t *testing.T) {
	p, now := newFollowingPool(), time.Unix(1, 0)
	liar, honest := &simulatedPeer{id: "liar"}, &simulatedPeer{id: "honest"}
	p.claim(liar, 1, 1e9, now)
	for ; p.next < 1000; p.moveTo(p.next+1, now) {
		p.claim(honest, 1, p.next, now)
		p.schedule(now, recordRequest)
	}
	if len(honest.requests) > 0 || len(liar.requests) > window {
		t.Errorf("the honest peer got %d requests, and the other %d", len(honest.requests), len(liar.requests))
	}
}

func TestRejectedSourceIsIgnoredForLongerEachTime(t *testing.T) {
	p, now, peer := newFollowingPool(), time.Unix(1, 0), &simulatedPeer{}
	p.claim(peer, 1, 2, now)
	p.schedule(now, recordRequest)
	for _, want := range []time.Duration{10, 20, 40, 80, 160, 320, 640, 1280, 2560, 3600, 3600} {
		p.add(peer, 1, blockOfSize(0), now)
		p.add(peer, 2, blockOfSize(0), now)
		p.reject(p.blocks[1], errors.New("invalid"))
		rejected := now
		for peer.requests = nil; len(peer.requests) == 0 && now.Sub(rejected) <= maxPenalty; p.schedule(now, recordRequest) {
			now = now.Add(reviewInterval)
			p.rehabilitate(now)
		}
		if got := now.Sub(rejected); got != want*time.Second {
			t.Fatalf("the source was ignored for %s, want %d s", got, want)
		}
	}
}

// Block 3 exceeds the message limit until block 2 has raised maxBlockBytes. Asking for it earlier would end every connection.
func TestBlockThatEndedAConnectionIsRequestedAgainOnlyWhenItIsNext(t *testing.T) {
	p, now := newFollowingPool(), time.Unix(1, 0)
	first, second := &simulatedPeer{}, &simulatedPeer{}
	p.claim(first, 1, 100, now)
	p.schedule(now, recordRequest)
	p.add(first, 1, blockOfSize(0), now)
	p.add(first, 2, blockOfSize(0), now)
	p.disconnect(first)
	p.advance(0, now)
	p.claim(second, 1, 100, now)
	p.schedule(now, recordRequest)
	if p.probe(now, recordRequest); len(second.requests) > 0 {
		t.Errorf("before block 2 is committed, the pool requests %v", second.requests)
	}
	p.moveTo(3, now)
	if p.schedule(now, recordRequest); !slices.Contains(second.requests, 3) || len(second.requests) != requestsPerPeer {
		t.Errorf("afterwards, the pool requests %v", second.requests)
	}
}

type emptyStore struct{ sm.BlockStore }

func (emptyStore) Height() int64 { return 0 }

// silentPeer collects the reactor's tasks, and answers none.
type silentPeer struct {
	simulatedPeer
	tasks chan task
}

func (p *silentPeer) Get(string) any { return p.tasks }

func newIdleReactor() (*Reactor, *silentPeer) {
	r := New(Options{
		Blocks: emptyStore{}, State: sm.State{InitialHeight: 1}, Needed: func() bool { return false },
		MaxBlockSize: func() int64 { return defaultMaxSize }, BlockSizeCeiling: 75 << 20,
	})
	peer := &silentPeer{tasks: make(chan task, queuedTasks)}
	r.pool.claim(peer, 0, 0, time.Now())
	return r, peer
}

func TestAnnouncementsDoNotProlongTheFirstSync(t *testing.T) {
	r, peer := newIdleReactor()
	r.Announced(peer, 100)
	if _, ahead, _ := r.pool.survey(); ahead > 0 {
		t.Error("the first sync waits for an announced block")
	}
}

func TestFollowingNeverRequestsTheFirstBlockOrRaisesTheMessageLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, peer := newIdleReactor()
		if err := r.Start(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		r.Announced(peer, 100)
		time.Sleep(10 * raiseLimitAfter)
		r.StopFetching()
		if asked := r.pool.sourceOf(peer).asked; !asked[1].IsZero() || asked[2].IsZero() {
			t.Errorf("the reactor requested %v", asked)
		}
		if limit := r.GetChannels()[0].RecvMessageCapacity; limit != minMessageLimit {
			t.Errorf("the message limit is %d", limit)
		}
	})
}

// outdatedConsensus panics if it is given a block.
type outdatedConsensus struct{ Consensus }

func (outdatedConsensus) State() sm.State { return sm.State{LastBlockHeight: 1} }
func (outdatedConsensus) Outdated() bool  { return true }

func TestBlockAtAnUnsupportedUpgradeIsLeftToConsensus(t *testing.T) {
	r, peer := newIdleReactor()
	r.o.Consensus = outdatedConsensus{}
	from := r.pool.sourceOf(peer)
	if s := (&run{Reactor: r}); !s.ingest(&fetched{height: 2, from: from}, &fetched{height: 3, from: from}) || from.rejected != nil {
		t.Error("following does not continue, although the validators may skip the upgrade")
	}
}

func TestProbesThatProveNothingBecomeRareAndEarnNoTrust(t *testing.T) {
	p, began, peer := newFollowingPool(), time.Unix(1, 0), &simulatedPeer{}
	p.claim(peer, 1, 1e9, began)
	p.sourceOf(peer).latency = time.Minute
	for now := began; now.Sub(began) < 10*time.Minute; now = now.Add(reviewInterval) {
		p.probe(now, recordRequest)
		p.add(peer, 1e9, blockOfSize(0), now)
	}
	if latency := p.sourceOf(peer).latency; len(peer.requests) != 14 || latency != time.Minute {
		t.Errorf("the peer got %d probes, and has a latency of %s", len(peer.requests), latency)
	}
}

// On a full link, every peer is slow, and each repeated request adds to the load.
func TestRequestIsRepeatedOnlyOnceAndNotToAnEquallySlowPeer(t *testing.T) {
	for blocks, copies := range map[int64]int{2: 2, 30: 1} {
		p, began, requests := newFollowingPool(), time.Unix(1, 0), 0
		p.expected = 1000
		for i := range 15 {
			p.claim(&simulatedPeer{id: p2p.ID(fmt.Sprint(i))}, 1, blocks, began)
		}
		for now := began; now.Sub(began) < basePatience; now = now.Add(50 * time.Millisecond) {
			p.schedule(now, func(p2p.Peer, int64) bool { requests++; return true })
		}
		if requests != copies*int(blocks) {
			t.Errorf("%d blocks were requested %d times in all", blocks, requests)
		}
	}
}
