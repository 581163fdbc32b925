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
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/chainproof"
	"github.com/tallystick/tallystick/node/storage/snapshot"
)

const (
	// offerTimeout is how long Fetch collects offers before it chooses one.
	offerTimeout = time.Second
	// chunkTimeout is how long a peer may take to send a chunk. It allows for slow links.
	chunkTimeout = 2 * time.Minute
	// discoveryTimeout is how long Fetch waits for any offer. It is generous, because syncing without a
	// snapshot can take days.
	discoveryTimeout = 15 * time.Second
	// reconnectTimeout is how long Fetch waits for a peer that has offered a snapshot and then disconnected.
	reconnectTimeout = 30 * time.Second
	// maxReconnects limits how often Fetch waits for a peer to reconnect, until the peer delivers a chunk.
	maxReconnects = 8
	// maxFaults is the number of invalid or missing responses after which a peer is ignored.
	maxFaults = 3
	// maxStalls is the number of times that a peer may abandon the chosen snapshot, by disconnecting or by
	// answering Missing, before the peer is ignored. Honest peers do both occasionally.
	maxStalls = 8
	// maxOffers limits the offers stored per peer. An honest node has only a few snapshots.
	maxOffers = 16
	// maxInFlight limits the chunk requests per peer. One chunk downloads while another is verified.
	maxInFlight  = 2
	pollInterval = 100 * time.Millisecond
)

// ErrNoSnapshot means that no connected peer has a valid snapshot.
var ErrNoSnapshot = errors.New("no peer has a snapshot")

// Options configure Fetch. An operating system error from Prove or Restore ends Fetch. Any other error
// marks the snapshot as invalid, and Fetch tries another one.
type Options struct {
	Dir string // stores the downloaded chunks, including those of earlier calls
	// Peers are the distinct nodes that are dialled. If there are several, Fetch compares their histories.
	Peers []p2p.ID
	// History verifies a snapshot's proof for that comparison.
	History func(*snapshot.Snapshot) (*chainproof.History, error)
	// ContinuesArchive, if set, reports whether a snapshot's height leaves no gap in the node's archive. Unless Newest is
	// set, Fetch prefers such a snapshot if that is safe (archive.go).
	ContinuesArchive func(ledger.Height) bool
	Newest           bool
	// Prove verifies a snapshot's proof, before its state has been downloaded.
	Prove func(*snapshot.Snapshot) error
	// Restore loads the complete snapshot.
	Restore func(*snapshot.Snapshot) error
	// Progress receives the number of chunks downloaded so far.
	Progress func(s *snapshot.Snapshot, here int)
	// CheckSpace returns an error if the disk is too full to continue. It is called throughout the download,
	// because a snapshot's proof does not guarantee the size of its state.
	CheckSpace func() error
	// Disconnected, if set, is called while no peer is connected, except during reconnectTimeout. Its argument
	// is the time since any peer last delivered a chunk. An error ends Fetch.
	Disconnected func(silence time.Duration) error
	Log          *slog.Logger

	offerTimeout, chunkTimeout time.Duration // override the defaults in tests
}

// Fetch downloads and restores the newest valid snapshot that peers offer, or a favoured one. Peers may connect and
// disconnect meanwhile. Fetch returns ErrNoSnapshot if peers are connected but none has a snapshot, and a
// *ConflictError if their valid proofs conflict. Fetch must be called only once.
func (r *Reactor) Fetch(ctx context.Context, o Options) error {
	defer close(r.ended)
	f := newFetcher(o)
	for tick := time.Tick(pollInterval); ctx.Err() == nil; { // cancellation takes priority over pending events
		select {
		case <-ctx.Done():
		case e := <-r.events:
			if err := f.handle(e); isLocal(err) {
				return err
			} else if err != nil {
				f.fault(e.peer.ID(), err)
			}
		case <-tick:
		}
		if done, err := f.proceed(); done || err != nil {
			return err
		}
	}
	return ctx.Err()
}

// isLocal reports whether an error comes from the local operating system rather than from a peer.
func isLocal(err error) bool {
	_, named := errors.AsType[*fs.PathError](err)
	_, other := errors.AsType[syscall.Errno](err)
	return named || other
}

