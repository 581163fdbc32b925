package keepalive

import (
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/p2p/conn"
	"github.com/cometbft/cometbft/p2p/mock"
	"github.com/cosmos/gogoproto/proto"

	"github.com/tallystick/tallystick/ledger"
)

// fakePeer is a connection whose count of received bytes a test controls.
type fakePeer struct {
	*mock.Peer
	channels []byte
	mu       sync.Mutex
	came     int64           // guarded by mu
	told     []ledger.Height // guarded by mu
}

func newFakePeer(channels ...byte) *fakePeer {
	p := &fakePeer{Peer: mock.NewPeer(net.IPv4(127, 0, 0, 1)), channels: channels}
	(*Reactor)(nil).InitPeer(p)
	return p
}

func (p *fakePeer) NodeInfo() p2p.NodeInfo { return p2p.DefaultNodeInfo{Channels: p.channels} }

func (p *fakePeer) Status() conn.ConnectionStatus {
	p.mu.Lock()
	defer p.mu.Unlock()
	var s conn.ConnectionStatus
	s.RecvMonitor.Bytes = p.came
	return s
}

func (p *fakePeer) TrySend(e p2p.Envelope) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.told = append(p.told, ledger.Height(e.Message.(*Status).Height))
	return true
}

func (p *fakePeer) speak() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.came++
}

// fakeSwitch records the connected peers, and when the others were disconnected.
type fakeSwitch struct {
	p2p.Switcher
	mu    sync.Mutex
	peers []p2p.Peer             // guarded by mu
	ended map[p2p.Peer]time.Time // guarded by mu
}

func (s *fakeSwitch) Peers() p2p.IPeerSet { return peerSet{sw: s} }

type peerSet struct {
	p2p.IPeerSet
	sw *fakeSwitch
}

func (s peerSet) Copy() []p2p.Peer {
	s.sw.mu.Lock()
	defer s.sw.mu.Unlock()
	return slices.Clone(s.sw.peers)
}

func (s *fakeSwitch) StopPeerForError(p p2p.Peer, _ any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.peers = slices.DeleteFunc(s.peers, func(q p2p.Peer) bool { return q == p })
	s.ended[p] = time.Now()
}

func (s *fakeSwitch) end(p p2p.Peer) (time.Time, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	at, ended := s.ended[p]
	return at, ended
}

// watching runs a reactor over some peers, in fake time.
func watching(t *testing.T, peers []p2p.Peer, f func(t *testing.T, sw *fakeSwitch)) {
	synctest.Test(t, func(t *testing.T) {
		sw := &fakeSwitch{peers: peers, ended: map[p2p.Peer]time.Time{}}
		r := New(func() ledger.Height { return 7 })
		r.SetSwitch(sw)
		if err := r.Start(); err != nil {
			t.Fatal(err)
		}
		f(t, sw)
		if err := r.Stop(); err != nil {
			t.Fatal(err)
		}
	})
}

// A silent peer is disconnected within seconds. A peer with occasional traffic stays connected, as does
// `tally join`, which may send only CometBFT's pings.
func TestSilentPeerIsDisconnected(t *testing.T) {
	silent := newFakePeer(Channel)
	speaking := newFakePeer(Channel)
	joining := newFakePeer()
	watching(t, []p2p.Peer{silent, speaking, joining}, func(t *testing.T, sw *fakeSwitch) {
		begun := time.Now()
		for range 120 {
			time.Sleep(time.Second)
			speaking.speak()
			if time.Since(begun)%time.Minute == 0 {
				joining.speak()
			}
		}
		if at, ended := sw.end(silent); !ended || at.Sub(begun) > 4*time.Second {
			t.Errorf("the silent peer: hung up %v after %s, want within 4 s", ended, at.Sub(begun))
		}
		for name, p := range map[string]*fakePeer{"speaking": speaking, "joining": joining} {
			if _, ended := sw.end(p); ended {
				t.Errorf("the %s peer was hung up on", name)
			}
		}
		time.Sleep(3 * time.Minute)
		if _, ended := sw.end(joining); !ended {
			t.Error("a joining peer that does not even ping is kept")
		}
	})
}

// The node sends its height periodically, and records the heights that peers report.
func TestPeersExchangeHeights(t *testing.T) {
	p := newFakePeer(Channel)
	watching(t, []p2p.Peer{p}, func(t *testing.T, _ *fakeSwitch) {
		if status := PeerStatusOf(p); status != nil {
			t.Errorf("a peer that has said nothing said %v", status)
		}
		time.Sleep(time.Second + interval/2)
		p.mu.Lock()
		if !slices.Equal(p.told, []ledger.Height{7, 7}) {
			t.Errorf("in a second the peer was told %v, want 7 twice", p.told)
		}
		p.mu.Unlock()
		(*Reactor)(nil).Receive(p2p.Envelope{Src: p, ChannelID: Channel, Message: &Status{9, time.Now().Add(time.Minute).UnixMilli()}})
		if status := PeerStatusOf(p); status == nil || *status != (PeerStatus{9, time.Minute, time.Now()}) {
			t.Errorf("the peer said 9 and a minute more, and %v is known", status)
		}
	})
}

func TestNewPeerIsSentTheHeightAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, p := New(func() ledger.Height { return 7 }), newFakePeer(Channel)
		r.SetSwitch(&fakeSwitch{})
		if err := r.Start(); err != nil {
			t.Fatal(err)
		}
		if r.AddPeer(p); !slices.Equal(p.told, []ledger.Height{7}) {
			t.Errorf("the peer was told %v, want 7", p.told)
		}
		if err := r.Stop(); err != nil {
			t.Fatal(err)
		}
	})
}

// The encoding of status messages must not change between releases, and decoding must ignore unknown fields.
func TestKeepaliveStatusEncodingIsStable(t *testing.T) {
	want := Status{300, 1_800_000_000_000}
	bytes, err := proto.Marshal(&want)
	if err != nil || !slices.Equal(bytes, []byte{0x08, 0xac, 0x02, 0x10, 0x80, 0xa0, 0xf1, 0xc2, 0xb1, 0x34}) {
		t.Errorf("%x, %v", bytes, err)
	}
	var got Status
	if err := proto.Unmarshal(append(bytes, 0x1a, 1, 7), &got); err != nil || got != want {
		t.Errorf("%v, %v", &got, err)
	}
}
