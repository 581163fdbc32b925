//go:build long

package statesync

import (
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/p2p/mock"
	ssproto "github.com/cometbft/cometbft/proto/tendermint/statesync"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/snapshot"
)

// scripted is a fake snapshot peer. The test defines its behaviour in the act function.
type scripted struct {
	p2p.Peer
	t          *testing.T
	f          *fetcher
	has        *snapshot.Snapshot
	chunk      []byte                        // if set, sent in response to every chunk request
	act        func(p *scripted, second int) // runs once per simulated second
	requests   []*ssproto.ChunkRequest
	offerDue   bool
	offersFrom int  // the simulated second from which it offers its snapshot
	full       bool // its send queue accepts no chunk requests
}

func (p *scripted) TrySend(e p2p.Envelope) bool {
	request, chunk := e.Message.(*ssproto.ChunkRequest)
	switch {
	case !chunk:
		p.offerDue = true
	case p.full:
		return false
	default:
		p.requests = append(p.requests, request)
	}
	return true
}

func (p *scripted) send(message any) {
	if err := p.f.handle(event{peer: p, message: message}); err != nil {
		p.t.Fatal(err)
	}
}

func (p *scripted) offer() {
	p.offerDue = false
	p.send(&ssproto.SnapshotsResponse{Format: snapshot.Format, Metadata: p.has.Text})
}

func (p *scripted) disconnect() {
	p.requests = nil
	if err := p.f.handle(event{peer: p, gone: true}); err != nil {
		p.t.Fatal(err)
	}
}

func (p *scripted) reconnect() {
	p.disconnect()
	p.send(nil)
	p.offer()
}

// answer responds to the oldest request, as an honest peer does.
func (p *scripted) answer() {
	if len(p.requests) == 0 {
		return
	}
	r := p.requests[0]
	if r.Height != uint64(p.has.Height) {
		p.refuse()
		return
	}
	chunk, err := p.has.Chunk(int(r.Index))
	if p.chunk != nil {
		chunk = p.chunk
	} else if err != nil {
		p.t.Fatal(err)
	}
	p.requests = p.requests[1:]
	p.send(&ssproto.ChunkResponse{Height: r.Height, Index: r.Index, Chunk: chunk})
}

// refuse answers all pending chunk requests by reporting that the chunk is missing.
func (p *scripted) refuse() {
	for _, r := range p.requests {
		p.send(&ssproto.ChunkResponse{Height: r.Height, Index: r.Index, Missing: true})
	}
	p.requests = nil
}

var errSilence = errors.New("no peer is reachable")

// simulate runs a fetcher for up to an hour of simulated time, and returns the height of the restored snapshot.
func simulate(t *testing.T, peers ...*scripted) (ledger.Height, error) {
	t.Helper()
	return simulateIn(t, t.TempDir(), func() error { return nil }, peers...)
}

// simulateIn is like simulate, with the given download directory and Options.CheckSpace.
func simulateIn(t *testing.T, dir string, checkSpace func() error, peers ...*scripted) (ledger.Height, error) {
	t.Helper()
	return simulateWith(t, dir, checkSpace, func(*fetcher) {}, peers...)
}

// simulateWith is like simulateIn, and calls `prepare` once the peers are connected.
func simulateWith(t *testing.T, dir string, checkSpace func() error, prepare func(*fetcher), peers ...*scripted) (restored ledger.Height, err error) {
	t.Helper()
	f := newFetcher(Options{
		Dir: dir, Log: slog.New(slog.DiscardHandler), Progress: func(*snapshot.Snapshot, int) {}, CheckSpace: checkSpace,
		Prove:   func(*snapshot.Snapshot) error { return nil },
		Restore: func(s *snapshot.Snapshot) error { restored = s.Height; return nil },
		Disconnected: func(silence time.Duration) error {
			if silence > 10*time.Minute {
				return errSilence
			}
			return nil
		},
	})
	for _, p := range peers {
		p.Peer = mock.NewPeer(nil)
		p.t = t
		p.f = f
		p.send(nil)
	}
	prepare(f)
	for second := range 3600 {
		for _, p := range peers {
			if p.offerDue && second >= p.offersFrom {
				p.offer()
			}
			p.act(p, second)
		}
		f.clock += time.Second
		f.lastPoll = time.Now()
		if done, err := f.proceed(); done || err != nil {
			return restored, err
		}
	}
	t.Fatal("the download has not ended after an hour")
	return 0, nil
}