type peer struct {
	p2p.Peer
	asked    map[int]time.Duration // requested chunks, with the fetcher's clock at the time of the request
	offers   int
	answered bool // whether the peer has offered a snapshot on this connection
}

// requestChunk asks for a chunk. A request that cannot be queued times out like any other, because the peer has stopped reading.
func (p *peer) requestChunk(s *snapshot.Snapshot, i int) {
	p.TrySend(p2p.Envelope{ChannelID: cometsync.ChunkChannel, Message: &ssproto.ChunkRequest{
		Height: uint64(s.Height), Format: snapshot.Format, Index: uint32(i),
	}})
}

// offer is a snapshot and the peers that have it.
type offer struct {
	*snapshot.Snapshot
	peers map[p2p.ID]bool
}

// fetcher is the state of one Fetch. A single goroutine owns it.
type fetcher struct {
	Options
	peers      map[p2p.ID]*peer
	offers     map[crypto.Hash]*offer
	rejected   map[crypto.Hash]bool
	faults     map[p2p.ID]int    // kept after a peer disconnects
	stalls     map[p2p.ID]int    // see stall; kept after a peer disconnects
	overruns   map[p2p.ID]int    // how often the peer's time allowance has doubled; kept after a peer disconnects
	reconnects map[p2p.ID]int    // see maxReconnects; kept after a peer disconnects
	largest    map[p2p.ID]uint64 // the largest footprint that the peer has offered; kept after a peer disconnects

	// clock is the time spent waiting for peers. It barely advances while the process is suspended or
	// verifying a proof, so that those delays do not cause timeouts.
	clock       time.Duration
	lastPoll    time.Time
	lastChunk   time.Duration // clock at the last valid chunk from any peer
	reconnectBy time.Duration // clock when the latest reconnectTimeout ends

	survey survey
	proofs map[crypto.Hash]*verifiedProof // by snapshot

	chosen      *offer
	since       time.Duration // clock when the current search for a snapshot began
	asked       time.Duration // clock when offers were last requested
	missing     []int         // chunks of chosen that are not yet downloaded, ascending
	proved      bool
	excusable   map[p2p.ID]int // the stalls since the download of chosen began that no chunk has followed
	budgetStart time.Duration  // clock when the current time budget of chosen began
	budgetBytes int64          // received since budgetStart
}

func newFetcher(o Options) *fetcher {
	return &fetcher{
		Options: o, lastPoll: time.Now(), proofs: map[crypto.Hash]*verifiedProof{},
		peers: map[p2p.ID]*peer{}, offers: map[crypto.Hash]*offer{}, rejected: map[crypto.Hash]bool{}, faults: map[p2p.ID]int{},
		stalls: map[p2p.ID]int{}, overruns: map[p2p.ID]int{}, reconnects: map[p2p.ID]int{}, largest: map[p2p.ID]uint64{},
	}
}

// handle processes an event. It blames the peer for any error that does not come from the local operating system.
func (f *fetcher) handle(e event) error {
	known := f.peers[e.peer.ID()]
	if e.message != nil && f.faults[e.peer.ID()] >= maxFaults {
		return nil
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
		} else if known != nil {
			return f.receivedProof(known, message)
		}
	}
	return nil
}

// forget removes a peer and its offers. Only a peer that has answered gets time to reconnect, because a peer that
// does not list this node also accepts each connection before closing it.
func (f *fetcher) forget(id p2p.ID) {
	if p := f.peers[id]; p != nil && p.answered && f.reconnects[id] < maxReconnects {
		f.reconnects[id]++
		f.reconnectBy = f.clock + reconnectTimeout
	}
	f.stall(id)
	delete(f.peers, id)
	f.withdraw(id)
}

// withdraw removes a peer's offers.
func (f *fetcher) withdraw(id p2p.ID) {
	for hash, o := range f.offers {
		if delete(o.peers, id); len(o.peers) == 0 {
			delete(f.offers, hash)
		}
	}
}

