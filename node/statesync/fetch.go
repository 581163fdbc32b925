package statesync

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"time"

	cometsync "github.com/cometbft/cometbft/statesync"

	"github.com/cometbft/cometbft/p2p"
	ssproto "github.com/cometbft/cometbft/proto/tendermint/statesync"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/node/snapshot"
)

const (
	// offersWithin is how long peers are waited for, whose offers may be better than the first.
	offersWithin = time.Second
	// chunkWithin is how long a peer may take for a chunk, which is a slow line's time.
	chunkWithin = 2 * time.Minute
	// noneWithin is how long peers have if none has a snapshot so far: to do without one may
	// take days.
	noneWithin = 15 * time.Second
	// maxFaults is how often a peer may send what is no good, or nothing.
	maxFaults = 3
	// maxOffers bounds what one peer can make this node remember. Nodes keep a few.
	maxOffers = 16
	// atOnce is how many chunks one peer is asked for at a time: the second is on its way
	// while the first is checked.
	atOnce = 2
	look   = 100 * time.Millisecond
)

// ErrNone: the peers have no snapshot, or none that is good.
var ErrNone = errors.New("no peer has a snapshot")

// Options say what Fetch is to fetch, and where to. Of the errors of Prove and Restore those
// of the operating system are this machine's; any other means that the snapshot is not good, and
// another one is looked for.
type Options struct {
	Dir string // has what was fetched, also of an earlier call
	// Prove judges a snapshot whose proof is there, and not yet its state.
	Prove func(*snapshot.Snapshot) error
	// Restore takes the whole snapshot.
	Restore func(*snapshot.Snapshot) error
	// Progress is told how many of a snapshot's chunks are here.
	Progress func(s *snapshot.Snapshot, here int)
	// CheckSpace is why nothing more may be written to the disk, or nil. Nobody can prove how
	// long a state is before it is here.
	CheckSpace func() error
	// Disconnected, if set, is called while no peer is connected, with the time since any peer last
	// sent a message. An error ends Fetch.
	Disconnected func(silence time.Duration) error
	Log          *slog.Logger

	offersWithin, chunkWithin time.Duration // 0: the usual; tests have peers that answer at once
}

// Fetch fetches the newest snapshot that peers offer and that is good. Peers come and go while
// it runs. It ends with ErrNone once there are peers, and none has one. Call it once.
func (r *Reactor) Fetch(ctx context.Context, o Options) error {
	defer close(r.ended)
	f := newFetcher(o)
	ticker := time.NewTicker(look)
	defer ticker.Stop()
	for ctx.Err() == nil { // which comes before events that are ready too
		select {
		case <-ctx.Done():
		case e := <-r.events:
			if err := f.hear(e); ours(err) {
				return err
			} else if err != nil {
				f.fault(e.peer.ID(), err)
			}
		case <-ticker.C:
		}
		if done, err := f.proceed(); done || err != nil {
			return err
		}
	}
	return ctx.Err()
}

// ours reports whether an error is this machine's and nobody's fault.
func ours(err error) bool {
	_, named := errors.AsType[*fs.PathError](err)
	_, other := errors.AsType[syscall.Errno](err)
	return named || other
}

type peer struct {
	p2p.Peer
	asked  map[int]time.Duration // for which chunks, and when by the fetcher's clock
	offers int
}

// offer is a snapshot that peers have.
type offer struct {
	*snapshot.Snapshot
	peers map[p2p.ID]bool
}

// fetcher is the state of one Fetch. One goroutine has it.
type fetcher struct {
	Options
	peers   map[p2p.ID]*peer
	offers  map[crypto.Hash]*offer
	refused map[crypto.Hash]bool
	faults  map[p2p.ID]int // of peers, also of those that are gone

	// clock is for how long this process has looked after its peers. While it is stopped, or
	// busy with a proof, nobody is late.
	clock  time.Duration
	looked time.Time
	heard  time.Duration // by clock: when a peer last sent a message

	chosen  *offer
	since   time.Duration // by clock: since when there are peers, and none has the chosen one or any
	asked   time.Duration // by clock: when peers were asked for their offers
	missing []int         // its chunks that are not here, ascending
	proved  bool
}

func newFetcher(o Options) *fetcher {
	return &fetcher{
		Options: o, looked: time.Now(),
		peers: map[p2p.ID]*peer{}, offers: map[crypto.Hash]*offer{}, refused: map[crypto.Hash]bool{}, faults: map[p2p.ID]int{},
	}
}

