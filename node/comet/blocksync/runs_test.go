package blocksync

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/cometbft/cometbft/p2p"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
)

const (
	// releasedQueue is queuedTasks in releases 0.4.0 to 0.7.0, which drop further requests. Earlier ones queue 1,000 responses.
	releasedQueue = 256
	// releasedRequests is the most that those releases request from one peer.
	releasedRequests = 64
	fastLink         = 100 << 20
	statusRequest    = 0 // in place of a height
)

var (
	smallBlock = blockOfSize(1000)
	largeBlock = blockOfSize(fullBlock)
	falseBlock = blockOfSize(10)
)

// queuedPeer serves requests in order from a bounded queue, as every release does.
type queuedPeer struct {
	simulatedPeer
	// answer, if set, returns the block to send for a height, or nil to send nothing yet. Its blocks bypass the link.
	answer func(s *linkSync, height int64) *Block

	connectsAt int64 // the pool's next height when the peer connects

	queue   []queuedRequest
	partial int // the bytes of the first response that have been sent
	longest int // the greatest length of the queue
	most    int // the greatest number of unanswered block requests
}

type queuedRequest struct {
	height int64
	due    time.Time
}

// from makes the peer connect once the node needs a height.
func (p *queuedPeer) from(height int64) *queuedPeer {
	p.connectsAt = height
	return p
}

func peerAt(roundTrip time.Duration) *queuedPeer {
	return &queuedPeer{simulatedPeer: simulatedPeer{delay: roundTrip}}
}

// linkSync simulates a first sync from peers that share a link.
type linkSync struct {
	chain       []*Block
	peers       []*queuedPeer
	bytesPerSec int
	withoutRuns bool // the pool behaves as if its blocks were not small

	*run
	now, busyUntil time.Time
	took, stall    time.Duration // the stall is the longest time between two blocks
	peak           int64         // the bytes in the pool
}

func chainOf(small, large int) []*Block {
	return slices.Concat(slices.Repeat([]*Block{smallBlock}, small), slices.Repeat([]*Block{largeBlock}, large),
		slices.Repeat([]*Block{smallBlock}, 2*runWindow))
}

// finish runs the sync, and fails unless it reaches the end of the chain within the budget.
func (s linkSync) finish(t *testing.T) linkSync {
	t.Helper()
	s.now = time.Unix(1e9, 0)
	s.run = slowRun(s.now)
	for i, peer := range s.peers {
		peer.id = p2p.ID(fmt.Sprint(i))
	}
	for reviewed := s.now; s.pool.next < int64(len(s.chain))-1; {
		for _, peer := range s.peers {
			if s.pool.sourceOf(peer) == nil && s.pool.next >= peer.connectsAt {
				s.pool.claim(peer, 1, int64(len(s.chain)), s.now)
			}
		}
		step := 10 * time.Millisecond
		if s.pool.lastSize > fullBlock || s.now.Sub(s.pool.progressed) > 2*basePatience {
			step = time.Second / 2 // a large block takes seconds
		}
		if s.now.Sub(reviewed) >= reviewInterval {
			if reviewed, s.state.LastBlockTime = s.now, s.now; s.caughtUp(s.now) {
				t.Fatalf("the sync ended at block %d of %d", s.pool.next, len(s.chain))
			}
			s.pool.askStatus(func(to p2p.Peer) bool {
				s.request(t, to.(*queuedPeer), statusRequest)
				return true
			})
		}
		s.work(t, step)
		s.now = s.now.Add(step)
		s.transfer(int(time.Duration(s.bytesPerSec) * step / time.Second))
	}
	if s.took = s.now.Sub(s.started); s.peak > (budgetBlocks+2)*defaultMaxSize {
		t.Errorf("the pool held %d bytes", s.peak)
	}
	return s
}

func (s *linkSync) request(t *testing.T, peer *queuedPeer, height int64) {
	switch {
	case peer.answer != nil && height == statusRequest:
	case len(peer.queue) < releasedQueue:
		peer.queue = append(peer.queue, queuedRequest{height, s.now.Add(peer.delay)})
		peer.longest = max(peer.longest, len(peer.queue))
	case height != statusRequest:
		t.Fatalf("peer %s dropped the request for block %d", peer.id, height)
	}
}