// fault records an invalid or missing response, and stops using the peer for the chosen snapshot. Other peers
// may have the same snapshot, and this peer may have another snapshot.
func (f *fetcher) fault(id p2p.ID, cause error) {
	f.Log.Warn("peer sent invalid snapshot data or did not respond", "peer", id, "err", cause)
	if p := f.peers[id]; p != nil {
		clear(p.asked)
	}
	if f.chosen != nil {
		if delete(f.chosen.peers, id); len(f.chosen.peers) == 0 {
			f.chosen = nil
		}
	}
	if f.faults[id]++; f.faults[id] == maxFaults {
		f.Log.Warn("ignoring peer after repeated snapshot failures", "peer", id)
		f.withdraw(id)
	}
}

// stall stops using a peer that has abandoned the chosen snapshot, until the peer offers the snapshot again. A later
// chunk of the same download excuses the stall. A chunk of another download does not, because a peer could
// switch between snapshots indefinitely.
func (f *fetcher) stall(id p2p.ID) {
	if f.chosen == nil || !f.chosen.peers[id] {
		return
	}
	delete(f.chosen.peers, id)
	clear(f.peers[id].asked)
	f.excusable[id]++
	if f.stalls[id]++; f.stalls[id] == maxStalls {
		f.faults[id] = maxFaults - 1
		f.fault(id, errors.New("the peer repeatedly offered a snapshot and did not deliver it"))
	}
}

// offered notes that a peer has a snapshot.
func (f *fetcher) offered(by *peer, manifest []byte) error {
	hash := crypto.Hash(sha256.Sum256(manifest))
	if by.offers++; by.offers > maxOffers || f.rejected[hash] {
		return nil
	}
	m, err := snapshot.ParseManifest(manifest)
	if err != nil {
		return err
	}
	if f.chosen != nil && f.chosen.Hash == hash {
		f.offers[hash] = f.chosen // keep the download's progress
	}
	if f.offers[hash] == nil {
		dir := filepath.Join(f.Dir, hash.String()[2:])
		f.offers[hash] = &offer{&snapshot.Snapshot{Manifest: m, Text: manifest, Hash: hash, Dir: dir}, map[p2p.ID]bool{}}
	}
	f.offers[hash].peers[by.ID()] = true
	f.largest[by.ID()] = max(f.largest[by.ID()], m.Footprint())
	by.answered = true
	return nil
}

