//go:build long

package statesync

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	abci "github.com/cometbft/cometbft/abci/types"
	cometconfig "github.com/cometbft/cometbft/config"
	"github.com/cometbft/cometbft/libs/log"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/p2p/mock"
	ssproto "github.com/cometbft/cometbft/proto/tendermint/statesync"
	"github.com/cometbft/cometbft/proxy"
	cometsync "github.com/cometbft/cometbft/statesync"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/snapshot"
)

// server is a peer with a snapshot, which CometBFT's own reactor serves.
type server struct {
	proxy.AppConnSnapshot
	snapshots []*snapshot.Snapshot
	chunk     func(i int, packed []byte) []byte // returns the chunk to serve, or nil for none
	asked     atomic.Int32
}

func (s *server) ListSnapshots(context.Context, *abci.RequestListSnapshots) (*abci.ResponseListSnapshots, error) {
	out := &abci.ResponseListSnapshots{}
	for _, s := range s.snapshots {
		out.Snapshots = append(out.Snapshots, &abci.Snapshot{
			Height:   uint64(s.Height),
			Format:   snapshot.Format,
			Chunks:   uint32(s.Chunks()),
			Hash:     s.Hash[:],
			Metadata: s.Text,
		})
	}
	return out, nil
}

func (s *server) LoadSnapshotChunk(_ context.Context, req *abci.RequestLoadSnapshotChunk) (*abci.ResponseLoadSnapshotChunk, error) {
	s.asked.Add(1)
	for _, one := range s.snapshots {
		if uint64(one.Height) == req.Height {
			packed, err := one.Chunk(int(req.Chunk))
			return &abci.ResponseLoadSnapshotChunk{Chunk: s.chunk(int(req.Chunk), packed)}, err
		}
	}
	return &abci.ResponseLoadSnapshotChunk{}, nil
}

func honest(_ int, packed []byte) []byte { return packed }

// made writes a snapshot with several chunks. Its state root is unset, because these tests do not verify it.
func made(t *testing.T, height ledger.Height) *snapshot.Snapshot {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "s")
	w, err := snapshot.NewWriter(dir, snapshot.Manifest{Network: "test", Height: height}, func(time.Duration) error { return nil })
	if err == nil {
		err = w.State(func(yield func(key, value []byte) bool) {
			for i := range 5 {
				if !yield(fmt.Appendf(nil, "key %d", i), bytes.Repeat([]byte{byte(height)}, snapshot.ChunkBytes-100)) {
					return
				}
			}
		})
	}
	if err == nil {
		err = w.Proof(func(to io.Writer) error { _, err := fmt.Fprint(to, "proof of ", height); return err })
	}
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	s, err := snapshot.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// fetch connects a new node to the servers, runs Fetch, and returns the height of the restored snapshot.
func fetch(t *testing.T, ctx context.Context, o Options, servers ...*server) (ledger.Height, error) {
	t.Helper()
	r := NewReactor()
	c := cometconfig.DefaultP2PConfig()
	c.AllowDuplicateIP = true
	o.offerTimeout = 300 * time.Millisecond
	switches := p2p.MakeConnectedSwitches(c, 1+len(servers), func(i int, sw *p2p.Switch) *p2p.Switch {
		sw.SetLogger(log.NewNopLogger())
		if i == 0 {
			sw.AddReactor("STATESYNC", r)
		} else {
			sw.AddReactor("STATESYNC", cometsync.NewReactor(*cometconfig.DefaultStateSyncConfig(), servers[i-1], nil, cometsync.NopMetrics()))
		}
		return sw
	}, func(all []*p2p.Switch, i, j int) {
		if i == 0 {
			go p2p.Connect2Switches(all, i, j) // blocks until Fetch has seen the peer
		}
	})
	defer func() {
		for _, sw := range switches {
			_ = sw.Stop()
		}
	}()
	var got ledger.Height
	if o.Dir == "" {
		o.Dir = t.TempDir()
	}
	if o.Prove == nil {
		o.Prove = func(*snapshot.Snapshot) error { return nil }
	}
	if o.Restore == nil {
		o.Restore = func(s *snapshot.Snapshot) error {
			for i := range s.Chunks() {
				if !s.Has(i) {
					return fmt.Errorf("chunk %d is not there", i)
				}
			}
			got = s.Height
			return nil
		}
	}
	if o.CheckSpace == nil {
		o.CheckSpace = func() error { return nil }
	}
	if o.Progress == nil {
		o.Progress = func(*snapshot.Snapshot, int) {}
	}
	o.Log = slog.New(slog.NewTextHandler(t.Output(), nil))
	err := r.Fetch(ctx, o)
	return got, err
}