// work requests and executes blocks for one step. A block takes 1 ms, and a full one 2 s more.
func (s *linkSync) work(t *testing.T, step time.Duration) {
	if s.busyUntil.Before(s.now) {
		s.busyUntil = s.now
	}
	for p := s.pool; s.busyUntil.Before(s.now.Add(step)); {
		if s.withoutRuns {
			p.meanSize = defaultMaxSize
		}
		p.schedule(s.now, func(to p2p.Peer, height int64) bool {
			peer := to.(*queuedPeer)
			s.request(t, peer, height)
			peer.most = max(peer.most, len(p.sourceOf(peer).asked)+1)
			return true
		})
		first := p.blocks[p.next]
		if first == nil || p.blocks[p.next+1] == nil {
			return
		}
		if first.Block != s.chain[p.next-1] {
			p.reject(first, errors.New("invalid"))
			continue
		}
		s.stall, s.executed = max(s.stall, s.now.Sub(p.progressed)), s.now
		s.busyUntil = s.busyUntil.Add(time.Millisecond + 2*time.Second*time.Duration(first.Size())/fullBlock)
		p.advance(first.Size(), s.now)
	}
}

// transfer divides bytes between the peers that have a response to send.
func (s *linkSync) transfer(bytes int) {
	ready := func(p *queuedPeer) bool { return p.answer == nil && len(p.queue) > 0 && !p.queue[0].due.After(s.now) }
	busy := len(slices.DeleteFunc(slices.Clone(s.peers), func(p *queuedPeer) bool { return !ready(p) }))
	for _, peer := range s.peers {
		if peer.answer != nil {
			peer.queue = slices.DeleteFunc(peer.queue, func(r queuedRequest) bool { return s.deliver(peer, r.height, peer.answer(s, r.height)) })
		}
		for share := bytes / max(1, busy); share > 0 && ready(peer); peer.queue, peer.partial = peer.queue[1:], 0 {
			height := peer.queue[0].height
			if height == statusRequest {
				s.pool.claim(peer, 1, int64(len(s.chain)), s.now)
				continue
			}
			b := s.chain[height-1]
			n := min(share, b.Size()-peer.partial)
			share -= n
			peer.sent += int64(n)
			if peer.partial += n; peer.partial < b.Size() {
				break
			}
			s.deliver(peer, height, b)
		}
	}
}

func (s *linkSync) deliver(peer *queuedPeer, height int64, b *Block) bool {
	if b != nil {
		s.pool.add(peer, height, b, s.now)
		s.peak, peer.served = max(s.peak, budgetBlocks*defaultMaxSize-s.pool.spare()), peer.served+1
	}
	return b != nil
}

func TestDistanceHardlySlowsSmallBlocksAndOlderPeersDropNoRequest(t *testing.T) {
	const ms, blocks = time.Millisecond, 10_000
	for _, roundTrip := range []time.Duration{0, 100 * ms, 150 * ms} {
		peer := peerAt(roundTrip)
		s := linkSync{chain: chainOf(blocks, 0), bytesPerSec: fastLink, peers: []*queuedPeer{peer}}.finish(t)
		if peer.longest+releasedRequests > releasedQueue {
			t.Errorf("%s: a queue of %d leaves no room for the peer's own requests", roundTrip, peer.longest)
		}
		if execution := blocks * 3 * ms / 2; s.took > execution*4/3 || peer.served > len(s.chain) {
			t.Errorf("%s: the sync took %s, of which execution took %s, and the peer sent %d blocks", roundTrip, s.took, execution, peer.served)
		}
	}
}

func TestSyncFinishesIfTheBlocksOfARunAreLarge(t *testing.T) {
	for _, rate := range []int{linkRate, 10 * linkRate, 20 * linkRate, fastLink} {
		for others := range 3 {
			s := linkSync{chain: chainOf(1000+17*others, 150), bytesPerSec: rate, peers: []*queuedPeer{peerAt(100 * time.Millisecond)}}
			for range others {
				s.peers = append(s.peers, peerAt(100*time.Millisecond).from(1000))
			}
			if s = s.finish(t); s.peers[0].most <= window {
				t.Errorf("at %d bytes per second, the first peer was not asked for a run", rate)
			}
		}
	}
}

