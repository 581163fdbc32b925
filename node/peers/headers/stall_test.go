//go:build long

package headers

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	cometconfig "github.com/cometbft/cometbft/config"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/p2p/mock"

	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
)

// timedPeer answers each request after a delay, with at most the given number of headers.
type timedPeer struct {
	*mock.Peer
	from, to     *Reactor
	first, later time.Duration // the delays of the first and the later responses
	headers      int
}

func (p *timedPeer) NodeInfo() p2p.NodeInfo { return p2p.DefaultNodeInfo{Channels: []byte{Channel}} }

func (p *timedPeer) TrySend(e p2p.Envelope) bool {
	below := e.Message.(*Message).Below
	time.AfterFunc(p.first, func() {
		headers := p.from.below(below)
		p.to.Receive(p2p.Envelope{Src: p, Message: &Message{Below: below, Answer: true, Headers: headers[:min(len(headers), p.headers)]}})
	})
	p.first = p.later
	return true
}

// A slow or silent peer can at most double the time to fetch old headers, plus one timeout. This also holds if the honest
// peer misses its first request. The clock is simulated.
func TestFaultyPeerCannotStallTheBackfill(t *testing.T) {
	const (
		top      = 210
		known    = 10
		requests = 2
	)
	const quick, never = 100 * time.Millisecond, 24 * time.Hour
	c := chain{chaintest.NewPlanned(t, rand.New(rand.NewPCG(7, 7)), top+2, map[int64]int64{})}
	for _, honestFirst := range []time.Duration{quick, never} {
		for _, delay := range []time.Duration{quick, 900 * time.Millisecond, 9 * time.Second, never} {
			for _, headers := range []int{0, 1, maxHeaders} {
				j := join(t, c, top, known)
				synctest.Test(t, func(t *testing.T) {
					r, sw := New(j), p2p.NewSwitch(cometconfig.DefaultP2PConfig(), nil)
					sw.AddReactor("HEADERS", r)
					p2p.AddPeerToSwitchPeerSet(sw, &timedPeer{mock.NewPeer(nil), New(c), r, delay, delay, headers})
					p2p.AddPeerToSwitchPeerSet(sw, &timedPeer{mock.NewPeer(nil), New(c), r, honestFirst, quick, maxHeaders})
					began, honest := time.Now(), min(honestFirst, time.Second)+requests*quick
					r.Fetch(t.Context(), j.options)
					if took := time.Since(began); took > 2*honest+time.Second+minRetryDelay || j.LoadBlockMeta(1) == nil {
						t.Errorf("the backfill took %s, with a peer that sends %d headers after %s "+
							"and an honest first response after %s",
							took, headers, delay, honestFirst)
					}
				})
			}
		}
	}
}
