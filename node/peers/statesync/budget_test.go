//go:build long

package statesync

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/snapshot"
)

// paced returns a peer whose snapshot has `chunks` chunks of `size` bytes. It sends one chunk every `seconds` seconds.
func paced(t *testing.T, height ledger.Height, chunks, size, seconds int) *scripted {
	t.Helper()
	var packed bytes.Buffer
	content := make([]byte, size)
	w, _ := gzip.NewWriterLevel(&packed, gzip.NoCompression) // fails only for an invalid compression level
	_, err := w.Write(content)
	hashes := slices.Repeat([]crypto.Hash{sha256.Sum256(content)}, chunks)
	m := &snapshot.Manifest{Format: snapshot.Format, Height: height, ProofChunks: hashes[:1], StateChunks: hashes[1:]}
	text, encodeErr := json.MarshalIndent(m, "", "  ")
	if err := errors.Join(err, encodeErr, w.Close()); err != nil {
		t.Fatal(err)
	}
	has := &snapshot.Snapshot{Manifest: m, Text: append(text, '\n'), Dir: t.TempDir()}
	return &scripted{has: has, chunk: packed.Bytes(), act: func(p *scripted, second int) {
		if second%seconds == 0 {
			p.answer()
		}
	}}
}

// withTwin adds a second peer with the same snapshot as peers[0]. Fetch avoids an unusually large snapshot that only one
// peer offers.
func withTwin(peers ...*scripted) []*scripted {
	twin := *peers[0]
	return append(peers, &twin)
}

func TestFetchSwitchesToAnotherSnapshotIfTheDownloadIsTooSlow(t *testing.T) {
	const large = 2 << 20 // just above minBytesPerSecond, at one chunk in 50 s
	for name, c := range map[string]struct {
		peers []*scripted
		want  ledger.Height
	}{
		"tiny chunks":                 {[]*scripted{paced(t, 9, 200, 1, 50), paced(t, 5, 100, 1, 1)}, 5},
		"tiny chunks from two peers":  {[]*scripted{paced(t, 12, 200, 1, 50), paced(t, 9, 200, 1, 50), paced(t, 5, 6, 1, 1)}, 5},
		"padded chunks":               {withTwin(paced(t, 9, 200, large, 50), paced(t, 5, 2, 1, 1)), 5},
		"honest peer below the rate":  {withTwin(paced(t, 9, 200, 1, 50), paced(t, 5, 15, 1, 50)), 5},
		"honest peer is chosen again": {[]*scripted{paced(t, 9, 20, 1, 50), paced(t, 5, 40, 1, 50)}, 9},
		"slow link above the rate":    {[]*scripted{paced(t, 9, 10, large, 50), paced(t, 5, 10, 1, 1)}, 9},
		"no other offer":              {[]*scripted{paced(t, 9, 60, 1, 50)}, 9},
	} {
		t.Run(name, func(t *testing.T) {
			if height, err := simulate(t, c.peers...); height != c.want || err != nil {
				t.Errorf("restored height %d, %v; want height %d", height, err, c.want)
			}
		})
	}
}

func TestFetchIgnoresANewSnapshotFromASlowPeer(t *testing.T) {
	slow := paced(t, 100, 200, 1, 50)
	answer := slow.act
	slow.act = func(p *scripted, second int) {
		if len(p.requests) > 0 && p.requests[0].Height != uint64(p.has.Height) {
			t.Fatal("Fetch chose another snapshot of the slow peer")
		}
		if second == 100 {
			other := paced(t, 99, 200, 1, 50)
			p.has, other.has = other.has, p.has
			p.offer()
			p.has = other.has
		}
		answer(p, second)
	}
	if height, err := simulate(t, slow, paced(t, 5, 100, 1, 1)); height != 5 || err != nil {
		t.Errorf("restored height %d, %v", height, err)
	}
}