// A run would use the bandwidth of only one of them.
func TestSeveralPeersShareTheOrdinaryRequests(t *testing.T) {
	peers := []*queuedPeer{peerAt(100 * time.Millisecond), peerAt(100 * time.Millisecond), peerAt(100 * time.Millisecond)}
	s := linkSync{chain: chainOf(2000, 0), bytesPerSec: fastLink, peers: peers}.finish(t)
	for _, peer := range peers {
		if peer.most > creditedBlocks || peer.served < len(s.chain)/4 {
			t.Errorf("peer %s had %d requests, and sent %d blocks", peer.id, peer.most, peer.served)
		}
	}
}

func TestStatusRequestsDoNotFillTheQueueOfASlowPeer(t *testing.T) {
	peer := peerAt(100 * time.Millisecond)
	linkSync{chain: chainOf(1000, 50), bytesPerSec: linkRate, peers: []*queuedPeer{peer}, withoutRuns: true}.finish(t)
	if peer.longest > peer.most+1 {
		t.Errorf("the peer had %d requests, of which at most %d were for blocks", peer.longest, peer.most)
	}
}

func TestChainWithFrequentLargeBlocksGetsNoRuns(t *testing.T) {
	chain := slices.Repeat(append(slices.Repeat([]*Block{smallBlock}, 50), largeBlock), 20)
	s := linkSync{chain: chain, bytesPerSec: fastLink, peers: []*queuedPeer{peerAt(100 * time.Millisecond)}}.finish(t)
	if most := s.peers[0].most; most > requestsPerPeer+2 {
		t.Errorf("the peer had %d requests", most)
	}
}

// Each faulty peer serves the blocks below a height correctly. An honest peer connects only then.
func TestFaultyPeerDelaysARunNoMoreThanOtherRequests(t *testing.T) {
	const from = 1000
	// trickle sends the blocks that the pool needs, just before it would ask another peer.
	trickle := func(s *linkSync, height int64) *Block {
		if height <= s.pool.next+1 && s.now.Sub(s.pool.sources["0"].waiting) >= basePatience-100*time.Millisecond {
			return s.chain[height-1]
		}
		return nil
	}
	for name, answer := range map[string]func(*linkSync, int64) *Block{
		"silent":   func(*linkSync, int64) *Block { return nil },
		"trickles": trickle,
		"trickles the first blocks": func(s *linkSync, height int64) *Block {
			if height >= from+requestsPerPeer {
				return s.chain[height-1]
			}
			return trickle(s, height)
		},
		"large false blocks": func(*linkSync, int64) *Block { return largeBlock },
	} {
		delay := func(withoutRuns bool) time.Duration {
			sync := func(faultyFrom int64) time.Duration {
				faulty := peerAt(0)
				faulty.answer = func(s *linkSync, height int64) *Block {
					if height < faultyFrom {
						return s.chain[height-1]
					}
					return answer(s, height)
				}
				peers := []*queuedPeer{faulty, peerAt(50 * time.Millisecond).from(from - 1)}
				took := linkSync{chain: chainOf(from, 0), bytesPerSec: fastLink, peers: peers, withoutRuns: withoutRuns}.finish(t).took
				if !withoutRuns && name == "silent" && faultyFrom == from && faulty.most <= window {
					t.Errorf("the faulty peer had only %d requests", faulty.most)
				}
				return took
			}
			return sync(from) - sync(1e9)
		}
		with, without := delay(false), delay(true)
		if t.Logf("%s: a delay of %s, and %s without runs", name, with, without); with > without+basePatience {
			t.Errorf("%s: runs prolong the delay", name)
		}
	}
}