// The newest valid snapshot is fetched, even if some peers misbehave.
func TestFetchRestoresTheNewestSnapshotDespiteFaultyPeers(t *testing.T) {
	old, newest := made(t, 5), made(t, 9)
	good := &server{snapshots: []*snapshot.Snapshot{old, newest}, chunk: honest}
	for name, bad := range map[string]*server{
		"has only the older one": {snapshots: []*snapshot.Snapshot{old}, chunk: honest},
		"has nothing":            {},
		"sends other bytes":      {snapshots: good.snapshots, chunk: func(int, []byte) []byte { return []byte("mine") }},
		"sends another chunk": {snapshots: good.snapshots, chunk: func(i int, _ []byte) []byte {
			packed, _ := newest.Chunk((i + 1) % newest.Chunks())
			return packed
		}},
		"has lost the chunks": {snapshots: good.snapshots, chunk: func(int, []byte) []byte { return nil }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if height, err := fetch(t, t.Context(), Options{}, bad, good); height != 9 || err != nil {
				t.Errorf("fetched height %d, %v", height, err)
			}
		})
	}
}

// A snapshot with an invalid proof or state is abandoned for the next one. Fetch fails if none remains.
func TestFetchSkipsInvalidSnapshots(t *testing.T) {
	old, newest := made(t, 5), made(t, 9)
	lie := errors.New("it is of another chain")
	reject := func(height ledger.Height) func(*snapshot.Snapshot) error {
		return func(s *snapshot.Snapshot) error {
			if s.Height >= height {
				return lie
			}
			return nil
		}
	}
	both := &server{snapshots: []*snapshot.Snapshot{old, newest}, chunk: honest}
	if height, err := fetch(t, t.Context(), Options{Prove: reject(9)}, both); height != 5 || err != nil {
		t.Errorf("fetched height %d, %v", height, err)
	}
	if _, err := fetch(t, t.Context(), Options{Restore: reject(0)}, both); !errors.Is(err, ErrNoSnapshot) {
		t.Errorf("none is good: %v", err)
	}
	full := &fs.PathError{Op: "write", Path: "x", Err: errors.New("no space left")}
	if _, err := fetch(t, t.Context(), Options{Restore: func(*snapshot.Snapshot) error { return full }}, both); !errors.Is(err, full) {
		t.Errorf("the disk is full: %v", err)
	}
}

// If a peer withholds or corrupts the newest snapshot, Fetch uses an older snapshot. If there is none, Fetch fails.
func TestFetchSkipsWithheldOrCorruptSnapshots(t *testing.T) {
	t.Parallel()
	old, newest := made(t, 5), made(t, 9)
	over := make(chan struct{})
	defer close(over)
	silent := &server{snapshots: []*snapshot.Snapshot{newest}, chunk: func(int, []byte) []byte { <-over; return nil }}
	good := &server{snapshots: []*snapshot.Snapshot{old}, chunk: honest}
	if height, err := fetch(t, t.Context(), Options{chunkTimeout: time.Second}, silent, good); height != 5 || err != nil {
		t.Errorf("fetched height %d, and one peer is silent: %v", height, err)
	}
	last, err := newest.Chunk(newest.Chunks() - 1)
	if err != nil {
		t.Fatal(err)
	}
	damaged := func(_ int, packed []byte) []byte {
		if bytes.Equal(packed, last) {
			return packed[1:]
		}
		return packed
	}
	if height, err := fetch(t, t.Context(), Options{}, &server{snapshots: []*snapshot.Snapshot{old, newest}, chunk: damaged}); height != 5 || err != nil {
		t.Errorf("fetched height %d, and the newest snapshot is damaged: %v", height, err)
	}
	if _, err := fetch(t, t.Context(), Options{}, &server{snapshots: []*snapshot.Snapshot{newest}, chunk: damaged}); !errors.Is(err, ErrNoSnapshot) {
		t.Errorf("the only snapshot is damaged: %v", err)
	}
}

// offer makes a peer offer a snapshot that consists only of a manifest.
func (f *fetcher) offer(t *testing.T, p p2p.Peer, height ledger.Height) {
	t.Helper()
	text, err := json.MarshalIndent(snapshot.Manifest{
		Format:      snapshot.Format,
		Height:      height,
		ProofChunks: make([]crypto.Hash, 1),
		StateChunks: make([]crypto.Hash, 1),
	}, "", "  ")
	if err == nil {
		err = f.handle(event{peer: p, message: &ssproto.SnapshotsResponse{Format: snapshot.Format, Metadata: append(text, '\n')}})
	}
	if err != nil {
		t.Fatal(err)
	}
}

