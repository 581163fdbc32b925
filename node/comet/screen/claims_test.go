package screen

import (
	"log/slog"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/p2p/mock"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
	"github.com/cometbft/cometbft/types"
	"github.com/prometheus/client_golang/prometheus"
)

// pool records the heights that block sync would use. Its node has 100 blocks, and gains one per second for a given time.
type pool struct {
	p2p.BaseReactor
	wrapper *syncReactor
	members map[p2p.ID]string
	heights map[p2p.ID]int64 // guarded by the wrapper's claims.mu
	began   time.Time
}

func (p *pool) Receive(e p2p.Envelope) {
	p.heights[e.Src.ID()] = e.Message.(*bcproto.StatusResponse).Height
}

func (p *pool) RemovePeer(peer p2p.Peer, _ any) { delete(p.heights, peer.ID()) }

func newPool(t *testing.T, progress time.Duration) *pool {
	p := &pool{members: map[p2p.ID]string{}, heights: map[p2p.ID]int64{}, began: time.Now()}
	p.BaseReactor = *p2p.NewBaseReactor("Pool", p)
	s := New(Options{
		Member: func(_ types.Address, node p2p.ID) string { return p.members[node] },
		Log:    slog.New(slog.DiscardHandler), Registry: prometheus.NewRegistry(),
	})
	height := func() int64 { return 100 + int64(min(time.Since(p.began), progress).Seconds()) }
	p.wrapper = s.BlockSync(p, func() bool { return true }, height).(*syncReactor)
	if err := p.wrapper.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = p.wrapper.Stop()
		time.Sleep(reviewInterval)
	})
	return p
}

func (p *pool) connect(member string, height int64) p2p.Peer {
	peer := mock.NewPeer(net.IPv4(127, 0, 0, 1))
	p.members[peer.ID()] = member
	p.claim(peer, height)
	return peer
}

func (p *pool) claim(peer p2p.Peer, height int64) {
	p.wrapper.Receive(p2p.Envelope{Src: peer, Message: &bcproto.StatusResponse{Height: height}})
}

func (p *pool) highest() (height int64) {
	p.wrapper.claims.mu.Lock()
	defer p.wrapper.claims.mu.Unlock()
	for _, h := range p.heights {
		height = max(height, h)
	}
	return height
}

func TestOnlyAStalledMinorityLosesItsClaim(t *testing.T) {
	const stalled = firstRequestAfter + stalledAfter + reviewInterval
	for name, c := range map[string]struct {
		ahead, level    []string // a member for each peer
		progress, after time.Duration
		withdrawn       bool
	}{
		"one of three":               {[]string{"a"}, []string{"b", "c"}, 0, stalled, true},
		"one member with many nodes": {[]string{"a", "a", "a"}, []string{"b", "c"}, 0, stalled, true},
		"two of five":                {[]string{"a", "b"}, []string{"c", "d", "e"}, 0, stalled, true},
		"after some blocks":          {[]string{"a"}, []string{"b", "c"}, 10 * time.Second, 13 * time.Second, true},
		"before the first request":   {[]string{"a"}, []string{"b", "c"}, 0, firstRequestAfter, false},
		"while blocks arrive":        {[]string{"a"}, []string{"b", "c"}, time.Hour, time.Minute, false},
		"the only peer":              {[]string{"a"}, nil, 0, time.Minute, false},
		"against one member":         {[]string{"a"}, []string{"b", "b", "b"}, 0, time.Minute, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPool(t, c.progress)
				for i, member := range slices.Concat(c.ahead, c.level) {
					p.connect(member, map[bool]int64{true: 1000, false: 102}[i < len(c.ahead)])
				}
				time.Sleep(c.after)
				if withdrawn := p.highest() < 1000; withdrawn != c.withdrawn {
					t.Errorf("withdrawn: %t, want %t", withdrawn, c.withdrawn)
				}
			})
		})
	}
}

func TestWithdrawnClaimReturnsOnlyIfTheMajorityDisconnects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPool(t, 0)
		ahead, level := p.connect("a", 1000), p.connect("b", 100)
		p.connect("c", 100)
		time.Sleep(time.Minute)
		if p.claim(ahead, 1001); p.highest() != 100 {
			t.Error("repeating the claim restored it")
		}
		if err := level.Stop(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if p.claim(ahead, 1002); p.highest() != 1002 {
			t.Error("the claim is ignored although no majority contradicts it")
		}
	})
}