// The faulty peer tries to make the node need a block that is queued behind a run of large blocks on a slow link.
func TestFaultyPeerCannotPutANeededBlockBehindARun(t *testing.T) {
	const small = 1000
	for name, answer := range map[string]func(*linkSync, int64) *Block{
		"withholds":    func(*linkSync, int64) *Block { return nil },
		"false blocks": func(*linkSync, int64) *Block { return falseBlock },
		"one false block": func(s *linkSync, height int64) *Block {
			if height == small+10 {
				return falseBlock
			}
			return nil
		},
	} {
		for _, connectsAt := range []int64{0, small - 50, small + 5} {
			faulty := peerAt(0).from(connectsAt)
			faulty.answer = func(s *linkSync, height int64) *Block {
				if height < small-5 {
					return smallBlock
				}
				return answer(s, height)
			}
			s := linkSync{chain: chainOf(small, 150), bytesPerSec: linkRate, peers: []*queuedPeer{faulty, peerAt(20 * time.Millisecond)}}.finish(t)
			if limit := creditedBlocks * fullBlock * time.Second / linkRate; s.stall > limit {
				t.Errorf("%s from block %d: the sync stalled for %s, want at most %s", name, connectsAt, s.stall, limit)
			}
		}
	}
}

// poolWithSmallBlocks returns a pool whose only source is far ahead.
func poolWithSmallBlocks(peer p2p.Peer, now time.Time) *pool {
	p := newPool(1, func() int64 { return defaultMaxSize })
	p.expected, p.meanSize = 1000, 1000
	p.claim(peer, 1, 1e9, now)
	return p
}

func TestRunReplacesAnotherSourcesCopy(t *testing.T) {
	now, first, other := time.Unix(1, 0), &simulatedPeer{id: "first"}, &simulatedPeer{id: "other"}
	p := poolWithSmallBlocks(first, now)
	p.schedule(now, recordRequest)
	p.claim(other, 1, 1e9, now)
	p.schedule(now.Add(basePatience), recordRequest)
	if !p.add(other, 5, falseBlock, now) || !p.add(first, 5, smallBlock, now) || p.blocks[5].Block != smallBlock {
		t.Error("the pool has discarded the run's copy")
	}
}

func TestRunStartsOnlyAfterTheBlocksOfOtherSources(t *testing.T) {
	for _, arrived := range []bool{false, true} {
		now, other, quick := time.Unix(1, 0), &simulatedPeer{id: "other"}, &simulatedPeer{id: "quick"}
		p := poolWithSmallBlocks(quick, now)
		p.claim(other, 1, 1, now)
		if p.sourceOf(other).ask(1, now); arrived {
			p.add(other, 1, smallBlock, now)
		}
		p.claim(other, 0, 0, now)
		p.schedule(now, recordRequest)
		before := len(quick.requests)
		p.disconnect(other)
		p.advance(1000, now)
		if p.schedule(now, recordRequest); before != requestsPerPeer || len(quick.requests) != runWindow {
			t.Errorf("the peer had %d requests before the other's block was executed, and %d afterwards", before, len(quick.requests))
		}
	}
}

func TestOnlyOneSourceOwesARun(t *testing.T) {
	now, first, second := time.Unix(1, 0), &simulatedPeer{id: "first"}, &simulatedPeer{id: "second"}
	p := poolWithSmallBlocks(first, now)
	p.schedule(now, recordRequest)
	p.claim(second, 1, 1e9, now)
	if p.schedule(now.Add(basePatience), recordRequest); len(first.requests) != runWindow || len(second.requests) != requestsPerPeer {
		t.Errorf("the peers got %d and %d requests", len(first.requests), len(second.requests))
	}
}

func TestNoRunAfterABlockThatExceededTheBudget(t *testing.T) {
	now, peer := time.Unix(1, 0), &simulatedPeer{}
	p := poolWithSmallBlocks(peer, now)
	p.expected = fullBlock
	if p.schedule(now, recordRequest); len(peer.requests) > requestsPerPeer {
		t.Errorf("the peer got %d requests", len(peer.requests))
	}
}

