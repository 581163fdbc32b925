package peers

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cometbft/cometbft/p2p"
)

const (
	lowID  = "1111111111111111111111111111111111111111"
	selfID = "5555555555555555555555555555555555555555"
	highID = "9999999999999999999999999999999999999999"
)

// fakeSwitch is a network of peers that are up or down.
type fakeSwitch struct {
	p2p.IPeerSet // only Has is called
	mu           sync.Mutex
	up           map[p2p.ID]bool
	hangsUp      bool // peers accept the connection and close it at once
	connected    map[p2p.ID]bool
	dials        []time.Time
	ports        []uint16 // of the dials
}

func newFakeSwitch() *fakeSwitch {
	return &fakeSwitch{up: map[p2p.ID]bool{}, connected: map[p2p.ID]bool{}}
}

func (s *fakeSwitch) Peers() p2p.IPeerSet { return s }

func (s *fakeSwitch) Has(id p2p.ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.connected[id]
}

func (s *fakeSwitch) DialPeerWithAddress(a *p2p.NetAddress) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dials = append(s.dials, time.Now())
	s.ports = append(s.ports, a.Port)
	if !s.up[a.ID] {
		return errors.New("connection refused")
	}
	s.connected[a.ID] = !s.hangsUp
	return nil
}

func (s *fakeSwitch) change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// noAddresses returns an empty address cache, as at a node's first start.
func noAddresses(t *testing.T) *addresses {
	return loadAddresses(filepath.Join(t.TempDir(), "peers.json"), slog.New(slog.DiscardHandler))
}

// dialling runs redial for one peer in fake time.
func dialling(t *testing.T, peer string, f func(t *testing.T, s *fakeSwitch)) {
	t.Helper()
	dialAndTell(t, peer, slog.DiscardHandler, f)
}

// dialAndTell is like dialling, with the given log handler.
func dialAndTell(t *testing.T, peer string, log slog.Handler, f func(t *testing.T, s *fakeSwitch)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := newFakeSwitch()
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			Dial(ctx, s, filepath.Join(t.TempDir(), "peers.json"), NewList(selfID, []string{peer + "@127.0.0.1:26656"}), slog.New(log))
		}()
		f(t, s)
		cancel()
		<-ended
	})
}

// A peer that is offline for days is redialled at a limited rate, and is connected within seconds of its return.
func TestRedialNeverGivesUp(t *testing.T) {
	dialling(t, highID, func(t *testing.T, s *fakeSwitch) {
		const away = 3 * 24 * time.Hour
		time.Sleep(away)
		s.change(func() {
			if least, most := int(away/(2*maxRedial)), int(away/(maxRedial/2))+20; len(s.dials) < least || len(s.dials) > most {
				t.Errorf("%d dials in %s, want %d to %d", len(s.dials), away, least, most)
			}
			s.up[highID] = true
		})
		time.Sleep(2 * maxRedial)
		if !s.Has(highID) {
			t.Error("the peer is back and not connected")
		}
	})
}

// A connected peer is not dialled again. After it disconnects, it is redialled at once.
func TestDisconnectedPeerIsRedialledAtOnce(t *testing.T) {
	dialling(t, highID, func(t *testing.T, s *fakeSwitch) {
		before := 0 // number of dials so far; one may already have failed
		s.change(func() { s.up[highID], before = true, len(s.dials) })
		time.Sleep(time.Hour)
		s.change(func() {
			if dials := len(s.dials) - before; dials != 1 {
				t.Errorf("%d dials of a peer that was up, want 1", dials)
			}
			s.connected[highID] = false
		})
		time.Sleep(pollConnected + time.Millisecond)
		if !s.Has(highID) {
			t.Error("a lost peer was not dialled again")
		}
	})
}

// A peer that closes each connection at once is redialled slowly, and the likely cause is logged once.
func TestRedialBacksOffIfThePeerClosesEveryConnection(t *testing.T) {
	var log bytes.Buffer
	defer func() {
		if told := strings.Count(log.String(), ErrRejected.Error()); told != 1 {
			t.Errorf("told %d times of a peer that hangs up, want once:\n%s", told, log.String())
		}
	}()
	dialAndTell(t, highID, slog.NewTextHandler(&log, nil), func(t *testing.T, s *fakeSwitch) {
		s.change(func() { s.up[highID], s.hangsUp = true, true })
		time.Sleep(time.Hour)
		s.change(func() {
			if most := int(time.Hour/(maxRedial/2)) + 20; len(s.dials) > most {
				t.Errorf("%d dials in an hour, want at most %d", len(s.dials), most)
			}
		})
	})
}

