package statesync

import (
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/cometbft/cometbft/p2p"
	ssproto "github.com/cometbft/cometbft/proto/tendermint/statesync"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/node/storage/snapshot"
)

// A valid proof does not make a snapshot the right one, because former validators can sign a second history. Before Fetch
// chooses a snapshot, it therefore surveys its peers: it downloads the proof of each peer's newest valid snapshot, and compares
// the proofs (conflict.go). No peer can prolong the survey beyond surveyTimeout.
const (
	// surveyPatience is how long the survey waits for the other peers after the first offer. A peer without a snapshot
	// never answers. It is also the time after which a second peer is asked for the same chunk.
	surveyPatience = 5 * time.Second
	surveyTimeout  = chunkTimeout
)

// survey is the state of the downloads of proofs.
type survey struct {
	started, ended bool
	start          time.Duration // clock at the first offer
	downloads      map[crypto.Hash]*proofDownload
	sources        map[p2p.ID]*proofSource // kept after a peer disconnects
}

// proofDownload is the proof of one snapshot, which several peers may supply.
type proofDownload struct {
	*snapshot.Snapshot
	next     int           // the first missing chunk
	askAgain time.Duration // clock from which another peer may be asked for that chunk
	invalid  bool
}

// proofSource is one peer's part in the survey.
type proofSource struct {
	download *proofDownload       // nil between attempts
	tried    map[crypto.Hash]bool // at most maxFaults snapshots
	asked    *peer                // the connection on which a request is outstanding, or nil
	chunk    int                  // the chunk of that request
	verified bool
}

// proofsDir is separate from the downloads of snapshots, because Fetch prefers a partly downloaded snapshot.
func (f *fetcher) proofsDir() string { return filepath.Join(f.Dir, "proofs") }

// compares reports whether there may be several proofs to compare: those of several peers, or of an older and a newer snapshot.
func (f *fetcher) compares() bool { return len(f.Peers) > 1 || f.favoursArchive() }

// surveying advances the survey, and reports whether Fetch must wait for it.
func (f *fetcher) surveying() (waits bool, err error) {
	s := &f.survey
	if !f.compares() || s.ended || !s.started && len(f.offers) == 0 {
		return false, nil
	}
	if !s.started {
		*s = survey{started: true, start: f.clock, downloads: map[crypto.Hash]*proofDownload{}, sources: map[p2p.ID]*proofSource{}}
		for _, id := range f.Peers {
			s.sources[id] = &proofSource{tried: map[crypto.Hash]bool{}}
		}
	}
	var unknown []p2p.ID
	for _, id := range f.Peers {
		source := s.sources[id]
		if err := f.surveyPeer(id, source); err != nil {
			return false, err
		}
		if !source.verified {
			unknown = append(unknown, id)
			waits = waits || f.awaitsProof(id, source)
		}
	}
	if waits && f.clock-s.start < surveyTimeout && f.CheckSpace() == nil {
		return true, nil
	}
	if len(unknown) > 0 {
		f.Log.Warn("some peers supplied no valid snapshot proof, so it is unknown whether they have the same history", "peers", unknown)
	}
	*s = survey{ended: true}
	return false, errors.Join(f.conflict(), os.RemoveAll(f.proofsDir()))
}

// awaitsProof reports whether a peer without a verified proof may still supply one.
func (f *fetcher) awaitsProof(id p2p.ID, source *proofSource) bool {
	patient := f.clock-f.survey.start < surveyPatience
	if source.download != nil {
		return patient || f.peers[id] != nil
	}
	return patient && len(source.tried) == 0 && f.faults[id] == 0
}

// surveyPeer takes the next step towards a peer's proof.
func (f *fetcher) surveyPeer(id p2p.ID, source *proofSource) error {
	for source.download == nil || source.download.invalid {
		source.download, source.asked = nil, nil
		o := f.newestUntried(id, source.tried)
		if o == nil || len(source.tried) == maxFaults {
			return nil
		}
		if f.survey.downloads[o.Hash] == nil {
			s, err := snapshot.Begin(filepath.Join(f.proofsDir(), filepath.Base(o.Dir)), o.Text)
			if err != nil {
				return err
			}
			f.survey.downloads[o.Hash] = &proofDownload{Snapshot: s}
		}
		source.download, source.tried[o.Hash] = f.survey.downloads[o.Hash], true
	}
	d := source.download
	if proven := f.proofs[d.Hash]; proven != nil {
		proven.peers[id], source.verified = true, true
	} else if p := f.peers[id]; p != nil && source.asked != p && f.clock >= d.askAgain {
		p.requestChunk(d.Snapshot, d.next)
		if source.asked == nil { // a peer must not get another exclusive turn by reconnecting
			d.askAgain = f.clock + surveyPatience
		}
		source.asked, source.chunk = p, d.next
	}
	return nil
}

func (f *fetcher) newestUntried(id p2p.ID, tried map[crypto.Hash]bool) (newest *offer) {
	for _, o := range f.offers {
		if o.peers[id] && !tried[o.Hash] && (newest == nil || o.Height > newest.Height) {
			newest = o
		}
	}
	return newest
}

// receivedProof stores a chunk that the survey has requested, and verifies the proof after its last chunk.
func (f *fetcher) receivedProof(from *peer, m *ssproto.ChunkResponse) error {
	source := f.survey.sources[from.ID()]
	if source == nil || source.asked != from || m.Height != uint64(source.download.Height) || int(m.Index) != source.chunk {
		return nil
	}
	d := source.download
	if source.asked = nil; source.chunk != d.next {
		return nil // another peer was faster
	}
	d.askAgain = 0
	err := errors.New("the peer lacks the chunk")
	if !m.Missing {
		err = d.Add(d.next, m.Chunk)
	}
	if err != nil {
		source.download = nil
	} else if d.next++; d.next == len(d.ProofChunks) {
		err = f.recordProof(d.Snapshot)
		d.invalid = err != nil
	}
	if err == nil || isLocal(err) {
		return err
	}
	f.Log.Warn("ignoring a snapshot proof that cannot be verified", "peer", from.ID(), "height", d.Height, "err", err)
	return nil
}