// The fetcher forgets snapshots that a peer no longer offers. Otherwise a peer could exhaust memory by changing its
// offers.
func TestWithdrawnSnapshotOffersAreDiscarded(t *testing.T) {
	f, p := newFetcher(Options{Dir: t.TempDir(), Log: slog.New(slog.DiscardHandler)}), mock.NewPeer(nil)
	for height := range ledger.Height(5) {
		if err := f.handle(event{peer: p}); err != nil { // the peer reconnects
			t.Fatal(err)
		}
		f.offer(t, p, 10+height)
		f.askOffers()
		f.offer(t, p, 20+height)
		if len(f.offers) != 1 {
			t.Errorf("%d offers are remembered", len(f.offers))
		}
	}
}

// A partial download is kept for a limited time while its peer is offline.
func TestPartialDownloadSurvivesABriefDisconnect(t *testing.T) {
	f := newFetcher(Options{
		Dir: t.TempDir(), Log: slog.New(slog.DiscardHandler), Progress: func(*snapshot.Snapshot, int) {}, CheckSpace: func() error { return nil },
	})
	newer, older := mock.NewPeer(nil), mock.NewPeer(nil)
	after := func(passed time.Duration, want ledger.Height) {
		t.Helper()
		f.clock += passed
		if _, err := f.proceed(); err != nil {
			t.Fatal(err)
		}
		if f.chosen == nil || f.chosen.Height != want {
			t.Fatalf("chosen is %+v, and not height %d", f.chosen, want)
		}
	}
	for p, height := range map[p2p.Peer]ledger.Height{newer: 9, older: 5} {
		if err := f.handle(event{peer: p}); err != nil {
			t.Fatal(err)
		}
		f.offer(t, p, height)
	}
	after(2*offerTimeout, 9)
	if err := f.handle(event{peer: newer, gone: true}); err != nil {
		t.Fatal(err)
	}
	after(0, 9)
	f.offer(t, older, 5)
	after(2*offerTimeout, 9)
	begun := f.chosen
	if err := f.handle(event{peer: newer}); err != nil {
		t.Fatal(err)
	}
	f.offer(t, newer, 9)
	after(0, 9)
	if f.chosen != begun || !begun.peers[newer.ID()] {
		t.Error("what is here is read again")
	}
	if err := f.handle(event{peer: newer, gone: true}); err != nil {
		t.Fatal(err)
	}
	after(0, 9)
	f.offer(t, older, 5)
	after(2*discoveryTimeout, 5)
}

// Fetching stops if the disk is nearly full.
func TestFetchStopsIfTheDiskIsNearlyFull(t *testing.T) {
	t.Parallel()
	full := errors.New("the disk is nearly full")
	left := 3
	o := Options{CheckSpace: func() error {
		if left--; left < 0 {
			return full
		}
		return nil
	}}
	if _, err := fetch(t, t.Context(), o, &server{snapshots: []*snapshot.Snapshot{made(t, 9)}, chunk: honest}); !errors.Is(err, full) {
		t.Errorf("fetched with %v", err)
	}
}

// Chunks fetched before an interruption are not fetched again.
func TestInterruptedFetchResumes(t *testing.T) {
	s := &server{snapshots: []*snapshot.Snapshot{made(t, 9)}, chunk: honest}
	ctx, interrupt := context.WithCancel(t.Context())
	o := Options{Dir: t.TempDir(), Progress: func(_ *snapshot.Snapshot, here int) {
		if here == 4 {
			interrupt()
		}
	}}
	if _, err := fetch(t, ctx, o, s); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	s.snapshots = append(s.snapshots, made(t, 12)) // a newer snapshot must not discard the partial download
	first := s.asked.Swap(0)
	o.Progress = nil
	if height, err := fetch(t, t.Context(), o, s); height != 9 || err != nil {
		t.Errorf("fetched height %d, %v", height, err)
	}
	if again := s.asked.Load(); again > int32(s.snapshots[0].Chunks())-4 {
		t.Errorf("%d chunks were asked for, and then %d more", first, again)
	}
	if entries, err := os.ReadDir(o.Dir); err != nil || len(entries) != 1 {
		t.Errorf("left: %v, %v", entries, err)
	}
}

func TestFetchCanGiveUpIfNoPeerIsConnected(t *testing.T) {
	giveUp := errors.New("no peer")
	err := NewReactor().Fetch(t.Context(), Options{Dir: t.TempDir(), Disconnected: func(silence time.Duration) error {
		if silence > 0 {
			return giveUp
		}
		return nil
	}})
	if !errors.Is(err, giveUp) {
		t.Error(err)
	}
}