// hear takes an event. An error that is not ours is the peer's.
func (f *fetcher) hear(e event) error {
	known := f.peers[e.peer.ID()]
	if e.message != nil && f.faults[e.peer.ID()] >= maxFaults {
		return nil
	}
	if e.message != nil {
		f.heard = f.clock
	}
	switch message := e.message.(type) {
	case nil:
		f.forget(e.peer.ID())
		if !e.gone {
			f.peers[e.peer.ID()] = &peer{Peer: e.peer, asked: map[int]time.Duration{}}
			e.peer.TrySend(p2p.Envelope{ChannelID: cometsync.SnapshotChannel, Message: &ssproto.SnapshotsRequest{}})
		}
	case *ssproto.SnapshotsResponse:
		if known != nil && message.Format == snapshot.Format {
			return f.offered(known, message.Metadata)
		}
	case *ssproto.ChunkResponse:
		if known != nil && f.chosen != nil {
			return f.received(known, message)
		}
	}
	return nil
}

// forget takes a peer out of everything.
func (f *fetcher) forget(id p2p.ID) {
	delete(f.peers, id)
	f.withdraw(id)
}

// withdraw takes back what a peer has offered.
func (f *fetcher) withdraw(id p2p.ID) {
	for hash, o := range f.offers {
		if delete(o.peers, id); len(o.peers) == 0 {
			delete(f.offers, hash)
		}
	}
}

// fault notes that what a peer offered is no good, or does not come. Others may have the same
// snapshot, and the peer may have another one.
func (f *fetcher) fault(id p2p.ID, why error) {
	f.Log.Warn("a peer sends what is no good, or nothing", "peer", id, "err", why)
	if p := f.peers[id]; p != nil {
		clear(p.asked)
	}
	if f.chosen != nil {
		if delete(f.chosen.peers, id); len(f.chosen.peers) == 0 {
			f.chosen = nil
		}
	}
	if f.faults[id]++; f.faults[id] == maxFaults {
		f.Log.Warn("a peer is not asked again", "peer", id)
		f.withdraw(id)
	}
}

// offered notes that a peer has a snapshot.
func (f *fetcher) offered(by *peer, manifest []byte) error {
	hash := crypto.Hash(sha256.Sum256(manifest))
	if by.offers++; by.offers > maxOffers || f.refused[hash] {
		return nil
	}
	m, err := snapshot.ParseManifest(manifest)
	if err != nil {
		return err
	}
	if f.chosen != nil && f.chosen.Hash == hash {
		f.offers[hash] = f.chosen // which goes on where it was
	}
	if f.offers[hash] == nil {
		dir := filepath.Join(f.Dir, hash.String()[2:])
		f.offers[hash] = &offer{&snapshot.Snapshot{Manifest: m, Text: manifest, Hash: hash, Dir: dir}, map[p2p.ID]bool{}}
	}
	f.offers[hash].peers[by.ID()] = true
	return nil
}

// received takes a chunk of the chosen snapshot.
func (f *fetcher) received(from *peer, m *ssproto.ChunkResponse) error {
	i := int(m.Index)
	if _, asked := from.asked[i]; !asked || m.Height != uint64(f.chosen.Height) {
		return nil // of a snapshot that was given up
	}
	delete(from.asked, i)
	if m.Missing {
		delete(f.chosen.peers, from.ID())
		return nil
	}
	at, wanted := slices.BinarySearch(f.missing, i)
	if !wanted {
		return nil
	}
	if err := f.chosen.Add(i, m.Chunk); err != nil {
		return err
	}
	f.missing = slices.Delete(f.missing, at, at+1)
	f.Progress(f.chosen.Snapshot, f.chosen.Chunks()-len(f.missing))
	return nil
}

// proceed does what is next: choose a snapshot, judge its proof, ask for chunks, restore it.
func (f *fetcher) proceed() (done bool, err error) {
	f.clock += min(time.Since(f.looked), 10*look)
	f.looked = time.Now()
	if len(f.peers) == 0 {
		f.since, f.asked = f.clock, f.clock
		if f.Disconnected != nil {
			err = f.Disconnected(f.clock - f.heard)
		}
		return false, err
	}
	if f.chosen == nil || len(f.chosen.peers) == 0 {
		return false, f.choose()
	}
	f.since = f.clock
	if !f.proved && (len(f.missing) == 0 || f.missing[0] >= len(f.chosen.ProofChunks)) {
		if err := f.Prove(f.chosen.Snapshot); err != nil {
			return false, f.refuse(err)
		}
		f.proved = true
	}
	if len(f.missing) > 0 {
		f.ask()
		return false, f.CheckSpace()
	}
	if err := f.Restore(f.chosen.Snapshot); err != nil {
		return false, f.refuse(err)
	}
	return true, nil
}