func TestNodeWithTheLowerIDDialsFirst(t *testing.T) {
	for peer, want := range map[string]time.Duration{highID: 0, lowID: yieldToPeer} {
		dialling(t, peer, func(t *testing.T, s *fakeSwitch) {
			begun := time.Now()
			time.Sleep(2 * yieldToPeer)
			s.change(func() {
				if len(s.dials) == 0 || s.dials[0].Sub(begun) != want {
					t.Errorf("peer %s: dialled at %v, want after %s", peer, s.dials, want)
				}
			})
		})
	}
}

func TestNodeDoesNotDialItself(t *testing.T) {
	dialling(t, selfID, func(t *testing.T, s *fakeSwitch) {
		time.Sleep(time.Minute)
		s.change(func() {
			if len(s.dials) != 0 {
				t.Error("the node dialled itself")
			}
		})
	})
}

func TestDialErrorIsIgnoredOnlyIfThePeerIsAlreadyConnected(t *testing.T) {
	for _, c := range []struct {
		err  error
		want bool // whether an error is expected
	}{
		{nil, false},
		{p2p.ErrCurrentlyDialingOrExistingAddress{Addr: "x"}, false},
		{fmt.Errorf("wrapped: %w", p2p.ErrCurrentlyDialingOrExistingAddress{Addr: "x"}), false},
		{errors.New("refused"), true},
		{p2p.ErrRejected{}, true},
	} {
		if err := dialPeer(t.Context(), failingDialer{c.err}, noAddresses(t), highID+"@127.0.0.1:1"); (err != nil) != c.want {
			t.Errorf("%v becomes %v", c.err, err)
		}
	}
	if err := dialPeer(t.Context(), failingDialer{}, noAddresses(t), "no address"); err == nil {
		t.Error("a malformed address was dialled")
	}
}

type failingDialer struct{ err error }

func (d failingDialer) DialPeerWithAddress(*p2p.NetAddress) error { return d.err }
func (d failingDialer) Peers() p2p.IPeerSet                       { return nil }

// A joining node chooses among the snapshots that peers offer in the first second. So DialAtOnce, unlike Dial, must not
// wait for peers with a lower node ID to dial first.
func TestDialAtOnceDialsAllPeersWithoutDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFakeSwitch()
		s.up[lowID], s.up[highID] = true, true
		peers := []string{lowID + "@127.0.0.1:26656", highID + "@127.0.0.1:26657"}
		go DialAtOnce(t.Context(), s, filepath.Join(t.TempDir(), "peers.json"), NewList(selfID, peers), slog.New(slog.DiscardHandler))
		time.Sleep(time.Millisecond)
		if !s.Has(lowID) || !s.Has(highID) {
			t.Errorf("connected to the lower ID: %t; to the higher ID: %t", s.Has(lowID), s.Has(highID))
		}
	})
}

func TestOnlyTheCurrentEntriesAreDialled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, list := newFakeSwitch(), NewList(selfID, nil)
		go Dial(t.Context(), s, filepath.Join(t.TempDir(), "peers.json"), list, slog.New(slog.DiscardHandler))
		for _, ports := range [][]uint16{{1}, {2}, nil, {2}} {
			var entries []string
			for _, port := range ports {
				entries = append(entries, fmt.Sprintf("%s@127.0.0.1:%d", highID, port))
			}
			list.Set(entries)
			time.Sleep(time.Second)
			s.change(func() { s.ports = nil })
			time.Sleep(time.Minute)
			s.change(func() {
				if got := slices.Compact(s.ports); !slices.Equal(got, ports) {
					t.Errorf("dialled the ports %v, want %v", got, ports)
				}
			})
		}
	})
}

func TestListHasTheOutcomeOfTheLatestDial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, list := newFakeSwitch(), NewList(selfID, []string{highID + "@127.0.0.1:1"})
		go Dial(t.Context(), s, filepath.Join(t.TempDir(), "peers.json"), list, slog.New(slog.DiscardHandler))
		for _, c := range []struct{ up, rejects bool }{{false, false}, {true, true}, {true, false}} {
			s.change(func() { s.up[highID], s.hangsUp = c.up, c.rejects })
			time.Sleep(time.Minute)
			if err := list.Peers()[0].Failure; errors.Is(err, ErrRejected) != c.rejects || (err == nil) != s.Has(highID) {
				t.Errorf("%+v: %v", c, err)
			}
		}
	})
}