// received stores a chunk of the chosen snapshot.
func (f *fetcher) received(from *peer, m *ssproto.ChunkResponse) error {
	i := int(m.Index)
	if _, asked := from.asked[i]; !asked || m.Height != uint64(f.chosen.Height) {
		return nil // the chunk belongs to an abandoned snapshot
	}
	delete(from.asked, i)
	if m.Missing {
		f.stall(from.ID())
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
	f.lastChunk = f.clock
	f.budgetBytes += int64(len(m.Chunk))
	f.stalls[from.ID()] -= f.excusable[from.ID()]
	delete(f.excusable, from.ID())
	delete(f.reconnects, from.ID())
	f.Progress(f.chosen.Snapshot, f.chosen.Chunks()-len(f.missing))
	return nil
}

// proceed takes the next step: it surveys the peers, or chooses a snapshot, verifies its proof, requests chunks or restores it.
func (f *fetcher) proceed() (done bool, err error) {
	f.clock += min(time.Since(f.lastPoll), 10*pollInterval)
	f.lastPoll = time.Now()
	if len(f.peers) == 0 {
		f.since, f.asked = f.clock, f.clock
		if f.Disconnected != nil && f.clock >= f.reconnectBy {
			err = f.Disconnected(f.clock - f.lastChunk)
		}
		return false, err
	}
	if waits, err := f.surveying(); waits || err != nil {
		f.since = f.clock
		return false, err
	}
	if f.chosen == nil || len(f.chosen.peers) == 0 {
		return false, f.choose()
	}
	f.since = f.clock
	if smaller := f.smallerOffer(); smaller != nil {
		f.Log.Warn("snapshot is much larger than those of other peers; trying a smaller one first", "height", f.chosen.Height, "next", smaller.Height)
		return false, f.begin(smaller)
	}
	if !f.proved && (len(f.missing) == 0 || f.missing[0] >= len(f.chosen.ProofChunks)) {
		if err := f.Prove(f.chosen.Snapshot); err != nil {
			return false, f.reject(err)
		}
		if err := f.compareChosen(); err != nil {
			return false, err
		}
		f.proved = true
	}
	if len(f.missing) > 0 {
		if f.clock-f.budgetStart > f.budget() {
			return false, f.overrun()
		}
		if err = f.CheckSpace(); err == nil {
			f.ask()
		} else if f.clock-f.budgetStart <= cmp.Or(f.offerTimeout, discoveryTimeout) {
			return false, nil // a later offer may show that the download on the disk is oversized
		}
		return false, err
	}
	if err := f.Restore(f.chosen.Snapshot); err != nil {
		return false, f.reject(err)
	}
	return true, nil
}

// choose starts downloading the best offer, or requests offers again if there is none. If the chosen snapshot's
// peers have disconnected, choose gives them time to reconnect before it switches to another snapshot. It also gives
// peers time to renew their offers before it accepts an oversized offer.
func (f *fetcher) choose() error {
	if f.clock-f.asked < cmp.Or(f.offerTimeout, offerTimeout) {
		return nil
	}
	best := f.bestOffer()
	waiting := f.clock-f.since <= cmp.Or(f.offerTimeout, discoveryTimeout)
	switch {
	case best != nil && (!waiting || !f.oversized(best) && (f.chosen == nil || f.chosen.Hash == best.Hash)):
		return f.begin(best)
	case best == nil && !waiting:
		return ErrNoSnapshot
	}
	f.askOffers()
	return nil
}

// bestOffer returns the preferred offer, or nil if there is none. It prefers an offer that is not oversized, then
// the fewest overruns, then a favoured one, then a partly downloaded snapshot, and then the newest.
func (f *fetcher) bestOffer() (best *offer) {
	for _, o := range f.offers {
		if len(o.peers) > 0 && (best == nil || f.prefers(o, best)) {
			best = o
		}
	}
	return best
}

// askOffers discards all offers and requests them again.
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

// begin starts downloading the given snapshot, and removes the partial downloads of other snapshots.
func (f *fetcher) begin(best *offer) error {
	entries, _ := os.ReadDir(f.Dir) // the directory may not exist yet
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
	f.chosen = best
	f.missing = nil
	f.proved = false
	f.excusable = map[p2p.ID]int{}
	f.budgetStart, f.budgetBytes = f.clock, 0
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

func (f *fetcher) prefers(o, other *offer) bool {
	if here, there := f.oversized(o), f.oversized(other); here != there {
		return there
	}
	if here, there := f.overrunsOf(o), f.overrunsOf(other); here != there {
		return here < there
	}
	if here, there := f.favoured(o), f.favoured(other); here != there {
		return here
	}
	if here, there := f.resumable(o), f.resumable(other); here != there {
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

// reject discards the chosen snapshot, unless the error comes from the local operating system.
func (f *fetcher) reject(cause error) error {
	if isLocal(cause) {
		return cause
	}
	f.Log.Warn("snapshot is invalid; looking for another one", "height", f.chosen.Height, "peers", slices.Collect(maps.Keys(f.chosen.peers)), "err", cause)
	f.rejected[f.chosen.Hash] = true
	dir := f.chosen.Dir
	for id := range f.chosen.peers {
		f.fault(id, errors.New("the peer's snapshot is invalid"))
	}
	f.chosen = nil
	f.askOffers()
	return snapshot.Remove(dir)
}

// ask requests the first missing chunks that are not already in flight.
func (f *fetcher) ask() {
	coming := map[int]bool{}
	for id, p := range f.peers {
		for i, since := range p.asked {
			if f.clock-since > cmp.Or(f.chunkTimeout, chunkTimeout) { // a late response will be ignored
				f.fault(id, fmt.Errorf("timed out waiting for chunk %d", i))
				break
			}
			coming[i] = true
		}
	}
	for _, i := range f.missing {
		if f.chosen == nil {
			return // the chosen snapshot has no peers left
		}
		if coming[i] {
			continue
		}
		p := f.idle()
		if p == nil {
			return
		}
		p.requestChunk(f.chosen.Snapshot, i)
		p.asked[i] = f.clock
	}
}

// idle returns the least busy peer that has the chosen snapshot, or nil if all are at maxInFlight.
func (f *fetcher) idle() (best *peer) {
	for id := range f.chosen.peers {
		if p := f.peers[id]; len(p.asked) < maxInFlight && (best == nil || len(p.asked) < len(best.asked)) {
			best = p
		}
	}
	return best
}