func TestRunEarnsNoExtraTimeBeforeConsensusStarts(t *testing.T) {
	var took [2]time.Duration
	for i, meanSize := range []int64{defaultMaxSize, 1000} {
		now, faulty := time.Unix(1e9, 0), &simulatedPeer{}
		s := slowRun(now)
		s.pool = poolWithSmallBlocks(faulty, now)
		for s.pool.meanSize = meanSize; !s.caughtUp(now); now = now.Add(time.Second) {
			s.pool.schedule(now, recordRequest)
			faulty.sent += linkRate
		}
		if took[i] = now.Sub(s.started); len(faulty.requests) != []int{requestsPerPeer, runWindow}[i] {
			t.Errorf("with a mean size of %d, the peer had %d requests", meanSize, len(faulty.requests))
		}
	}
	if took[1] > took[0] || took[1] > 15*time.Minute {
		t.Errorf("the node waited for %s with a run, and %s without", took[1], took[0])
	}
}

func TestFollowingRequestsAndKeepsNoRun(t *testing.T) {
	now, peer := time.Unix(1, 0), &simulatedPeer{}
	p := poolWithSmallBlocks(peer, now)
	p.schedule(now, recordRequest)
	p.following = true
	for _, height := range peer.requests {
		p.add(peer, height, smallBlock, now)
	}
	if len(peer.requests) != runWindow || len(p.blocks) != window {
		t.Errorf("the pool kept %d of %d blocks", len(p.blocks), len(peer.requests))
	}
	p.moveTo(1000, now)
	peer.requests = nil
	if p.schedule(now, recordRequest); len(peer.requests) != requestsPerPeer {
		t.Errorf("the peer got %d requests", len(peer.requests))
	}
}

func TestEndedPoolKeepsNoBlockOfARun(t *testing.T) {
	now, peer := time.Unix(1, 0), &simulatedPeer{}
	p := poolWithSmallBlocks(peer, now)
	p.schedule(now, recordRequest)
	if p.end(); !p.add(peer, runWindow, smallBlock, now) || len(p.blocks) > 0 {
		t.Errorf("the pool rejected the response, or holds blocks %v", slices.Collect(maps.Keys(p.blocks)))
	}
}

func TestOwnQueueHoldsARunAndThePeersRequests(t *testing.T) {
	r, peer := newIdleReactor()
	now := time.Now()
	r.pool = poolWithSmallBlocks(peer, now)
	r.pool.schedule(now, requestBlock)
	for height := range int64(window) {
		if err := r.receive(peer, &bcproto.BlockRequest{Height: height + 1}); err != nil {
			t.Fatal(err)
		}
	}
	if (&run{Reactor: r}).requestStatus(); len(peer.tasks) != runWindow+window+1 {
		t.Errorf("the queue has %d tasks", len(peer.tasks))
	}
	r.pool = poolWithSmallBlocks(peer, now)
	free := queuedTasks - len(peer.tasks)
	if r.pool.schedule(now, requestBlock); len(r.pool.sourceOf(peer).asked) != free {
		t.Errorf("the pool awaits %d blocks, although only %d requests were queued", len(r.pool.sourceOf(peer).asked), free)
	}
}

// fetchOne returns a function that receives and executes one block, with the calls to schedule that this causes.
func fetchOne(meanSize int64) func() {
	now, peer := time.Unix(1, 0), &simulatedPeer{}
	p := poolWithSmallBlocks(peer, now)
	sent := func(p2p.Peer, int64) bool { return true }
	return func() {
		p.meanSize = meanSize
		p.schedule(now, sent)
		p.add(peer, p.next, smallBlock, now)
		p.schedule(now, sent)
		p.advance(smallBlock.Size(), now)
	}
}

func TestSchedulingARunAllocatesOnlyForTheBlock(t *testing.T) {
	if allocations := testing.AllocsPerRun(1000, fetchOne(1000)); allocations > 2 {
		t.Errorf("a block needs %.0f allocations", allocations)
	}
}

// BenchmarkSchedule measures the pool's time for each block, while a peer has as many requests as it can get.
func BenchmarkSchedule(b *testing.B) {
	for name, meanSize := range map[string]int64{"run": 1000, "spread": defaultMaxSize} {
		b.Run(name, func(b *testing.B) {
			for fetch := fetchOne(meanSize); b.Loop(); {
				fetch()
			}
		})
	}
}