func TestOnePeerCannotStallASnapshotDownload(t *testing.T) {
	old := made(t, 5)
	newer := made(t, 9)
	newest := made(t, 12)
	// alternate delivers one chunk of a snapshot, abandons the snapshot and offers the other one.
	alternate := func(abandon func(*scripted)) func(*scripted, int) {
		return func(p *scripted, _ int) {
			if len(p.requests) > 0 {
				p.answer()
				p.has = map[*snapshot.Snapshot]*snapshot.Snapshot{newer: newest, newest: newer}[p.has]
				abandon(p)
			}
		}
	}
	for name, act := range map[string]func(*scripted, int){
		"answers Missing":               func(p *scripted, _ int) { p.refuse() },
		"answers Missing and re-offers": func(p *scripted, _ int) { p.refuse(); p.offer() },
		"is silent and re-offers":       func(p *scripted, _ int) { p.offer() },
		"reads no requests":             func(p *scripted, _ int) { p.full = true },
		"reconnects at once":            func(p *scripted, _ int) { p.reconnect() },
		"reconnects before each timeout": func(p *scripted, second int) {
			if second%100 == 99 {
				p.reconnect()
			}
		},
		"switches snapshots with Missing":    alternate((*scripted).refuse),
		"switches snapshots by reconnecting": alternate((*scripted).reconnect),
	} {
		t.Run(name, func(t *testing.T) {
			good := &scripted{has: old, act: func(p *scripted, _ int) { p.answer() }}
			if height, err := simulate(t, &scripted{has: newer, act: act}, good); height != 5 || err != nil {
				t.Errorf("with an honest peer: restored height %d, %v", height, err)
			}
			if _, err := simulate(t, &scripted{has: newer, act: act}); !errors.Is(err, ErrNoSnapshot) {
				t.Errorf("alone: %v", err)
			}
		})
	}
}

func TestSnapshotDownloadFailsIfTheOnlyPeerKeepsDisconnecting(t *testing.T) {
	brief := &scripted{has: made(t, 9), act: func(p *scripted, _ int) { p.reconnect(); p.disconnect() }}
	if _, err := simulate(t, brief); !errors.Is(err, errSilence) {
		t.Error(err)
	}
}

// The peer first responds just before Fetch would give up after ten minutes, and then disconnects. Fetch must wait for a
// reconnection that takes 25 s, but not for one that takes 35 s.
func TestSnapshotDownloadWaitsBrieflyForAPeerToReconnect(t *testing.T) {
	has := made(t, 5)
	for offline, want := range map[int]error{25: nil, 35: errSilence} {
		late := &scripted{has: has, act: func(p *scripted, second int) {
			switch second {
			case 0, 596:
				p.disconnect()
			case 595, 596 + offline:
				p.reconnect()
			}
			p.answer()
		}}
		if _, err := simulate(t, late); !errors.Is(err, want) {
			t.Errorf("offline for %d s: %v; want %v", offline, err, want)
		}
	}
}

// The peer accepts each connection and closes it at once, as a peer does when the node is not on its allowlist.
func TestRejectedConnectionsDoNotKeepASnapshotDownloadWaiting(t *testing.T) {
	rejecting := &scripted{has: made(t, 5), act: func(p *scripted, second int) {
		if second%2 == 0 {
			p.disconnect()
		} else {
			p.send(nil)
			p.offerDue = false
		}
	}}
	if _, err := simulate(t, rejecting); !errors.Is(err, errSilence) {
		t.Error(err)
	}
}

func TestFetchSucceedsIfThePeerReconnectsOrReplacesItsSnapshot(t *testing.T) {
	old, newer := made(t, 5), made(t, 9)
	for name, c := range map[string]struct {
		act  func(*scripted, int)
		want ledger.Height
	}{
		"deletes the snapshot during the download": {func(p *scripted, second int) {
			if second == 4 {
				p.has = newer
			}
			p.answer()
		}, 9},
		"disconnects several times per chunk": {func(p *scripted, second int) {
			if second%5 == 4 {
				p.answer()
			}
			p.reconnect()
		}, 5},
	} {
		t.Run(name, func(t *testing.T) {
			if height, err := simulate(t, &scripted{has: old, act: c.act}); height != c.want || err != nil {
				t.Errorf("restored height %d, %v", height, err)
			}
		})
	}
}