// choose begins with the best snapshot that peers have: one that is here in part, or else the
// newest. Peers keep a few, and are asked again as long as none is found. One whose peers have
// gone away is not given up at once: they may come back.
func (f *fetcher) choose() error {
	if f.clock-f.asked < cmp.Or(f.offersWithin, offersWithin) {
		return nil
	}
	var best *offer
	for _, o := range f.offers {
		if len(o.peers) > 0 && (best == nil || o.before(best)) {
			best = o
		}
	}
	patient := f.clock-f.since <= cmp.Or(f.offersWithin, noneWithin)
	switch {
	case best != nil && (f.chosen == nil || f.chosen.Hash == best.Hash || !patient):
		return f.begin(best)
	case best == nil && !patient:
		return ErrNone
	}
	f.askOffers()
	return nil
}

// askOffers asks peers anew which snapshots they have.
func (f *fetcher) askOffers() {
	f.asked = f.clock
	clear(f.offers)
	for _, p := range f.peers {
		p.offers = 0
		p.TrySend(p2p.Envelope{ChannelID: cometsync.SnapshotChannel, Message: &ssproto.SnapshotsRequest{}})
	}
}

// offerName matches the directory of a download, which is named after the manifest's hash.
var offerName = regexp.MustCompile(`^[0-9a-f]{64}$`)

// begin chooses a snapshot, and removes the partial downloads of others.
func (f *fetcher) begin(best *offer) error {
	entries, _ := os.ReadDir(f.Dir) // there may be none yet
	for _, e := range entries {
		if path := filepath.Join(f.Dir, e.Name()); path != best.Dir && offerName.MatchString(e.Name()) {
			if err := snapshot.Remove(path); err != nil {
				return err
			}
		}
	}
	if _, err := snapshot.Begin(best.Dir, best.Text); err != nil {
		return err
	}
	f.chosen, f.missing, f.proved = best, nil, false
	for i := range best.Chunks() {
		if !best.Has(i) {
			f.missing = append(f.missing, i)
		}
	}
	for _, p := range f.peers {
		clear(p.asked)
	}
	f.Progress(best.Snapshot, best.Chunks()-len(f.missing))
	return nil
}

func (o *offer) before(other *offer) bool {
	here, there := o.begun(), other.begun()
	if here != there {
		return here
	}
	if o.Height != other.Height {
		return o.Height > other.Height
	}
	return len(o.peers) > len(other.peers)
}

func (o *offer) begun() bool {
	_, err := os.Stat(o.Dir)
	return err == nil
}

// refuse gives the chosen snapshot up, unless the error is ours.
func (f *fetcher) refuse(why error) error {
	if ours(why) {
		return why
	}
	f.Log.Warn("a snapshot is not good, and another one is looked for", "height", f.chosen.Height, "peers", slices.Collect(maps.Keys(f.chosen.peers)), "err", why)
	f.refused[f.chosen.Hash] = true
	dir := f.chosen.Dir
	for id := range f.chosen.peers {
		f.fault(id, errors.New("its snapshot is not good"))
	}
	f.chosen = nil
	f.askOffers()
	return snapshot.Remove(dir)
}

// ask asks peers for the first chunks that are missing and on their way from nobody.
func (f *fetcher) ask() {
	coming := map[int]bool{}
	for id, p := range f.peers {
		for i, since := range p.asked {
			if f.clock-since > cmp.Or(f.chunkWithin, chunkWithin) { // and it comes in vain
				f.fault(id, fmt.Errorf("it has not sent part %d", i))
				break
			}
			coming[i] = true
		}
	}
	for _, i := range f.missing {
		if f.chosen == nil {
			return // for want of peers
		}
		if coming[i] {
			continue
		}
		p := f.idle()
		if p == nil {
			return
		}
		if !p.TrySend(p2p.Envelope{ChannelID: cometsync.ChunkChannel, Message: &ssproto.ChunkRequest{
			Height: uint64(f.chosen.Height), Format: snapshot.Format, Index: uint32(i),
		}}) {
			return // it is about to go, or busy
		}
		p.asked[i] = f.clock
	}
}

// idle is the peer that has the snapshot and the least to do, if it may be asked for more.
func (f *fetcher) idle() (best *peer) {
	for id := range f.chosen.peers {
		if p := f.peers[id]; len(p.asked) < atOnce && (best == nil || len(p.asked) < len(best.asked)) {
			best = p
		}
	}
	return best
}
