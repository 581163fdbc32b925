package blocksync

import (
	"fmt"
	"testing"
	"time"

	"github.com/cometbft/cometbft/p2p"
	sm "github.com/cometbft/cometbft/state"
)

func TestNodeCountsAsCaughtUpBasedOnPeerHeightsAndIdleTime(t *testing.T) {
	type claim struct{ base, height int64 }
	level := claim{1, 102}
	ahead := claim{1, 103}
	pruned := claim{200, 300}
	const day = 24 * time.Hour
	for name, c := range map[string]struct {
		claims        []claim
		idle, age     time.Duration // time since the last progress, and age of the latest block
		executed, end bool
	}{
		"no peers":                                {idle: day, age: day},
		"a level peer":                            {claims: []claim{level}, age: day, end: true},
		"a pruned peer":                           {claims: []claim{pruned}, age: day, end: true},
		"blocks arrive, although most peers lag":  {claims: []claim{ahead, level, level}, idle: time.Second, age: day, executed: true},
		"a false claim":                           {claims: []claim{ahead, level, level}, idle: 3 * time.Second, age: day, end: true},
		"a pause, while most peers lag behind":    {claims: []claim{ahead, {}, level}, idle: 3 * time.Second, age: day},
		"one member claims to be level":           {claims: []claim{ahead, level}, idle: 29 * time.Second, age: day},
		"no block arrives":                        {claims: []claim{ahead}, idle: 31 * time.Second, age: day, end: true},
		"a pause far from the end":                {claims: []claim{ahead}, idle: 5 * time.Minute, age: day, executed: true},
		"a false claim, with each new block":      {claims: []claim{ahead, level}, age: 5 * time.Second, executed: true, end: true},
		"a recent block, and all peers are ahead": {claims: []claim{ahead, ahead}, age: 5 * time.Second, executed: true},
		"a recent block from before the start":    {claims: []claim{ahead, level}, age: 20 * time.Second, executed: true},
	} {
		now := time.Unix(1e9, 0)
		s := &run{Reactor: &Reactor{pool: newPool(101, func() int64 { return testMaxSize })}, started: now.Add(-10 * time.Second)}
		if c.executed {
			s.executed = now.Add(-c.idle)
		}
		s.o.HaveThird = func(nodes []p2p.ID) bool { return len(nodes) >= 2 }
		s.state.LastBlockTime = now.Add(-c.age)
		for i, claim := range c.claims {
			s.pool.claim(&simulatedPeer{id: p2p.ID(fmt.Sprint(i))}, claim.base, claim.height, now.Add(-c.idle))
		}
		if got := s.caughtUp(now); got != c.end {
			t.Errorf("%s: caughtUp returned %v", name, got)
		}
	}
}

func TestMessageSizeLimitRisesOnlyIfMaxBlockSizeGrowsOrSyncStalls(t *testing.T) {
	maxSize, now := int64(7<<20), time.Unix(1e9, 0)
	s := &run{
		Reactor: New(Options{
			MaxBlockSize:     func() int64 { return maxSize },
			BlockSizeCeiling: 75 << 20,
			Ends:             func(_ sm.State, caughtUp bool, _ time.Duration) bool { return caughtUp },
		}),
	}
	channel := s.GetChannels()[0]
	want := func(when string, limit int) {
		t.Helper()
		if channel.RecvMessageCapacity != limit {
			t.Errorf("%s, the limit is %d, want %d", when, channel.RecvMessageCapacity, limit)
		}
	}
	s.RemovePeer(&simulatedPeer{}, nil)
	s.review(now)
	want("without a request", minMessageLimit)
	maxSize = 20 << 20
	s.requested = now.Add(-time.Hour)
	s.executed = now
	s.RemovePeer(&simulatedPeer{}, nil)
	s.review(now.Add(raiseLimitAfter))
	want("after maxBlockBytes was raised", 20<<20)
	s.review(now.Add(raiseLimitAfter + 1))
	want("after block sync has stalled", 75<<20)
}
